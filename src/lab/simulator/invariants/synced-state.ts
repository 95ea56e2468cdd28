// Updates a replica's SyncedState after a restart or a log compaction. Appends are handled in raft-invariants.ts.
import type { Recovered } from "../../../db/wal/index.ts";
import type { LogIndex, Membership } from "../../../raft/index.ts";
import { HASH_START } from "../hash.ts";
import { LogImage } from "./log-image.ts";
import type { RaftInvariants } from "./raft-invariants.ts";
import type { SyncedState, WatchedReplica } from "./watched-replica.ts";

/** The state of an empty disk. `membership` applies before the first entry. */
export function nothingSynced(membership: Membership): SyncedState {
  return { hardState: undefined, snapshot: undefined, log: new LogImage(membership), writing: [] };
}

/** Checks and records the state that a new process has recovered from its disk. */
export function recordRecovery(
  invariants: RaftInvariants,
  replica: WatchedReplica,
  { membership, hardState, snapshot, entries }: Recovered & { readonly membership: Membership },
): void {
  const log = new LogImage(membership);
  const snapshotHash = snapshot === undefined ? HASH_START : invariants.logHashAt(snapshot.lastIncludedIndex);
  log.store({ snapshot, entries }, snapshotHash);
  invariants.checkRecovery(replica, log);
  Object.assign(replica.durable, { hardState, snapshot, log, writing: [] });
}

/** Checks and records a log compaction. See NodeListener.compacted. */
export function recordCompaction(
  invariants: RaftInvariants,
  replica: WatchedReplica,
  { index, forgotTo }: { readonly index: LogIndex; readonly forgotTo: LogIndex },
): void {
  const { log } = replica.durable;
  const term = log.termAt(index);
  if (index <= log.baseIndex || term === undefined) return;
  const membership = log.membershipAt(index);
  const snapshot = { lastIncludedIndex: index, lastIncludedTerm: term, membership, state: new Uint8Array(0) };
  replica.durable.snapshot = snapshot;
  log.compactTo(snapshot);
  invariants.checkCompaction(replica, snapshot, { forgotTo });
}
