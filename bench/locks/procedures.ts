// The scenarios of the lock benchmark. They are independent of the lock library.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { Side } from "./side.ts";
import type { Worker } from "./worker.ts";

/** The TTL of a holder that is paused or killed: the shortest that a member grants by default. */
export const SHORT_TTL_SECONDS = 2;
/** The TTL of all other locks. No procedure lasts this long. */
const LONG_TTL_SECONDS = 60;
const LOCKS_PER_CRASH = 10;
const OCCASIONAL = { count: 8, pauseMs: 300, ttlSeconds: LONG_TTL_SECONDS };

export interface Load {
  readonly workers: number;
  readonly callersPerWorker: number;
  /** Whether all callers want the same lock. Otherwise each has its own. */
  readonly isContended: boolean;
}

/** Callers acquire and release locks as fast as they can. */
export async function cycleLocks(
  side: Side,
  load: Load,
  seconds: number,
): Promise<{ readonly perSecond: number; readonly longestWaitMs: number }> {
  const results = await onWorkers(side, load, (worker, names) =>
    worker.call("cycle", names, { seconds, ttlSeconds: LONG_TTL_SECONDS }),
  );
  return {
    perSecond: results.reduce((sum, { cycles }) => sum + cycles, 0) / seconds,
    longestWaitMs: Math.max(...results.map(({ longestWaitMs }) => longestWaitMs)),
  };
}

/** Runs a load for a number of locks. V8 optimizes by call count, so a fixed duration would favor the faster side. */
export async function warmUp(side: Side, load: Load, locks: number): Promise<void> {
  const count = Math.ceil(locks / (load.workers * load.callersPerWorker));
  await onWorkers(side, load, (worker, names) => worker.call("warmUp", names, { count, ttlSeconds: LONG_TTL_SECONDS }));
}

/** Calls `run` for all workers of a load concurrently, with one lock name per caller. */
async function onWorkers<Result>(
  side: Side,
  { workers: length, callersPerWorker, isContended }: Load,
  run: (worker: Worker, names: readonly string[]) => Promise<Result>,
): Promise<Result[]> {
  const shared = randomUUID();
  const names = (): string[] => Array.from({ length: callersPerWorker }, () => (isContended ? shared : randomUUID()));
  const workers = await Promise.all(Array.from({ length }, (_, index) => side.worker(index)));
  return await Promise.all(workers.map((worker) => run(worker, names())));
}

/** One caller takes a free lock now and then. Returns the ms that each acquisition took. */
export async function lockOccasionally(side: Side): Promise<readonly number[]> {
  return await (await side.worker(0)).call("lockAfterPauses", randomUUID(), OCCASIONAL);
}

/**
 * A holder checks its lock, and is paused before it writes. Its successor gets the lock and writes two keys. Then the
 * first holder continues, and writes one key plainly and one under a guard. The result says which of these stale writes
 * the store accepted.
 */
export async function pauseHolder(side: Side): Promise<{ readonly plain: boolean; readonly guarded: boolean }> {
  const [holder, successor] = await Promise.all([side.worker(0), side.worker(1)]);
  const name = randomUUID();
  const keys = { plain: `plain-${name}`, guarded: `guarded-${name}` };

  // Control case: a guard that rejected every write would otherwise get a perfect result.
  await successor.call("lock", name, LONG_TTL_SECONDS);
  await successor.call("putGuarded", name, keys.guarded, "control");
  assert.equal(await successor.call("get", keys.guarded), "control", "the guard accepts the holder's write");
  await successor.call("release", name);

  const takeOver = async (): Promise<void> => {
    await successor.call("lock", name, LONG_TTL_SECONDS);
    for (const key of Object.values(keys)) await successor.call("put", key, "current");
    holder.signal("SIGCONT");
  };
  await holder.call("lock", name, SHORT_TTL_SECONDS);
  await Promise.all([holder.call("pauseBeforeWriting", name, keys, "stale"), takeOver()]);

  const isStale = async (key: string): Promise<boolean> => (await successor.call("get", key)) === "stale";
  const accepted = { plain: await isStale(keys.plain), guarded: await isStale(keys.guarded) };
  await Promise.all([holder.call("release", name), successor.call("release", name)]);
  return accepted;
}

/**
 * Kills a holder, and returns the seconds until a waiter has each of its locks. That time depends on the last renewal,
 * so the holder acquires its locks spread over one TTL.
 */
export async function killHolder(side: Side): Promise<readonly number[]> {
  const waiter = await side.worker(0);
  await using holder = await side.startWorker();
  const takeOver = async (name: string): Promise<number> => {
    await waiter.call("lock", name, LONG_TTL_SECONDS);
    const acquiredMs = performance.now();
    await waiter.call("release", name);
    return acquiredMs;
  };
  const takeOvers: Promise<number>[] = [];
  for (let count = 0; count < LOCKS_PER_CRASH; count++) {
    const name = randomUUID();
    await holder.call("lock", name, SHORT_TTL_SECONDS);
    takeOvers.push(takeOver(name));
    await delay((1000 * SHORT_TTL_SECONDS) / LOCKS_PER_CRASH);
  }
  holder.signal("SIGKILL");
  const killedMs = performance.now();
  // On an overloaded machine, the holder can lose a lock before it is killed. Discard such samples.
  return (await Promise.all(takeOvers)).filter((atMs) => atMs > killedMs).map((atMs) => (atMs - killedMs) / 1000);
}

/**
 * Crashes and restarts servers while a lock is held. Returns true if a second worker can then acquire the lock although
 * the holder has not been notified of a loss.
 */
export async function crashServers(side: Side, count: number): Promise<boolean> {
  const [holder, contender] = await Promise.all([side.worker(0), side.worker(1)]);
  const name = randomUUID();
  await holder.call("lock", name, LONG_TTL_SECONDS);
  await side.servers.crashAndRestart(count);
  const hasTwoHolders =
    (await contender.call("canLock", name, LONG_TTL_SECONDS)) && !(await holder.call("isLost", name));
  await holder.call("release", name);
  return hasTwoHolders;
}
