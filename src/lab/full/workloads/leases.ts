// The lease-based workloads: lease keep-alive, locks, elections, and election observers.
import {
  type Client,
  type Leadership,
  type Lock,
  op,
  type RpcCode,
  RpcError,
  type Turn,
} from "../../../client/index.ts";
import type { RunStage } from "../stage.ts";
import { ELECTION_NAME, FENCED_KEY, LEASED_PREFIX, LOCK_NAME } from "../users.ts";
import { type Actor, runConcurrently, sleepBetweenSteps } from "./actor.ts";
import { noteKeys } from "./answers.ts";
import { disturbQueue, lockInBurst } from "./quick-locks.ts";
import { waitTogether } from "./shared-waiters.ts";

const LEADER_READ = {
  query: { key: `${ELECTION_NAME}/`, prefix: true, sortBy: "create", limit: 1 },
  onlyContenders: true,
  revision: undefined,
} as const;
const QUEUE_NAMES = [LOCK_NAME, ELECTION_NAME];
const ONCE_OR_TWICE = { from: 1, to: 2 };

/**
 * Errors that show that a lease has expired in the cluster. The client's own estimate may be early, because clocks
 * jump.
 */
const LEASE_EXPIRED_ERROR = /lease not found|key was deleted/;
const RANDOM_TTL_SECONDS_MIN = 2;

export const RANDOM_TTL_SECONDS_MAX = 3;

/**
 * Puts unrelated keys under the lock and election prefixes. Contenders must ignore them, although some resemble
 * contender keys or sort between them.
 */
export async function putUnrelatedKeys({ run, plan }: RunStage, client: Client): Promise<void> {
  if (plan.unrelatedKeyCount === 0) return;
  const random = run.random("data under names");
  const suffixes = Array.from({ length: plan.unrelatedKeyCount }, (_, at) =>
    random.pick([`${at}`, `${at}/name`, `data/${at}`]),
  );
  await client
    .txn({ do: QUEUE_NAMES.flatMap((name) => suffixes.map((suffix) => op.put(`${name}/${suffix}`, "data"))) })
    .commit();
}

/** Keeps a key alive for a while. Then it revokes the lease, or leaves it to expire. */
export async function leaseOnce(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const ttlSeconds = randomTtl(actor);
  const beganAt = stage.run.nowMs;
  const lease = await stage.tryCall(client.lease(ttlSeconds));
  if (lease === undefined) return;
  stage.expectEqual("the TTL of a new lease", lease.ttlSeconds, ttlSeconds);
  // A key under a lock's prefix is not a contender unless its suffix is the ID of its lease.
  const key = `${random.pick([`${LEASED_PREFIX}key`, ...QUEUE_NAMES])}/${lease.id - 1n}`;
  const put = client.put(key, "alive", { lease: lease.id });
  if (await put.catch((error) => noteLoss(actor, error, beganAt))) {
    stage.noteSuccess(actor.name, beganAt);
    stage.counts["leases kept"]++;
    await useLeasedKey(actor, { key, lost: lease.lost, rounds: 30 });
  }
  if (stage.phase === "faults" && random.chance(0.5)) lease.close();
  else await runConcurrently(actor, ONCE_OR_TWICE, () => stage.tryCall(lease.revoke()));
}

/**
 * Contends for the lock, usually with a single call. Sometimes it uses `elect`, contends twice from one client, or
 * contends while holding a nested lock under the same prefix.
 */
export async function lockOnce(actor: Actor): Promise<void> {
  const { stage, app, client, random } = actor;
  if (stage.phase === "faults" && random.chance(stage.plan.isFaultFree ? 0.6 : 0.2)) {
    const mayDisturb = stage.plan.isFaultFree && stage.plan.shortage === undefined;
    const scenario = mayDisturb && random.chance(0.5) ? disturbQueue : lockInBurst;
    await stage.tryCall(scenario(actor), ...lossCodes(actor));
  }
  if (stage.phase === "faults" && random.chance(0.3)) await waitTogether(actor);
  if (stage.phase !== "faults" || random.chance(0.6)) await contend(actor);
  else if (random.chance(0.3)) await contendWithElect(actor);
  else if (random.chance(0.5)) await Promise.all([contend(actor), contend(actor)]);
  else {
    const nested = client.lock(`${LOCK_NAME}/${app.name}`, { ttlSeconds: randomTtl(actor) }, ({ signal }) => {
      stage.counts["nested locks acquired"]++;
      return signal.aborted ? undefined : contend(actor);
    });
    await stage.tryCall(nested, ...lossCodes(actor));
  }
}

