// The phases of a run, each with a liveness timeout:
//     setup      a secret is written; in some seeds, data is put under the lock's name, and authentication is turned on
//     faults     the apps and the operator work while apps and members pause, crash and lose their links
//     recovery   after the last fault, every app must be served again; in some seeds once more, while one member hangs
//     end        the apps stop, all leases must expire, every member's store is read, an idle member must respond,
//                and authentication is disabled
//
// A run with automatic compaction has only a fault phase and a recovery, with a workload of its own.

import type { FullRule } from "../rules/index.ts";
import type { RunEvidence } from "./evidence.ts";
import type { RunStage } from "./stage.ts";
import { enableUsers, LEASED_PREFIX, SECRET_KEY } from "./users.ts";
import { administer } from "./workloads/admin.ts";
import { raiseAlarm } from "./workloads/alarms.ts";
import { noteRange } from "./workloads/answers.ts";
import { startApp } from "./workloads/app.ts";
import { contendFor } from "./workloads/contention.ts";
import { inflictFaults } from "./workloads/faults.ts";
import { raceReadsWithWrites } from "./workloads/fresh-reads.ts";
import { putUnrelatedKeys, RANDOM_TTL_SECONDS_MAX } from "./workloads/leases.ts";
import { operate } from "./workloads/operator.ts";
import { QUIET_REQUESTS, quietActor } from "./workloads/quiet-requests.ts";
import { REGISTERS } from "./workloads/registers.ts";
import { RELEASED_PREFIX, releaseDuringFaults } from "./workloads/released-locks.ts";
import { replaceMembers } from "./workloads/replacements.ts";
import { disturbCompaction, recordCompactions, writeHistory } from "./workloads/retention.ts";
import { holdOnFailingLink } from "./workloads/stranded.ts";
import { runUnauthorizedCalls, tryUnauthorizedRpcs, useExpiredToken } from "./workloads/unauthorized-calls.ts";
import { recordHistory } from "./workloads/watches.ts";
import { putWideBatch } from "./workloads/wide-batch.ts";

/**
 * The time within which service must resume. It allows the longest request timeout for a call that was just sent, and
 * the same time again for an election, authentication and the next write.
 */
const RECOVERY_MS = 20_000;
/** The time within which an idle member must respond. It is shorter than the timeouts that would repeat a request. */
const QUIET_MS = 3000;
const SECRET = "for root only";
const POLL_MS = 50;
const RELEASES = "the release of locks";
const REPLACEMENTS = "the replacement of members";

/** A run did not make progress within a time limit. */
export class LivenessViolation extends Error {
  override readonly name = "LivenessViolation";
  readonly rule: FullRule;

  constructor(rule: FullRule, detail: string) {
    super(detail);
    this.rule = rule;
  }
}

/** Runs all phases, after which the evidence is complete. Rejects with LivenessViolation if a phase times out. */
export async function runPhases(stage: RunStage): Promise<void> {
  if (stage.plan.retentionMs !== undefined) return runWithAutoCompaction(stage, stage.plan.retentionMs);
  await setUp(stage);
  startWorkloads(stage);
  await inflictFaults(stage);
  await recover(stage);
  await end(stage);
}

async function runWithAutoCompaction(stage: RunStage, retentionMs: number): Promise<void> {
  const { run, evidence, unfinished } = stage;
  stage.phase = "faults";
  recordCompactions(stage).catch((error) => run.fail(error));
  stage.start("the writer", () => writeHistory(stage, retentionMs));
  await disturbCompaction(stage, retentionMs);
  stage.phase = "recovery";
  await requireWithin(stage, { rule: "every call ends", ms: RECOVERY_MS, pending: () => [...unfinished] });
  const revision = evidence.retainedWrites.at(-1)?.revision ?? 0;
  await requireWithin(stage, {
    rule: "old history is compacted",
    ms: retentionMs + RECOVERY_MS,
    pending: () => ((evidence.autoCompactions.at(-1)?.revision ?? 0) < revision ? [`a compaction at ${revision}`] : []),
  });
}

