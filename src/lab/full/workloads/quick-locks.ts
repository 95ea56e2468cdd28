// Workloads for the lock's fast paths: granting the lease with the put, deferring the watch, and handing the lock over
// without a read.
//
// A client acquires two locks in quick succession, and a delayed duplicate of a request for the first lock arrives
// while the client holds the second. Keys are deleted from the queue of waiters.
import { type Lock, op } from "../../../client/index.ts";
import { LEASED_PREFIX } from "../users.ts";
import type { Actor } from "./actor.ts";

/** Members round the TTL up. */
const OPTIONS = { ttlSeconds: 2.5 };
/** The delayed request must arrive after the next lock is acquired, and before that lock is released. */
const DELAY_MS = { request: 200, lockHeld: 400 };
/** Usually enough for the contenders to react to a change of the queue. */
const SETTLE_MS = 150;
/** Two handovers take several commits, so slow disk syncs can require this many times `SETTLE_MS`. */
const HANDOVER_WAITS_MAX = 4;

/** Acquires two private locks in succession. Rejects as soon as any call fails. */
export async function lockInBurst(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const prefix = ownPrefix(actor);
  const isDelayed = !stage.plan.isFaultFree && random.chance(0.7);
  if (isDelayed) stage.traffic.firstAttemptDelays.set(prefix, DELAY_MS.request);
  const previous = await client
    .lock(`${prefix}a`, OPTIONS)
    .finally(() => stage.traffic.firstAttemptDelays.delete(prefix));
  await previous.release();
  const lock = await client.lock(prefix + random.pick(["a", "b"]), OPTIONS);
  try {
    await stage.run.sleep(isDelayed ? DELAY_MS.lockHeld : 100);
    await checkSuccessor(actor, { prefix, previous, lock });
    if (isDelayed) stage.counts["locks with a late copy of a request"]++;
  } finally {
    await lock.release();
  }
}

/** A released lock has no effect on the next one, and its key doesn't come back. */
async function checkSuccessor(
  { stage, client }: Actor,
  { prefix, previous, lock }: { readonly prefix: string; readonly previous: Lock; readonly lock: Lock },
): Promise<void> {
  stage.expectEqual("whether two locks have the same lease", leaseOf(previous) === leaseOf(lock), false);
  const { succeeded, responses } = await client
    .txn({ when: [previous.held], otherwise: [op.get(prefix, { prefix: true })] })
    .commit();
  stage.expectEqual("whether a released lock is held", succeeded, false);
  // The lock may be lost only through the client's local expiry estimate, because nothing deletes its key.
  if (lock.lost.aborted && !/deleted|not found/.test(lock.lost.reason.message)) return;
  const keys = responses.flatMap((response) => (response.type === "get" ? response.kvs : []));
  stage.expectEqual("the keys of a burst of locks", keys.map(({ keyText }) => keyText).join(), lock.key);
}

/** Removes the key of one of three contenders without telling its owner. Use this only in runs without faults. */
export async function disturbQueue(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const name = `${ownPrefix(actor)}queue`;
  const settle = () => stage.run.sleep(SETTLE_MS);
  const victim = random.pick(["holder", "waiter"] as const);
  const remove = (key: string) => (random.chance(0.5) ? client.delete(key) : client.put(key, "without its lease"));
  const holder = await client.lock(name, OPTIONS);
  if (victim === "holder" && random.chance(0.5)) await remove(holder.key);
  const served: string[] = [];
  const wait = (waiter: string) =>
    stage.tryCall(
      client.lock(name, OPTIONS, () => served.push(waiter)),
      "not-found",
    );
  const waits = [wait("first")];
  await settle();
  const [, first] = (await client.get(`${name}/`, { prefix: true, sortBy: "create" })).kvs;
  waits.push(wait("second"));
  await settle();
  await (victim === "holder" ? remove(holder.key) : client.delete(first?.key ?? name));
  for (let count = 0; count < HANDOVER_WAITS_MAX; count++) {
    await settle();
    if (victim === "waiter" || served.length === waits.length) break;
  }
  stage.expectEqual("whether a holder has noticed its loss", holder.lost.aborted, victim === "holder");
  stage.expectEqual("the waiters served before a release", served.join(), victim === "holder" ? "first,second" : "");
  await holder.release();
  await Promise.all(waits);
  stage.expectEqual("the waiters served", served.join(), victim === "holder" ? "first,second" : "second");
  stage.counts["queues disturbed"]++;
}

function ownPrefix({ stage, app }: Actor): string {
  return `${LEASED_PREFIX}quick/${app.name}/${stage.run.nowMs}/`;
}

function leaseOf({ key }: Lock): bigint {
  return BigInt(`0x${key.slice(key.lastIndexOf("/") + 1)}`);
}
