// The liveness phase of a run. All faults end for a quorum of the cluster, which this file calls the "core". The other
// nodes (the "outsiders") may stay faulty. The core must then elect a leader, commit a write, converge on one log and
// keep its leader, each within a time limit.

import { Prng } from "../../base/index.ts";
import { isJoint } from "../../raft/index.ts";
import type { RuleName } from "../rules/index.ts";
import { perform } from "./faults/actions.ts";
import type { Decision, OutsiderState, Outsiders } from "./faults/decisions.ts";
import { committedMembership } from "./invariants/ground-truth.ts";
import type { SimulatedMachine } from "./machine/machine.ts";
import { linksWhere } from "./network/partitions.ts";
import { isQuorumOf } from "./quorums.ts";
import { electionMs } from "./settings.ts";
import { partition } from "./tracing/trace-events.ts";
import { RuleBroken } from "./violation.ts";
import { keepsQuorumWithout, type World } from "./world.ts";

/**
 * The time limit for electing a leader, in election timeouts: 2 for delayed messages, 2 for a stale leader to step
 * down, and 8 election rounds of at most 2 each. Split votes are random, so this is a generous estimate rather than a
 * proven bound.
 */
const ELECTED_WITHIN = 20;
/**
 * The time limit for convergence, in election timeouts: 10 until a leader aborts a stalled snapshot transfer, 4 for
 * clients, 6 for a pending membership change, and another election if that change removes the leader.
 */
const CONVERGED_WITHIN = 20 + ELECTED_WITHIN;
/**
 * The extra time per entry to replicate, in election timeouts. With the smallest limits, "eager" replication sends one
 * entry per round trip, and "thrifty" replication sends one per heartbeat.
 */
const EAGER_TIME_PER_ENTRY = 0.1;
const THRIFTY_TIME_PER_ENTRY = 0.6;
/** Messages in flight at the time of healing, such as a TimeoutNow, arrive within this many election timeouts. */
const LATE_ARRIVALS = 2;
/** The clients' timeout in this phase, in election timeouts. It is short because their member may be an outsider. */
const CLIENT_TIMEOUT = 4;
/** After SETTLED_AFTER election timeouts, the leader must remain unchanged for another STABLE_FOR election timeouts. */
const SETTLED_AFTER = 4;
const STABLE_FOR = 5;
/**
 * For runs with limited bandwidth: the transfer time of the large value in election timeouts, and the maximum ratio of
 * the bytes sent to the value's size.
 */
const LARGE_WRITE_DURATION = 3;
const LARGE_WRITE_SENT_MAX = 1.2;

/** The key for this phase's writes. No other operation uses it. */
const PROBE_KEY = 65_535;

/** Recovery times of a healed core, in virtual ms since healing. */
export interface Recovery {
  readonly probeAfterMs: number;
  readonly convergedAfterMs: number;
}

/** Heals a core and checks that it makes progress. Throws RuleBroken. */
export function checkLiveness(world: World, outsiders: Outsiders | undefined): Recovery {
  let healedAt = world.queue.now;
  let cut = heal(world, outsiders);
  let probeWithin = probeWithinMs(world);
  const hasWritten = startProbeWrites(world);
  let hasCommitted = world.run(probeWithin, hasWritten);
  if (!hasCommitted && !hasElectableNode(healedMachines(world))) {
    healedAt = world.queue.now;
    cut = heal(world, undefined);
    probeWithin = probeWithinMs(world);
    hasCommitted = world.run(probeWithin, hasWritten);
  }
  if (!hasCommitted) {
    throwViolation(
      "R19 a healed core commits",
      `no write was committed within ${Math.round(probeWithin)} virtual ms`,
      world,
    );
  }
  const unit = electionMs(world.settings);
  const core = healedMachines(world);
  const probeAfterMs = world.queue.now - healedAt;
  const convergedWithin = convergedWithinMs(world);
  if (!world.run(convergedWithin, convergenceCheck(world, core))) {
    throwViolation("R19 a healed core converges", `logs differ ${Math.round(convergedWithin)} virtual ms later`, world);
  }
  const convergedAfterMs = world.queue.now - healedAt;
  world.run(SETTLED_AFTER * unit);
  requireStableLeader(world, "R19 no election without need", "no fault was injected");
  writeLargeValue(world, core);
  cutOffOneFollower(world, core, cut);
  world.runPeriodicChecks();
  return { probeAfterMs, convergedAfterMs };
}

function healedMachines(world: World): readonly SimulatedMachine[] {
  return world.machines.filter(({ staysFaulty, retired }) => !staysFaulty && !retired);
}

function longestLogOf(core: readonly SimulatedMachine[]): number {
  return Math.max(0, ...core.map(({ running }) => running?.node.lastIndex ?? 0));
}