async function setUp(stage: RunStage): Promise<void> {
  await using client = stage.connect("root");
  await putUnrelatedKeys(stage, client);
  if (stage.plan.register !== undefined) await REGISTERS[stage.plan.register].prepare?.(client);
  const { header } = await client.put(SECRET_KEY, SECRET);
  if (!stage.plan.hasAuth) return;
  await enableUsers(client);
  stage.evidence.authRevision = header.revision;
}

function startWorkloads(stage: RunStage): void {
  const { run, plan } = stage;
  stage.phase = "faults";
  const { tokenTtlMs, register, shortage } = plan;
  recordHistory(stage).catch((error) => run.fail(error));
  stage.start("the operator", () => operate(stage));
  if (plan.hasAdmin)
    run.spawn({ name: "admin", kind: "test", boot: () => stage.start("the admin", () => administer(stage)) });
  if (plan.hasFreshReads) stage.start("the fresh reads", () => raceReadsWithWrites(stage));
  if (plan.hasFailingLink) stage.start("the lease behind a failing link", () => holdOnFailingLink(stage));
  if (plan.hasReleasedLocks) stage.start(RELEASES, () => releaseDuringFaults(stage));
  if (plan.hasWideBatch) stage.start("the wide batch", () => stage.tryCall(putWideBatch(stage)));
  if (register !== undefined) stage.start(`the contention for a ${register}`, () => contendFor(stage, register));
  if (shortage !== undefined && shortage !== "proposals") stage.start("the alarm", () => raiseAlarm(stage));
  if (tokenTtlMs !== undefined)
    stage.start("the expired token", () => stage.tryCall(useExpiredToken(stage, tokenTtlMs)));
  stage.start(REPLACEMENTS, () => replaceMembers(stage));
  if (plan.hasAuth) stage.start("the unauthorized calls", () => runUnauthorizedCalls(stage));
  for (const app of plan.apps) startApp(stage, app);
}

async function recover(stage: RunStage): Promise<void> {
  const { run, unfinished, counts } = stage;
  stage.phase = "recovery";
  await requireRecovery(stage, "service returns after the last fault");
  await requireWithin(stage, {
    rule: "a released lock becomes free",
    ms: RECOVERY_MS,
    pending: () =>
      unfinished.has(RELEASES)
        ? [RELEASES]
        : keysWithLease(stage.evidence.log).filter((key) => key.startsWith(RELEASED_PREFIX)),
  });
  await requireWithin(stage, {
    rule: "a change of members ends",
    ms: 2 * RECOVERY_MS,
    pending: () => [...unfinished].filter((name) => name === REPLACEMENTS),
  });
  await requireWithin(stage, {
    rule: "a stream request gets its response",
    ms: RECOVERY_MS,
    pending: () => [...stage.awaitedResponses].map(([actor, response]) => `${actor}: ${response}`),
  });
  if (!stage.plan.hasHang || run.members.length < 3) return;
  const hung = run.random("hang").pick(run.members);
  const resume = run.processes.find(({ name }) => name === hung)?.incarnation.pause();
  await requireRecovery(stage, "clients leave a hung member");
  counts["hung members left"]++;
  resume?.();
}

async function end(stage: RunStage): Promise<void> {
  const { run, evidence, unfinished } = stage;
  stage.phase = "end";
  await requireWithin(stage, { rule: "every call ends", ms: 2 * RECOVERY_MS, pending: () => [...unfinished] });
  await requireWithin(stage, {
    rule: "a lease that isn't renewed ends",
    ms: RANDOM_TTL_SECONDS_MAX * 1000 + RECOVERY_MS,
    pending: () => keysWithLease(evidence.log).filter((key) => key.startsWith(LEASED_PREFIX)),
  });
  const revision = Math.max(...(await Promise.all(run.members.map((member) => readStore(stage, member)))));
  await requireWithin(stage, {
    rule: "a watcher catches up",
    ms: RECOVERY_MS,
    pending: () => (evidence.revision < revision ? [`revision ${revision} to reach the watcher on all keys`] : []),
  });
  await requireQuietResponses(stage);
  if (stage.plan.hasAuth) await stage.tryCall(disableAuth(stage));
}

