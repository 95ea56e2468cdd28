// The subset of Client that recipes use. Recipes are the higher-level operations in this folder, such as locks and
// transactions. They depend on this interface because importing Client would create an import cycle.
import type { Cancellable, Connection } from "../connection/connection.ts";
import type { Bytes } from "../kv/key-value.ts";
import type { GetOptions } from "../kv/options.ts";
import type { GetResult } from "../kv/results.ts";
import type { Txn } from "../kv/txn.ts";
import type { Watcher, WatchOptions } from "../watch/watch.ts";
import type { Lock, LockOptions } from "./lock.ts";

export interface RecipeClient {
  /** The client's connection. Its `ended` signal is aborted when the client is closed. */
  readonly connection: Connection;
  get(key: Bytes, options: GetOptions & Cancellable): Promise<GetResult>;
  txn(): Txn;
  watch(key: Bytes, options: WatchOptions): Watcher;
  lock(name: Bytes, options: LockOptions): Promise<Lock>;
}

/** The part that `update` and `transaction` use. */
export type KvClient = Pick<RecipeClient, "connection" | "get" | "txn">;
