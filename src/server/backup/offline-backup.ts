// The backup of a stopped member. It only reads the data directory.
import type { EngineDirectory } from "../../db/adapters/index.ts";
import { replayLog } from "../../db/member/index.ts";
import { type Backup, Store } from "../../db/mvcc/index.ts";
import type { Replica } from "../../db/replica/index.ts";
import { dataLayout, lockDataForReading, readIdentity } from "../bootstrap/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { memoryBudget } from "../process/memory-limit.ts";
import { startError } from "../storage/errors.ts";
import { readLog, readStores } from "../storage/read-only-files.ts";

export interface OfflineBackup extends Backup {
  readonly revision: number;
  readonly keys: number;
  /** Why the log couldn't be read. The last writes, of about a second, are then missing. */
  readonly logError: string | undefined;
}

/**
 * Calls `use` with the store after applying the whole log: the store lags behind the log, and the member may not know which entries are
 * committed. Throws ServerConfigError if there is no member, if it is running, or if its store can't be read.
 */
export async function withOfflineBackup<Result>(
  config: ServerConfig,
  use: (backup: OfflineBackup) => Result,
): Promise<Result> {
  try {
    return await readBackup(config, use);
  } catch (error) {
    throw startError(error, config);
  }
}

async function readBackup<Result>(config: ServerConfig, use: (backup: OfflineBackup) => Result): Promise<Result> {
  const layout = dataLayout(config);
  const identity = readIdentity(layout.identity);
  if (identity === undefined) throw new ServerConfigError(`--data-dir ${config.dataDir} holds no member`);
  await using parts = new AsyncDisposableStack();
  const lock = await lockDataForReading(layout);
  parts.defer(() => lock.release());
  const log = readLog(layout, identity);
  const engines = readStores(layout, identity);
  parts.defer(() => engines.close());
  const { store, backup } =
    "error" in log
      ? newestStore(engines)
      : replayed(replayLog({ ...config, memory: memoryBudget() }, { ...identity, ...log, engines }, { isWhole: true }));
  const { revision, liveKeys: keys } = store;
  return use({ ...backup, revision, keys, logError: "error" in log ? log.error : undefined });
}

interface Read {
  readonly store: Store;
  readonly backup: Backup;
}

function replayed({ replica }: { readonly replica: Replica }): Read {
  return { store: replica.watchable.store, backup: replica.backup() };
}

/** Without the log it isn't known which store is in use. A store that was still being received has applied less. */
function newestStore(engines: EngineDirectory): Read {
  const stores = engines.list().map((name) => new Store(engines.open(name)));
  const [store] = stores.sort((a, b) => b.appliedIndex - a.appliedIndex);
  if (store === undefined) throw new ServerConfigError("there is no store");
  return { store, backup: store.backup() };
}
