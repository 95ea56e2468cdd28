// Recovery of a member's store: opens it, and checks it against the recovered log.

import type { Steps } from "../../../base/index.ts";
import type { HardState, InitialState, LogIndex, Term } from "../../../raft/index.ts";
import { type Engine, findingDamage, type Store, type StoreThresholds } from "../../mvcc/index.ts";
import { CorruptionError, type Recovered, StorageError } from "../../wal/index.ts";
import type { Engines } from "../engines.ts";
import { firstMembership, type ReplicaStorage } from "../options.ts";
import { decodeSnapshotRef, FIRST_ENGINE, isEngineName, type SnapshotRef } from "../snapshots/snapshot-ref.ts";
import { openingStore, StoreTooLargeError } from "./open-store.ts";

export interface RecoveredStore {
  /** The name of the engine in use. */
  readonly engine: string;
  readonly store: Store;
  readonly initial: InitialState;
}

/**
 * Opens the store that the log's snapshot refers to, verifies it, and then deletes all other engines. The store may be
 * behind the log, whose entries are then applied again, or ahead of the recovered commit index. Throws CorruptionError
 * if the store or the log has lost durable data, StoreTooLargeError if the store does not fit in memory, and
 * StorageError otherwise.
 */
export function* recoveringStore(
  { recovered, engines, firstMembers, capacityBytes }: Omit<ReplicaStorage, "wal">,
  thresholds?: StoreThresholds,
): Steps<RecoveredStore> {
  const ref = snapshotRefOf(recovered);
  // Without a snapshot, the member still uses its first engine, which is created if it does not exist yet.
  const engine = ref?.engine ?? FIRST_ENGINE;
  const exists = engines.list().includes(engine) && engines.hasDatabase?.(engine) !== false;
  if (ref !== undefined && !exists) throw new CorruptionError(engine, "the store is missing");
  const otherEngines = (): readonly string[] => engines.list().filter((name) => name !== engine && isEngineName(name));
  // On a full disk, opening the store may need the space of unfinished copies. A complete one may be the last good copy.
  for (const name of otherEngines()) engines.removeUnfinished?.(name);
  const store = yield* openingIntact(engines, engine, { capacityBytes, thresholds });
  const lastApplied = checkedLastApplied(store, { engine, ref, recovered });
  engines.markVerified?.(engine);
  for (const name of otherEngines()) engines.remove(name);
  const { snapshot, entries, hardState } = recovered;
  const initial: InitialState = {
    membership: firstMembership(firstMembers),
    entries,
    lastApplied,
    ...(snapshot !== undefined && { snapshot }),
    ...(hardState !== undefined && { hardState: withAppliedCommitted(hardState, lastApplied) }),
  };
  return { engine, store, initial };
}

/** Returns the term of the last applied entry, or the snapshot's term if it was compacted, or 0 if there is neither. */
export function lastAppliedTermOf({ entries, lastApplied, snapshot }: InitialState): Term {
  return entries?.findLast(({ index }) => index === lastApplied)?.term ?? snapshot?.lastIncludedTerm ?? 0;
}

export function lastRecoveredIndex({ entries, snapshot }: Recovered): LogIndex {
  return entries.at(-1)?.index ?? snapshot?.lastIncludedIndex ?? 0;
}

interface OpeningOptions {
  /** See ReplicaStorage.capacityBytes. */
  readonly capacityBytes?: number | undefined;
  readonly thresholds?: StoreThresholds | undefined;
}

/**
 * Opens the store. An unexpected error becomes a CorruptionError only if a scan of the rows confirms the corruption,
 * because that error can trigger the member's automatic replacement. Without the scan, a buggy release that cannot open
 * intact stores would cause one member after another to be replaced.
 */
export function* openingIntact(
  engines: Engines,
  name: string,
  { capacityBytes, thresholds }: OpeningOptions = {},
): Steps<Store> {
  if (engines.prefetching !== undefined) yield* engines.prefetching(name);
  const engine = engines.open(name);
  try {
    return yield* openingStore(engine, capacityBytes, thresholds);
  } catch (error) {
    if (isExplained(error)) throw error;
    yield* verifyingRows(engine, name);
    throw cannotOpenError(name, error);
  }
}

function* verifyingRows(engine: Engine, name: string): Steps<void> {
  try {
    const damage = yield* findingDamage(engine);
    if (damage !== undefined) throw new CorruptionError(name, `the store is damaged: ${damage}`);
  } catch (error) {
    throw isExplained(error) ? error : cannotOpenError(name, error);
  }
}

/** Whether an error already tells the operator the cause of the failure. */
function isExplained(error: unknown): boolean {
  return error instanceof StorageError || error instanceof CorruptionError || error instanceof StoreTooLargeError;
}

function cannotOpenError(name: string, cause: unknown): StorageError {
  return new StorageError(
    `cannot open ${name}: ${String(cause)}; no damage was found, so keep the files. After an upgrade, start the previous version; otherwise check the memory and the disk`,
    { cause },
  );
}

function snapshotRefOf({ snapshot }: Recovered): SnapshotRef | undefined {
  if (snapshot === undefined) return undefined;
  const ref = decodeSnapshotRef(snapshot.state);
  if (ref === undefined) throw new CorruptionError("snapshot", "it has no valid reference to a store");
  return ref;
}

/**
 * Returns Raft's initial `lastApplied`: the store's applied index, capped at the end of the log, because a store
 * received as a snapshot may be ahead of the log. Throws CorruptionError if the store or the log has lost data.
 */
function checkedLastApplied(
  store: Store,
  { engine, ref, recovered }: { engine: string; ref: SnapshotRef | undefined; recovered: Recovered },
): LogIndex {
  const lastIndex = lastRecoveredIndex(recovered);
  // The snapshot records an index that the store had durably applied. Without a snapshot, nothing is guaranteed.
  const durableIndex = ref?.appliedIndex ?? 0;
  const { appliedIndex } = store;
  if (appliedIndex < durableIndex) {
    throw new CorruptionError(
      engine,
      `the store is at entry ${appliedIndex} of the log, but had been durable at ${durableIndex}`,
    );
  }
  if (appliedIndex > Math.max(lastIndex, durableIndex)) {
    throw new CorruptionError(engine, `the store has applied entry ${appliedIndex}, but the log ends at ${lastIndex}`);
  }
  return Math.min(appliedIndex, lastIndex);
}

/** Raises the commit index to `lastApplied`. An applied entry was committed, even if the WAL has not recorded that. */
function withAppliedCommitted(hardState: HardState, lastApplied: LogIndex): HardState {
  return { ...hardState, commitIndex: Math.max(hardState.commitIndex, lastApplied) };
}
