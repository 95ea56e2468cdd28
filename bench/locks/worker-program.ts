// A worker process that runs lock commands sent by its parent. It loads only the library that it uses.
// Usage: node worker-program.ts keelson|redlock CHECKOUT ENDPOINT...
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import type { HeldLock } from "./locks.ts";

const [library, checkout = "", ...endpoints] = process.argv.slice(2);
const { connect } = library === "keelson" ? await import("./keelson-locks.ts") : await import("./redlock-locks.ts");
const locks = await connect(endpoints, checkout);
const held = new Map<string, HeldLock>();

const heldLock = (name: string): HeldLock => held.get(name) ?? assert.fail(`${name} was not acquired`);

const COMMANDS = {
  async lock(name: string, ttlSeconds: number): Promise<void> {
    held.set(name, await locks.lock(name, ttlSeconds));
  },

  /** Whether the lock can be acquired now. If so, it is released again. */
  async canLock(name: string, ttlSeconds: number): Promise<boolean> {
    const lock = await locks.tryLock(name, ttlSeconds);
    await lock?.release();
    return lock !== undefined;
  },

  async release(name: string): Promise<void> {
    await heldLock(name).release();
    held.delete(name);
  },

  isLost: async (name: string) => heldLock(name).isLost(),
  get: locks.get,
  put: locks.put,
  putGuarded: (name: string, key: string, value: string) => heldLock(name).putGuarded(key, value),

  /** Checks the lock, stops this process, and writes both keys after SIGCONT. */
  async pauseBeforeWriting(name: string, keys: { plain: string; guarded: string }, value: string): Promise<void> {
    const lock = heldLock(name);
    assert.ok(!lock.isLost(), "the lock was lost before the pause");
    process.kill(process.pid, "SIGSTOP");
    await Promise.all([locks.put(keys.plain, value), lock.putGuarded(keys.guarded, value)]);
  },

  /** Acquires and releases a lock after each pause. Returns the ms that each acquisition took. */
  async lockAfterPauses(
    name: string,
    { count, pauseMs, ttlSeconds }: { count: number; pauseMs: number; ttlSeconds: number },
  ) {
    const waitsMs: number[] = [];
    while (waitsMs.length < count) {
      await delay(pauseMs);
      const askedMs = performance.now();
      const lock = await locks.lock(name, ttlSeconds);
      waitsMs.push(performance.now() - askedMs);
      await lock.release();
    }
    return waitsMs;
  },

  /** Runs one caller per name, which acquires and releases that lock `count` times. */
  async warmUp(names: readonly string[], { count, ttlSeconds }: { count: number; ttlSeconds: number }) {
    const caller = async (name: string): Promise<void> => {
      for (let done = 0; done < count; done++) await (await locks.lock(name, ttlSeconds)).release();
    };
    await Promise.all(names.map(caller));
  },

  /** Runs one caller per name, which acquires and releases that lock in a loop. */
  async cycle(names: readonly string[], { seconds, ttlSeconds }: { seconds: number; ttlSeconds: number }) {
    const endMs = performance.now() + 1000 * seconds;
    const result = { cycles: 0, longestWaitMs: 0 };
    const caller = async (name: string): Promise<void> => {
      while (performance.now() < endMs) {
        const askedMs = performance.now();
        const lock = await locks.lock(name, ttlSeconds);
        result.longestWaitMs = Math.max(result.longestWaitMs, performance.now() - askedMs);
        await lock.release();
        if (performance.now() < endMs) result.cycles++;
      }
    };
    await Promise.all(names.map(caller));
    return result;
  },
};

export type Commands = typeof COMMANDS;

export interface Request {
  readonly id: number;
  readonly command: keyof Commands;
  readonly parameters: readonly unknown[];
}

// If a command fails, the process exits, and the parent rejects all pending calls.
process.on("message", async ({ id, command, parameters }: Request) => {
  process.send?.({ id, result: await Reflect.apply(COMMANDS[command], undefined, parameters) });
});
process.on("disconnect", () => process.exit());
