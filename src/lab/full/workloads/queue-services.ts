// The workload for the server-side Lock and Election services. Contenders wait, cancel, lose their lease, and retry.

import { IndeterminateError, type KeptLease } from "../../../client/index.ts";
import { connectionOf, KeyValue } from "../../../client/internal/index.ts";
import { Election, type LeaderKey, type LeaderResponse, Lock } from "../../../protocol/etcd/proto/index.ts";
import type { ExpectedError } from "../stage.ts";
import { LEASED_PREFIX } from "../users.ts";
import { type Actor, runConcurrently, sleepBetweenSteps } from "./actor.ts";
import { messagesOf, noteKeys, recordedGet } from "./answers.ts";
import { RANDOM_TTL_SECONDS_MAX } from "./leases.ts";

/** Both services keep the same kind of queue, so their callers share one. */
const QUEUE = `${LEASED_PREFIX}queue`;
const NAME = Buffer.from(QUEUE);
const HEAD = { key: `${QUEUE}/`, prefix: true, sortBy: "create", limit: 1 } as const;
const LEASE_ENDED: readonly ExpectedError[] = ["session expired", "lease not found", "candidate doesn't lead"];
/** Without faults, a member has removed the key of a cancelled call after this time. */
const CLEANUP_MS = 1000;

interface Candidacy {
  readonly lease: KeptLease;
  readonly key: string;
  readonly signal: AbortSignal;
}

export async function queueOnce(actor: Actor): Promise<void> {
  const { stage, random } = actor;
  if (stage.phase !== "faults") return;
  const observing = random.chance(0.3) ? observe(actor) : Promise.resolve();
  await Promise.all([
    stage.tryCall(observing, "cancelled", "revision compacted", ...stage.expectedStreamErrors),
    runConcurrently(actor, { from: 1, to: 2 }, () => contend(actor)),
  ]);
  if (random.chance(0.3)) await stage.tryCall(readLeader(actor));
}

async function contend(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const lease = await stage.tryCall(client.lease(RANDOM_TTL_SECONDS_MAX));
  if (lease === undefined) return;
  const cancel = new AbortController();
  const candidacy = { lease, key: HEAD.key + lease.id.toString(16), signal: cancel.signal };
  const interruption = random.pick(["none", "none", "cancellation", "revocation"] as const);
  const interrupt = async (): Promise<void> => {
    await stage.run.sleep(random.integer({ from: 0, to: random.pick([10, 200]) }));
    if (interruption === "cancellation") cancel.abort();
    if (interruption === "revocation") await stage.tryCall(lease.revoke());
  };
  const expected = stage.plan.isFaultFree && interruption !== "revocation" ? [] : [...LEASE_ENDED];
  if (interruption === "cancellation") expected.push("cancelled");
  await Promise.all([stage.tryCall(acquireAndRelease(actor, candidacy), ...expected), interrupt()]);
  if (interruption === "cancellation" && stage.plan.isFaultFree) await requireNotWaiting(actor, candidacy);
  await stage.tryCall(lease.revoke());
}

async function acquireAndRelease(actor: Actor, candidacy: Candidacy): Promise<void> {
  const { stage, client, random } = actor;
  let leader: LeaderKey | undefined;
  try {
    leader = await acquire(actor, candidacy);
  } catch (error) {
    if (!(error instanceof IndeterminateError)) throw error;
    // The first call may still create or delete the key, so nothing is checked after the retry.
    await acquire(actor, candidacy);
    return;
  }
  if (random.chance(0.2)) leader = await acquire(actor, candidacy); // the holder gets its own key again
  if (stage.phase === "faults") await sleepBetweenSteps(actor);
  if (leader === undefined) {
    const { header } = await client.connection.unary(Lock.method.unlock, { key: Buffer.from(candidacy.key) });
    noteKeys(stage, { reader: actor.name, query: { key: candidacy.key }, revision: Number(header?.revision) }, []);
  } else {
    await proclaimAndResign(actor, leader);
  }
}