async function requireQuietResponses(stage: RunStage): Promise<void> {
  const actor = quietActor(stage, RECOVERY_MS);
  if (actor === undefined) return;
  await using _client = actor.client;
  const { run } = stage;
  await requireWithin(stage, {
    rule: "service returns after the last fault",
    ms: RECOVERY_MS,
    pending: () => (run.peers.faultFreeSinceMs(run.members) > run.nowMs ? ["a connection between members"] : []),
  });
  for (const [subject, send] of Object.entries(QUIET_REQUESTS)) {
    stage.start(subject, () => send(actor));
    await requireWithin(stage, { rule: "an idle member responds", ms: QUIET_MS, pending: () => [...stage.unfinished] });
  }
}

function keysWithLease(log: RunEvidence["log"]): readonly string[] {
  const lastEvents = new Map(log.map((event) => [event.key, event]));
  return [...lastEvents.values()].filter(({ type, lease }) => type === "put" && lease !== 0n).map(({ key }) => key);
}

/** Reads all keys from one member, and returns the store's revision. */
async function readStore(stage: RunStage, member: string): Promise<number> {
  await using client = stage.connect("root", { members: [member], requestTimeoutMs: RECOVERY_MS });
  const { latestKnownRevision: notBefore } = stage.evidence;
  const deadline = stage.run.nowMs + RECOVERY_MS;
  const read = () => stage.tryCall(client.get("", { fromKey: true }));
  let result = await read();
  // The alarm may have been raised late.
  while (result === undefined && stage.plan.shortage === "CORRUPT" && stage.run.nowMs < deadline) {
    await stage.run.sleep(POLL_MS);
    result = await read();
  }
  if (result === undefined) throw new LivenessViolation("every member serves again", `${member} did not serve a read`);
  const { revision, memberId, raftTerm } = result.header;
  noteRange(stage, { reader: `a client of ${member}`, query: { key: "", prefix: true }, revision, notBefore }, result);
  stage.expectEqual(`the id in a header of ${member}`, memberId, stage.run.cluster.member(member).id);
  stage.expectEqual(`whether a header of ${member} has a term`, raftTerm > 0, true);
  return revision;
}

/** Disables authentication, and checks that a client still works although members now reject its token. */
async function disableAuth(stage: RunStage): Promise<void> {
  await tryUnauthorizedRpcs(stage, stage.run.random("last member").pick(stage.run.members));
  if (!stage.plan.hasAdmin) return;
  await using client = stage.connect("root");
  await client.auth.disable();
  stage.expectEqual("the secret without authentication", (await client.getKey(SECRET_KEY))?.text, SECRET);
}

/** Waits until every activity has completed a request that started after this call. */
function requireRecovery(stage: RunStage, rule: FullRule): Promise<void> {
  const since = stage.run.nowMs;
  const pending = () => [...stage.evidence.lastSuccessAt].filter(([, at]) => at < since).map(([name]) => name);
  return requireWithin(stage, { rule, ms: RECOVERY_MS, pending });
}

interface LivenessBound {
  readonly rule: FullRule;
  readonly ms: number;
  /** Lists the conditions that are not met yet. */
  readonly pending: () => readonly string[];
}

async function requireWithin({ run }: RunStage, { rule, ms, pending }: LivenessBound): Promise<void> {
  const deadline = run.nowMs + ms;
  while (pending().length > 0) {
    if (run.nowMs + POLL_MS >= deadline) {
      throw new LivenessViolation(rule, `still waiting after ${ms / 1000} s: ${pending().join("; ")}`);
    }
    await run.sleep(POLL_MS);
  }
}
