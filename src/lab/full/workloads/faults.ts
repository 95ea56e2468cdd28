// Injects the faults of a run: random faults in any app or member, faults aimed at the leader or a lock holder, and
// faults aimed at pending requests.
//
// Apps and members are paused, crashed and disconnected. These faults target requests in progress:
// - A connection is reset before a request, during the request, or just before the response. A stream is refused, or a
//   response is delayed.
// - Within 8 ms of a request, the receiving member or the leader crashes, shuts down, pauses or is disconnected.
// - A member loses contact with the majority during a burst of calls. The client does not fail over, so that it
//   receives the errors that this member returns.
//
// stranded.ts injects the faults of clients that only wait, and clocks.ts injects clock jumps. The workloads themselves
// cancel calls and close clients.

import { type Prng, unreachable } from "../../../base/index.ts";
import { FAULT_KINDS, type RunFaultKind } from "../../engine/index.ts";
import { ROUND_MS } from "../plan.ts";
import type { RunStage } from "../stage.ts";
import type { ClientLink, OutgoingRequest } from "../traffic.ts";
import { ELECTION_NAME, LOCK_NAME } from "../users.ts";
import { skewClocks } from "./clocks.ts";
import { transferLeadership } from "./operator.ts";
import { sendBursts } from "./request-bursts.ts";
import { watchWhileLeaderless } from "./stranded.ts";

/** A period of fault injection. All its faults end by `endsAt`. */
interface Round {
  readonly stage: RunStage;
  readonly random: Prng;
  readonly endsAt: number;
  /** The members that were stopped gracefully and have not been restarted yet. */
  readonly stopped: Set<string>;
}

const MEMBER_FAULTS = ["pause", "crash", "isolate", "partition"] as const;
/** The state of a request when its connection is reset. A stalled connection survives. */
const CONNECTION_FAULTS = [
  "unsent",
  "refused",
  "pending",
  "answered",
  "answered",
  "answered",
  "later",
  "stalled",
] as const;
/** The approximate latency of a write. */
const PENDING_MS = 8;
/** A targeted fault waits this long for a request, and is then injected anyway. */
const REQUEST_WAIT_MS_MAX = 500;
/** The cluster time that a member persists for its next start may lag by this much. */
const RESTART_LAG_MS = 500;

/** Resolves when all faults have ended. */
export async function inflictFaults(stage: RunStage): Promise<void> {
  const { run, plan } = stage;
  if (plan.hasClockJumps) skewClocks(stage);
  if (plan.isFaultFree) return run.sleep(plan.faultsMs);
  const random = run.random("faults");
  if (plan.hasOnlyRestarts)
    return restartMembers({ stage, random, endsAt: run.nowMs + plan.faultsMs, stopped: new Set() });
  stage.evidence.clockErrorMs.behind = Number.POSITIVE_INFINITY;
  const roundMs = Math.min(plan.faultsMs, ROUND_MS.long);
  if (plan.hasPeerFaults)
    run.cluster.connectionFaults.schedule(run.random("peer faults"), plan.faultsMs, (fault) => stage.counts[fault]++);
  for (let leftMs = plan.faultsMs; leftMs > 0; leftMs -= roundMs) {
    const round = { stage, random, endsAt: run.nowMs + roundMs, stopped: new Set<string>() };
    const faults = [disturbConnections(round)];
    if (random.chance(0.7)) faults.push(run.chaos(roundMs, [...FAULT_KINDS, "partition"]));
    if (random.chance(0.5))
      faults.push(injectTargetedFault(round, ["pause", "pause", "isolate"], () => lastHolder(stage)));
    if (plan.hasRequestBursts) faults.push(cutOffDuringBurst(round));
    else if (random.chance(0.5)) faults.push(injectTargetedFault(round, MEMBER_FAULTS, () => run.leader));
    for (let left = random.integer({ from: 0, to: 3 }); left > 0; left--) faults.push(injectDuringRequest(round));
    await Promise.all(faults);
  }
}

async function injectTargetedFault(
  round: Round,
  kinds: readonly RunFaultKind[],
  findTarget: () => string | undefined,
): Promise<void> {
  const { stage, random } = round;
  await stage.run.sleep(randomDurationMs(round, remainingMs(round) / 2));
  const target = findTarget();
  const ms = random.chance(0.5) ? remainingMs(round) : randomDurationMs(round);
  if (target !== undefined) stage.run.inflict({ kind: random.pick(kinds), target, ms });
}

function lastHolder({ evidence }: RunStage): string | undefined {
  return evidence.fences.findLast(({ series }) => series === LOCK_NAME || series === ELECTION_NAME)?.app;
}

/** Injects a fault into the member that is serving a request, or into the leader, at a random stage of the request. */
async function injectDuringRequest(round: Round): Promise<void> {
  const { stage, random } = round;
  const { run } = stage;
  await run.sleep(randomDurationMs(round, remainingMs(round) - 2 * REQUEST_WAIT_MS_MAX));
  const request = await nextRequest(stage);
  await run.sleep(random.float() * PENDING_MS);
  const target = (random.chance(0.5) ? request?.member : run.leader) ?? random.pick(run.members);
  if (!run.members.includes(target)) return;
  if (request !== undefined) stage.counts["faults aimed at a pending request"]++;
  const kind = random.pick([...MEMBER_FAULTS, "crash", "stop", "stop"] as const);
  if (kind === "stop") await restartCleanly(round, target);
  else run.inflict({ kind, target, ms: randomDurationMs(round, random.pick([200, 2500])) });
}