/** If the lock is lost during the task's last step, the task returns without noticing, and `elect` must reject. */
async function contendWithElect(actor: Actor): Promise<void> {
  const { stage, app, client } = actor;
  let hasOutlastedLock = false;
  const task = async ({ signal, revision }: Turn): Promise<void> => {
    for (let left = 3; left > 0 && stage.phase === "faults"; left--) {
      signal.throwIfAborted();
      stage.evidence.fences.push({ series: LOCK_NAME, app: app.name, fence: revision, at: stage.run.nowMs });
      await sleepBetweenSteps(actor);
    }
    hasOutlastedLock = signal.aborted;
  };
  await client.elect(LOCK_NAME, task, { ttlSeconds: randomTtl(actor) }).then(
    () => stage.expectEqual("whether elect resolved after its lock was lost", hasOutlastedLock, false),
    (error) => (hasOutlastedLock ? stage.noteError(error, "failed-precondition") : stage.noteError(error)),
  );
}

async function contend(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const beganAt = stage.run.nowMs;
  const timeoutMs = random.integer({ from: 1, to: random.pick([20, 500]) });
  const signal = random.chance(0.2) ? AbortSignal.timeout(timeoutMs) : undefined;
  const options = { ttlSeconds: randomTtl(actor), signal };
  const waiting = random.chance(0.2) ? client.tryLock(LOCK_NAME, options) : client.lock(LOCK_NAME, options);
  const lock = await waiting.catch((error: unknown) => {
    if (signal?.aborted !== true) noteLoss(actor, error, beganAt);
    else if (error !== signal.reason) stage.noteError(error, "cancelled", ...lossCodes(actor));
  });
  if (!lock) return;
  stage.counts["locks acquired"]++;
  await hold(actor, { series: LOCK_NAME, held: lock, work: () => writeFenced(actor, lock) });
  await writeFenced(actor, lock); // even if the lock was lost, as a careless application would
  await runConcurrently(actor, ONCE_OR_TWICE, () => stage.tryCall(lock.release()));
}

export async function campaignOnce(actor: Actor): Promise<void> {
  const { stage, app, client } = actor;
  const beganAt = stage.run.nowMs;
  const leadership = await client
    .campaign(ELECTION_NAME, app.name, { ttlSeconds: randomTtl(actor) })
    .catch((error) => noteLoss(actor, error, beganAt));
  if (leadership === undefined) return;
  stage.counts["campaigns won"]++;
  await hold(actor, {
    series: ELECTION_NAME,
    held: leadership,
    work: () => stage.tryCall(proclaim(actor, leadership), "failed-precondition", ...lossCodes(actor)),
  });
  await runConcurrently(actor, ONCE_OR_TWICE, () => stage.tryCall(leadership.resign()));
}

async function proclaim({ stage, app, client }: Actor, leadership: Leadership): Promise<void> {
  const value = `${app.name} at ${stage.run.nowMs}`;
  await leadership.proclaim(value);
  const notBefore = stage.evidence.latestKnownRevision;
  const leader = await client.leader(ELECTION_NAME);
  noteKeys(stage, { reader: app.name, ...LEADER_READ, notBefore }, [leader]);
  // An earlier proclamation of unknown outcome may be applied after this one.
  if (stage.plan.isFaultFree) stage.expectEqual("the leader's value", leader?.text, value);
}

