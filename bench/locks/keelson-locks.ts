// Keelson's lock, with the client's defaults. A guarded put is a transaction under `lock.held`.
import { Client, type Lock, op } from "../../src/client/index.ts";
import type { HeldLock, Locks } from "./locks.ts";

export function connect(endpoints: readonly string[]): Locks {
  const client = new Client({ endpoints });

  const heldLock = (lock: Lock): HeldLock => ({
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
