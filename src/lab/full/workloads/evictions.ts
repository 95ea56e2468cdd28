// Evicts contenders from a lock or election queue as an operator would, by deleting or overwriting a contender's key,
// or by revoking its lease. Each eviction uses a new queue.
import { compare, type KeyValue, type Leadership, Lock, op } from "../../../client/index.ts";
import { LEASED_PREFIX } from "../users.ts";
import { type Actor, sleepBetweenSteps } from "./actor.ts";
import { RANDOM_TTL_SECONDS_MAX } from "./leases.ts";

type Holder = Lock | Leadership;

const POLL_MS = 50;

export async function evictOnce(actor: Actor): Promise<void> {
  const { stage, app, client, random } = actor;
  await sleepBetweenSteps(actor);
  if (stage.phase !== "faults") return;
  const name = `${LEASED_PREFIX}eviction/${app.name}/${stage.run.nowMs}`;
  const options = { ttlSeconds: RANDOM_TTL_SECONDS_MAX };
  const isLock = random.chance(0.5);
  const contend = () =>
    stage.tryCall<Holder>(isLock ? client.lock(name, options) : client.campaign(name, "", options), "not-found");
  const holder = await contend();
  if (holder === undefined) return;
  const waiting = contend();
  await sleepBetweenSteps(actor);
  const evicted = await stage.tryCall(evictAny(actor, name, holder), "not-found");
  if (evicted?.createRevision === holder.revision) await stage.tryCall(requireLoss(actor, holder));
  await stage.tryCall(holder[Symbol.asyncDispose]());
  const successor = await waiting;
  if (successor === undefined) return;
  stage.expectEqual(
    "whether an evicted waiter becomes the holder",
    successor.revision === evicted?.createRevision,
    false,
  );
  await stage.tryCall(successor[Symbol.asyncDispose]());
}

/** Evicts a random contender and returns its key. Returns undefined if the queue is empty or the holder has changed. */
async function evictAny({ stage, client, random }: Actor, name: string, holder: Holder): Promise<KeyValue | undefined> {
  const { kvs } = await client.get(`${name}/`, { prefix: true });
  if (kvs.length === 0) return undefined;
  const victim = random.pick(kvs);
  if (victim.keyText === holder.key && random.chance(0.3)) {
    await client.revokeLease(victim.lease);
  } else {
    const { succeeded } = await client
      .txn()
      .when(compare.createRevision(holder.key, "=", holder.revision))
      .do(random.pick([op.delete(victim.key), op.put(victim.key, "data")]))
      .commit();
    if (!succeeded) return undefined;
  }
  stage.counts["contenders evicted"]++;
  return victim;
}

async function requireLoss({ stage, client }: Actor, holder: Holder): Promise<void> {
  if (holder instanceof Lock) {
    // A delayed attempt to enter the queue may have created the key again.
    const isNotNewer = compare.createRevision(holder.key, "<", holder.revision + 1);
    const { succeeded } = await client.txn().when(holder.held, isNotNewer).commit();
    stage.expectEqual("whether an evicted holder's condition is true", succeeded, false);
  } else {
    const proclaiming = holder.proclaim("evicted").then(() => "answered");
    stage.expectEqual(
      "an evicted leader's proclamation",
      await stage.tryCall(proclaiming, "failed-precondition"),
      undefined,
    );
  }
  // A holder stops monitoring its key if its read or watch is rejected, so it may not notice the eviction.
  const { isFaultFree, hasAuth, shortage } = stage.plan;
  if (!isFaultFree && (hasAuth || shortage === "CORRUPT")) return;
  while (!holder.lost.aborted) await stage.run.sleep(POLL_MS);
}