function probeWithinMs(world: World): number {
  const core = healedMachines(world);
  const longest = longestLogOf(core);
  const uncommitted = Math.max(0, longest - world.invariants.truth.committed.length);
  const missing = longest - shortestVoterLog(world, core);
  const entries = uncommitted * EAGER_TIME_PER_ENTRY + missing * entryAllowance(world);
  return (ELECTED_WITHIN + entries) * electionMs(world.settings);
}

/** A member that was just added starts after `installMs`, and needs the whole log. */
function convergedWithinMs(world: World): number {
  const { settings } = world;
  const entries = longestLogOf(healedMachines(world)) * entryAllowance(world);
  const { connections, giveUpMs } = settings.clients;
  const waitMs = Math.max(settings.database?.installMs ?? 0, connections === true ? 0 : giveUpMs);
  return (CONVERGED_WITHIN + entries) * electionMs(settings) + waitMs;
}

function entryAllowance({ settings }: World): number {
  return settings.raft.replication === "thrifty" ? THRIFTY_TIME_PER_ENTRY : EAGER_TIME_PER_ENTRY;
}

/**
 * Returns whether some core node has a log that is up to date enough to win an election.
 *
 * Counterexample: n3 was promoted from learner to voter, but doesn't know that yet, so it never campaigns. A later
 * leader, now an outsider, sent n3 an entry that the others lack, so n3 rejects their vote requests. Raft cannot make
 * progress until that outsider returns.
 */
function hasElectableNode(core: readonly SimulatedMachine[]): boolean {
  const nodes = core.flatMap(({ id, running }) => (running === undefined ? [] : [{ id, ...running }]));
  return nodes.some(({ id, node: { membership }, readyLog: own }) => {
    const voting = nodes.filter(({ readyLog }) => {
      return (
        readyLog.lastTerm < own.lastTerm || (readyLog.lastTerm === own.lastTerm && readyLog.lastIndex <= own.lastIndex)
      );
    });
    return membership.voters.includes(id) && isQuorumOf(membership, new Set(voting.map((voter) => voter.id)));
  });
}

function requireStableLeader(world: World, rule: RuleName, event: string): void {
  const term = world.leader?.running?.node.term;
  world.run(STABLE_FOR * electionMs(world.settings));
  const after = world.leader?.running?.node.term;
  if (after === undefined || after !== term)
    throwViolation(rule, `term ${term} became ${after} although ${event}`, world);
}

/**
 * R21: an entry that needs several election timeouts on a link deposes no leader, and is sent to each follower once.
 */
function writeLargeValue(world: World, core: readonly SimulatedMachine[]): void {
  const { bandwidth, leader, settings } = world;
  if (bandwidth === undefined || leader === undefined) return;
  const bytes = Math.ceil(LARGE_WRITE_DURATION * electionMs(settings) * bandwidth.bytesPerMs);
  const links = core.map(({ id }) => ({ from: leader.id, to: id }));
  const before = links.map((link) => bandwidth.entryBytes(link));
  const client = world.clients.find(({ isIdle }) => isIdle);
  if (client?.invoke({ kind: "put", key: PROBE_KEY, value: "x".repeat(bytes) }, leader.number) !== true) return;
  world.operations++;
  requireStableLeader(world, "R21 a full link deposes no leader", `the only load was a write of ${bytes} bytes`);
  for (const [at, link] of links.entries()) {
    const sent = bandwidth.entryBytes(link) - (before[at] ?? 0);
    if (sent <= LARGE_WRITE_SENT_MAX * bytes) continue;
    throwViolation("R21 entries are sent once", `${link.to} was sent ${sent} bytes for a value of ${bytes}`, world);
  }
}

/**
 * R20: a follower that reaches all nodes but the leader doesn't depose it, because the others still hear the leader.
 */
function cutOffOneFollower(world: World, core: readonly SimulatedMachine[], cut: readonly string[]): void {
  const { leader } = world;
  const membership = committedMembership(world.invariants.truth);
  const others = (id: string) => new Set(core.map((replica) => replica.id).filter((other) => other !== id));
  const spare = core.find(({ id }) => {
    return id !== leader?.id && membership.voters.includes(id) && isQuorumOf(membership, others(id));
  });
  if (leader === undefined || spare === undefined) return;
  world.coverage.increment("followers cut off from the leader alone");
  const [one, other] = [leader.id, spare.id];
  perform(world, { at: world.queue.now, type: "partition", cut: [...cut, `${one}>${other}`, `${other}>${one}`] });
  requireStableLeader(
    world,
    "R20 no leader deposed without need",
    `${other} had merely lost touch with the leader ${one}`,
  );
}

/**
 * The last index of the core's shortest voter log. A quorum may need that voter, and then waits until it has caught up.
 */
function shortestVoterLog(world: World, core: readonly SimulatedMachine[]): number {
  const { voters } = committedMembership(world.invariants.truth);
  const logs = core.filter(({ id }) => voters.includes(id)).map(({ running }) => running?.node.lastIndex ?? 0);
  return logs.length === 0 ? 0 : Math.min(...logs);
}

