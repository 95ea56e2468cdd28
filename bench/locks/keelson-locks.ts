// Keelson's lock, with the client's defaults. A guarded put is a transaction under `lock.held`.
import path from "node:path";
import { pathToFileURL } from "node:url";
import type * as Keelson from "../../src/client/index.ts";
import type { HeldLock, Locks } from "./locks.ts";

/** Connects with the client from the source tree in `checkout`. */
export async function connect(endpoints: readonly string[], checkout: string): Promise<Locks> {
  const { Client, op }: typeof Keelson = await import(pathToFileURL(path.join(checkout, "src/client/index.ts")).href);
  const client = new Client({ endpoints });

  const heldLock = (lock: Keelson.Lock): HeldLock => ({
    isLost: () => lock.lost.aborted,
    async putGuarded(key, value) {
      await client.txn().when(lock.held).do(op.put(key, value)).commit();
    },
    release: () => lock.release(),
  });

  return {
    lock: async (name, ttlSeconds) => heldLock(await client.lock(name, { ttlSeconds })),
    async tryLock(name, ttlSeconds) {
      const lock = await client.tryLock(name, { ttlSeconds });
      return lock && heldLock(lock);
    },
    get: async (key) => (await client.getKey(key))?.text,
    async put(key, value) {
      await client.put(key, value);
    },
  };
}