async function nextRequest({ run, traffic }: RunStage): Promise<OutgoingRequest | undefined> {
  const { promise, resolve } = Promise.withResolvers<OutgoingRequest>();
  traffic.listeners.add(resolve);
  const request = await Promise.race([promise, run.sleep(REQUEST_WAIT_MS_MAX).then(() => undefined)]);
  traffic.listeners.delete(resolve);
  return request;
}

/**
 * Cuts a member off from its quorum during a burst of requests, while more requests arrive. The requests are then ended
 * by a new term, a snapshot, a shutdown or, in a long round, the member's timeout.
 */
async function cutOffDuringBurst(round: Round): Promise<void> {
  const { stage, random } = round;
  const { run } = stage;
  await run.sleep(randomDurationMs(round, REQUEST_WAIT_MS_MAX));
  const member = random.pick([...run.members, run.leader ?? random.pick(run.members)]);
  stage.start(`the watcher at ${member} until ${round.endsAt}`, () => watchWhileLeaderless(stage, member));
  const burstStarted = Promise.withResolvers<void>();
  stage.start(`the request bursts at ${member} until ${round.endsAt}`, () =>
    sendBursts(stage, member, burstStarted.resolve),
  );
  await Promise.race([burstStarted.promise, run.sleep(REQUEST_WAIT_MS_MAX)]);
  await run.sleep((0.5 + random.float()) * PENDING_MS);
  const ms = remainingMs(round) - randomDurationMs(round, remainingMs(round) / 3);
  const fault = random.pick(["partition", "partition", "partition", "pause", "others", "stop", "transfer"] as const);
  stage.counts["faults aimed at a pending request"]++;
  if (fault === "stop") return restartCleanly(round, member);
  if (fault === "transfer")
    return stage.start(`the transfer until ${round.endsAt}`, () => transferLeadership(stage, random));
  if (fault === "others") {
    const kind = random.pick(["pause", "crash"] as const);
    for (const target of run.members.filter((name) => name !== member)) run.inflict({ kind, target, ms });
  } else {
    run.inflict({ kind: fault, target: member, ms });
  }
  if (random.chance(0.75)) return;
  await run.sleep(randomDurationMs(round, ms / 3));
  await restartCleanly(round, member);
}

/** Waits until the apps have written keys with TTLs, and then crashes or stops some or all members at once. */
async function restartMembers(round: Round): Promise<void> {
  const { stage, random } = round;
  const { run } = stage;
  await run.sleep(1000 + randomDurationMs(round, remainingMs(round) / 3));
  const hitsAll = random.chance(0.7);
  if (hitsAll) stage.counts["restarts of all members"]++;
  const targets = run.members.filter((name) => hitsAll || name === run.leader || random.chance(0.3));
  stage.evidence.clockErrorMs.behind += RESTART_LAG_MS;
  await Promise.all(
    targets.map(async (target) => {
      if (random.chance(0.3)) await restartCleanly(round, target);
      else run.inflict({ kind: "crash", target, ms: randomDurationMs(round) });
    }),
  );
  await run.sleep(remainingMs(round));
}

async function restartCleanly(round: Round, name: string): Promise<void> {
  const { stage, stopped } = round;
  if (stopped.has(name)) return;
  stopped.add(name);
  const member = stage.run.cluster.member(name);
  await member.stop();
  await stage.run.sleep(randomDurationMs(round, 1500));
  member.start();
  stopped.delete(name);
  stage.counts["clean restarts"]++;
}

/** Injects faults into the connections of individual requests. The cluster stays healthy, so these can be frequent. */
async function disturbConnections(round: Round): Promise<void> {
  const { stage, random } = round;
  const links = new Set<ClientLink>();
  const listener = ({ link }: OutgoingRequest): void => {
    if (!random.chance(stage.plan.connectionFaultChance)) return;
    links.add(link);
    disturb(round, link);
  };
  stage.traffic.listeners.add(listener);
  await stage.run.sleep(remainingMs(round));
  stage.traffic.listeners.delete(listener);
  for (const link of links) link.resetAfter(Number.POSITIVE_INFINITY);
}

function disturb(round: Round, link: ClientLink): void {
  const { stage, random } = round;
  const moment = random.pick(CONNECTION_FAULTS);
  switch (moment) {
    case "unsent":
      return link.reset();
    case "refused":
      link.refuseStreams();
      return void stage.run.sleep(randomDurationMs(round, random.pick([30, 3000]))).then(() => link.reset());
    case "pending":
      return void stage.run.sleep(random.float() * PENDING_MS).then(() => link.reset());
    case "answered":
      return link.resetAfter(0);
    case "later":
      return link.resetAfter(random.integer({ from: 1, to: 20 }));
    case "stalled":
      stage.counts["connections stalled"]++;
      return void stage.run.sleep(randomDurationMs(round, random.pick([300, 3000]))).then(link.stall());
    default:
      return unreachable(moment);
  }
}

function remainingMs({ stage, endsAt }: Round): number {
  return Math.max(0, Math.floor(endsAt - stage.run.nowMs));
}

/** A duration that ends within the round. */
function randomDurationMs(round: Round, msMax = Number.POSITIVE_INFINITY): number {
  return Math.floor(round.random.float() * Math.min(msMax, remainingMs(round)));
}