/** Calls Lock or Campaign. The caller's key must be first in the queue at some revision between call and response. */
async function acquire(actor: Actor, { lease, key, signal }: Candidacy): Promise<LeaderKey | undefined> {
  const { stage, name: reader, client, random } = actor;
  const notBefore = stage.evidence.latestKnownRevision;
  const request = { name: NAME, lease: lease.id };
  // Without a timeout, a waiter that is never woken breaks the rule that every call ends.
  const options = { kind: "write", signal, timeoutMs: Number.POSITIVE_INFINITY } as const;
  const value = Buffer.from(`${reader} at ${stage.run.nowMs}`);
  const answer = random.chance(0.5)
    ? await client.connection.unary(Lock.method.lock, request, options)
    : (await client.connection.unary(Election.method.campaign, { ...request, value }, options)).leader;
  stage.expectEqual("the key of a contender", Buffer.from(answer?.key ?? []).toString(), key);
  stage.counts["turns granted by Lock or Election"]++;
  const leader = answer !== undefined && "rev" in answer ? answer : undefined;
  const after = await stage.tryCall(recordedGet(actor, HEAD));
  const head = { key, lease: lease.id, ...(leader && { createRevision: Number(leader.rev) }) };
  const notAfter = after?.header.revision;
  stage.evidence.readings.push({ reader, query: HEAD, revision: undefined, notBefore, notAfter, kvs: [head] });
  if (stage.plan.isFaultFree && leader !== undefined && after?.kvs[0]?.keyText === key)
    stage.expectEqual("the value of a new leader", after.kvs[0].text, value.toString());
  return leader;
}

async function proclaimAndResign(actor: Actor, leader: LeaderKey): Promise<void> {
  const { stage, name: reader, client, random } = actor;
  const { connection } = client;
  const key = Buffer.from(leader.key).toString();
  const value = `${reader} proclaims at ${stage.run.nowMs}`;
  const proclaim = () => connection.unary(Election.method.proclaim, { leader, value: Buffer.from(value) });
  // The resignation of an earlier leader with the same key changes nothing.
  if (random.chance(0.3)) await connection.unary(Election.method.resign, { leader: { ...leader, rev: 1n } });
  const revision = Number((await proclaim()).header?.revision);
  const head = { key, value, lease: leader.lease, createRevision: Number(leader.rev) };
  stage.evidence.readings.push({ reader, query: HEAD, revision, kvs: [head] });
  const { header } = await connection.unary(Election.method.resign, { leader });
  noteKeys(stage, { reader, query: { key }, revision: Number(header?.revision) }, []);
  if (random.chance(0.3))
    await stage.expectRejection("a former leader's proclamation", proclaim(), "candidate doesn't lead");
}

/**
 * Checks that a cancelled call no longer waits in the queue. It may be the holder, if it won just before the
 * cancellation.
 */
async function requireNotWaiting({ stage, client }: Actor, { key }: Candidacy): Promise<void> {
  await stage.run.sleep(CLEANUP_MS);
  const { kvs } = await client.get(HEAD.key, { prefix: true, sortBy: "create" });
  stage.expectEqual("whether a cancelled contender still waits", kvs.findIndex((kv) => kv.keyText === key) > 0, false);
}

async function readLeader({ stage, name: reader, client }: Actor): Promise<void> {
  const context = { reader, query: HEAD, revision: undefined, notBefore: stage.evidence.latestKnownRevision };
  const answer = client.connection.unary(Election.method.leader, { name: NAME }, { kind: "read" });
  const kv = (await stage.isRefused(answer, "election without a leader")) ? undefined : (await answer).kv;
  noteKeys(stage, context, [kv && new KeyValue(kv)]);
}

/** Each message must show the head of the queue at its revision, which is newer than that of the last message. */
async function observe({ stage, name: reader, client, random }: Actor): Promise<void> {
  let notBefore = stage.evidence.latestKnownRevision;
  const stream = await connectionOf(client).answers(Election.method.observe, { name: NAME });
  void stage.run.sleep(random.integer({ from: 1, to: 1500 })).then(() => stream.cancel());
  for await (const { header, kv } of messagesOf<LeaderResponse>(stream)) {
    const revision = Number(header?.revision);
    noteKeys(stage, { reader, query: HEAD, revision, notBefore }, [kv && new KeyValue(kv)]);
    notBefore = revision + 1;
    stage.counts["leaders observed"]++;
  }
}