/** Follows the election's leader. It returns only if its first read fails. */
export async function observeOnce({ stage, app, name, client }: Actor): Promise<void> {
  const series = `${ELECTION_NAME}, as ${app.name} observed it`;
  const follow = async (): Promise<void> => {
    for await (const leader of client.observe(ELECTION_NAME, { signal: client.connection.ended })) {
      stage.evidence.fences.push({ series, app: app.name, fence: leader.createRevision, at: stage.run.nowMs });
      noteKeys(stage, { reader: name, ...LEADER_READ, notBefore: leader.modRevision }, [leader]);
      stage.noteSuccess(name, stage.run.nowMs);
      stage.counts["leaders observed"]++;
    }
    throw new Error(`the iteration of ${name} ended unexpectedly`);
  };
  await stage.tryCall(follow());
}

interface HoldOptions {
  readonly series: string;
  readonly held: Pick<Lock, "key" | "revision" | "lost">;
  readonly work: () => Promise<unknown>;
}

/**
 * Works while holding a lock or leadership. Records the fencing token in every round in which it still appears to be
 * held.
 */
function hold(actor: Actor, { series, held: { key, revision, lost }, work }: HoldOptions): Promise<void> {
  const { stage, app, random } = actor;
  stage.noteSuccess(series, stage.run.nowMs);
  const onRound = async (): Promise<void> => {
    stage.evidence.fences.push({ series, app: app.name, fence: revision, at: stage.run.nowMs });
    if (random.chance(0.4)) await work();
  };
  return useLeasedKey(actor, { key, lost, rounds: 8, onRound });
}

interface LeasedKeyUse {
  readonly key: string;
  readonly lost: AbortSignal;
  /** The maximum number of rounds. */
  readonly rounds: number;
  readonly onRound?: () => Promise<void>;
}

/** Uses a leased key for several rounds or until `lost` is aborted, and records until when the key must exist. */
async function useLeasedKey(actor: Actor, { key, lost, rounds, onRound }: LeasedKeyUse): Promise<void> {
  const { stage, random } = actor;
  const leased = { key, lastsUntil: 0 };
  stage.evidence.leasedKeys.push(leased);
  for (let left = random.integer({ from: 1, to: rounds }); left > 0; left--) {
    if (lost.aborted) {
      stage.noteError(lost.reason, ...lossCodes(actor));
      stage.counts["leases reported lost"]++;
      return;
    }
    leased.lastsUntil = stage.run.nowMs;
    await onRound?.();
    if (stage.phase === "end") return;
    await sleepBetweenSteps(actor);
    if (stage.phase !== "faults") left = Math.min(left, 2); // the recovery waits for the next holder
  }
}

async function writeFenced({ stage, client }: Actor, { key, revision, held }: Lock): Promise<void> {
  const result = await stage.tryCall(
    client
      .txn()
      .when(held)
      .do(op.put(FENCED_KEY, `${key}@${revision}`))
      .commit(),
  );
  if (result !== undefined) stage.counts[result.succeeded ? "writes under a lock" : "writes stopped by a fence"]++;
}

/**
 * Records the error of a call whose lease was requested at `beganAt`. A lease must survive its first TTL despite
 * faults.
 */
function noteLoss(actor: Actor, error: unknown, beganAt: number): undefined {
  const { stage, name } = actor;
  stage.noteError(error, ...lossCodes(actor));
  if (!(error instanceof RpcError && LEASE_EXPIRED_ERROR.test(error.message))) return;
  stage.evidence.leasedKeys.push({
    key: `the key of ${name}, according to "${error.message}",`,
    lastsUntil: beganAt + RANDOM_TTL_SECONDS_MIN * 1000,
    expiredAt: stage.run.nowMs,
  });
}

/** Under faults, a lease may expire. */
function lossCodes({ stage }: Actor): readonly RpcCode[] {
  return stage.plan.isFaultFree ? [] : ["not-found"];
}

function randomTtl({ random }: Actor): number {
  return random.integer({ from: RANDOM_TTL_SECONDS_MIN, to: RANDOM_TTL_SECONDS_MAX });
}
