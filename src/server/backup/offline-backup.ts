// Creates a backup of a stopped member without modifying its data directory.

import { messageOf, runAllSteps } from "../../base/index.ts";
import { type EngineDirectory, systemClock } from "../../db/adapters/index.ts";
import { backupTimeOf, notedClock, offlineReplica, replayLog } from "../../db/member/index.ts";
import type { Backup, BackupTime, Store } from "../../db/mvcc/index.ts";
import { backupOfStore, openingIntact, type Replica, withAllCommitted } from "../../db/replica/index.ts";
import { CorruptionError } from "../../db/wal/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import {
  backupClusterOf,
  dataLayout,
  lockDataForReading,
  type MemberIdentity,
  readIdentity,
} from "../identity/index.ts";
import { memoryBudget } from "../process/memory-limit.ts";
import { startError } from "../storage/errors.ts";
import { readLog, readNotes, readStores } from "../storage/read-only-files.ts";

const CORRUPT_SOURCE_ADVICE =
  "If this is a copy of a running member's directory, its files may not match each other; back up that member with keelson snapshot save --endpoints. " +
  "Otherwise, keep the directory, and use another member or an earlier backup";

export interface OfflineBackup extends Backup {
  readonly revision: number;
  readonly keys: number;
  /** The term and index of the last log entry included in the backup. The term is 0 if the log is unreadable. */
  readonly term: number;
  readonly index: number;
  /** Set if the log could not be read. The backup then lacks about the last second of writes. */
  readonly logError: string | undefined;
  /** Whether the cause of `logError` is that there is no log, which suggests a wrong or missing --wal-dir. */
  readonly isLogMissing: boolean;
  /** Defined if an entry of the log can't be applied. The backup has everything before it. */
  readonly unapplied: UnappliedEntries | undefined;
}

/** The range of log indexes that could not be applied. */
interface UnappliedEntries {
  readonly from: number;
  readonly to: number;
  /** Why the first of these entries could not be applied. */
  readonly reason: string;
}

/**
 * Calls `use` with the store after applying the whole log: the store lags behind the log, and the member may not know
 * which entries are committed. Throws ServerConfigError if there is no member, if it is running, or if its store can't
 * be read.
 */
export async function withOfflineBackup<Result>(
  config: ServerConfig,
  use: (backup: OfflineBackup) => Result | Promise<Result>,
): Promise<Result> {
  try {
    return await readBackup(config, use);
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw startError(error, config);
    const message = `--data-dir ${config.dataDir}: ${error.damage}; nothing was changed. ${CORRUPT_SOURCE_ADVICE}`;
    throw new ServerConfigError(message, { cause: error });
  }
}

async function readBackup<Result>(
  config: ServerConfig,
  use: (backup: OfflineBackup) => Result | Promise<Result>,
): Promise<Result> {
  const layout = dataLayout(config);
  const identity = readIdentity(layout.identity);
  if (identity === undefined) throw new ServerConfigError(`--data-dir ${config.dataDir} holds no member`);
  await using resources = new AsyncDisposableStack();
  const lock = await lockDataForReading(layout);
  resources.defer(() => lock.release());
  const time = backupTimeOf(notedClock(readNotes(layout), systemClock), systemClock);
  // The store has no rollback. After an entry has failed halfway, the files are opened again, and replayed without it.
  for (let unapplied: UnappliedEntries | undefined; ;) {
    await using attempt = new AsyncDisposableStack();
    const log = readLog(layout, identity);
    const engines = attempt.adopt(readStores(layout, identity), (opened) => opened.close());
    if ("error" in log) {
      const backup = backupOf(newestStore(engines), identity, time);
      return await use({ ...backup, term: 0, logError: log.error, isLogMissing: log.isMissing, unapplied });
    }
    const entries = log.recovered.entries.filter(({ index }) => unapplied === undefined || index < unapplied.from);
    const recovered = withAllCommitted({ ...log.recovered, entries });
    const replica = offlineReplica({ ...config, memory: memoryBudget() }, { ...identity, ...log, recovered, engines });
    const failed = tryReplay(replica);
    const term = entries.at(-1)?.term ?? recovered.snapshot?.lastIncludedTerm ?? 0;
    if (failed === undefined) {
      const backup = backupOf(replica.watchable.store, identity, time);
      return await use({ ...backup, term, logError: undefined, isLogMissing: false, unapplied });
    }
    unapplied = { ...failed, to: unapplied?.to ?? failed.to };
  }
}

/** Applies and commits the whole log. If that fails, returns the range of unapplied entries. */
function tryReplay(replica: Replica): UnappliedEntries | undefined {
  const storedIndex = replica.appliedIndex;
  try {
    replayLog(replica);
    replica.flush(0);
    return undefined;
  } catch (error) {
    const { appliedIndex, lastIndex } = replica;
    // An entry may also fail in its side effects, when it already counts as applied.
    const from = Math.min(appliedIndex + 1, lastIndex);
    if (from <= storedIndex) throw error;
    return { from, to: lastIndex, reason: messageOf(error) };
  }
}

function backupOf(
  store: Store,
  identity: MemberIdentity,
  time: BackupTime | undefined,
): Omit<OfflineBackup, "term" | "logError" | "isLogMissing" | "unapplied"> {
  const backup = backupOfStore(store, backupClusterOf(identity), time);
  return { ...backup, revision: store.revision, keys: store.liveKeys, index: store.appliedIndex };
}

/**
 * Returns the store with the highest applied index, because only the log records which store is current. A partially
 * received snapshot has a lower index.
 */
function newestStore(engines: EngineDirectory): Store {
  const names = engines.list().filter((name) => engines.hasDatabase(name));
  const stores = names.map((name) => runAllSteps(openingIntact(engines, name)));
  const [store] = stores.sort((a, b) => b.appliedIndex - a.appliedIndex);
  if (store === undefined) throw new ServerConfigError("the data directory contains no store");
  return store;
}