/**
 * Picks the outsiders: none in half of the seeds, otherwise as many as leave a quorum of every configuration in use.
 */
export function pickOutsiders(
  world: World,
  { seed, record }: { seed: string; record: Decision[] | undefined },
): Outsiders | undefined {
  const prng = new Prng(`${seed}/outsiders`);
  if (prng.chance(0.5)) return undefined;
  const states: readonly OutsiderState[] = ["down", "isolated", "deaf", "mute"];
  const nodes: { node: string; state: OutsiderState }[] = [];
  for (const { id } of prng.shuffle(world.machines)) {
    const others = [...nodes.map(({ node }) => node), id];
    if (prng.chance(0.7) && keepsQuorumWithout(world, others)) nodes.push({ node: id, state: prng.pick(states) });
  }
  if (nodes.length === 0) return undefined;
  const outsiders: Outsiders = { type: "outsiders", nodes };
  record?.push(outsiders);
  return outsiders;
}

/** Heals all but the outsiders; returns the links that stay cut. */
function heal(world: World, outsiders: Outsiders | undefined): string[] {
  const requested = outsiders?.nodes ?? [];
  const faulty = keepsQuorumWithout(
    world,
    requested.map(({ node }) => node),
  )
    ? requested
    : [];
  const inState = (state: OutsiderState) =>
    new Set(faulty.filter((each) => each.state === state).map(({ node }) => node));
  const [isolated, deaf, mute] = [inState("isolated"), inState("deaf"), inState("mute")];
  const isCut = (from: string, to: string) => isolated.has(from) || isolated.has(to) || mute.has(from) || deaf.has(to);
  if (faulty.length > 0) world.coverage.increment("liveness with outsiders");
  world.journal.emit(() => ({
    type: "annotation",
    at: world.journal.at,
    text: "heal",
    topic: "phase",
    ...(faulty.length > 0 && { detail: `without ${faulty.map(({ node, state }) => `${node} (${state})`).join(", ")}` }),
  }));
  const { nodes } = world.settings;
  const cut = linksWhere(nodes, isCut);
  world.journal.emit(() => partition(world.journal.at, { cut, nodes }));
  world.choices.heal();
  world.network.heal(cut, LATE_ARRIVALS * electionMs(world.settings));
  for (const replica of world.machines) {
    replica.heal();
    world.holds.release(replica);
    const state = faulty.find(({ node }) => node === replica.id)?.state;
    replica.staysFaulty = state !== undefined;
    if (state === "down") replica.crash("any time", { downMs: 0, damage: undefined });
    else replica.start();
  }
  if (world.settings.clients.connections === true) {
    for (const client of world.clients) client.shortenTimeout(CLIENT_TIMEOUT * electionMs(world.settings));
  }
  return cut;
}

/** Sends writes until an entry of the current leader's term commits. Returns a predicate for that condition. */
function startProbeWrites(world: World): () => boolean {
  const { truth } = world.invariants;
  const unit = electionMs(world.settings);
  const before = truth.committed.length;
  let wrote = false;
  let probes = 0;
  const sendProbe = () => {
    const { leader } = world;
    const last = truth.committed[truth.committed.length - 1];
    wrote = truth.committed.length > before && probes > 0 && last?.term === leader?.running?.node.term;
    if (wrote) return;
    const client = world.clients.find(({ isIdle }) => isIdle);
    if (
      leader !== undefined &&
      client?.invoke({ kind: "put", key: PROBE_KEY, value: `probe${++probes}` }, leader.number) === true
    ) {
      world.operations++;
    }
    world.queue.after(unit / 10, sendProbe);
  };
  sendProbe();
  return () => wrote;
}

/**
 * Returns a predicate that holds when every core member has exactly the committed log and has applied it, and no
 * membership change is in progress (M7).
 */
function convergenceCheck(world: World, core: readonly SimulatedMachine[]): () => boolean {
  const { truth } = world.invariants;
  return () => {
    const membership = committedMembership(truth);
    const last = truth.committed.length;
    if (isJoint(membership) || world.leader === undefined || world.clients.some(({ isIdle }) => !isIdle)) return false;
    return core.every(({ id, running }) => {
      const isMember = membership.voters.includes(id) || membership.learners.includes(id);
      return !isMember || (running?.appliedIndex === last && running.node.lastIndex === last);
    });
  };
}

function throwViolation(rule: RuleName, detail: string, world: World): never {
  const states = world.machines.map(({ id, running, retired }) => {
    if (running === undefined) return `${id} ${retired ? "lost" : "down"}`;
    const { role, term, lastIndex } = running.node;
    return `${id} ${role} of term ${term}, log to ${lastIndex}, applied ${running.appliedIndex}`;
  });
  throw new RuleBroken(
    "liveness",
    rule,
    `${detail}: ${states.join("; ")}; committed ${world.invariants.truth.committed.length}`,
  );
}
