// The end of a database run: all members return, leases expire, and the cluster becomes idle, so that its members can
// be compared.
import { Prng } from "../../../base/index.ts";
import type { RuleName } from "../../rules/index.ts";
import { runningMembers } from "../invariants/store-rules.ts";
import type { QuiescingWorld } from "../system.ts";
import { RuleBroken } from "../violation.ts";
import type { MemberIncarnation, SimulatedMember } from "./member.ts";

/** The timeout for all leases to expire. It only stops a stuck run; lease-deadlines.ts checks the exact bound. */
const LEASE_EXPIRY_TIMEOUT_MS = 60_000;
/** Random leadership transfers continue for this long while the leases expire. */
const TRANSFER_PERIOD_MS = 5000;
const STEP_MS = 250;
const CONVERGENCE_TIMEOUT_MS = 60_000;

/** Runs until all members have applied the same log and nothing is pending. Throws RuleBroken. */
export function quiesce(world: QuiescingWorld, members: readonly SimulatedMember[], seed: string): void {
  const prng = new Prng(`${seed}/ending`);
  world.restoreAll();
  const hasLeases = () => runningProcesses(members).some(({ replica }) => replica.watchable.store.leases().length > 0);
  for (let ms = 0; hasLeases(); ms += STEP_MS) {
    cleanUpMembership(world, members);
    if (ms >= LEASE_EXPIRY_TIMEOUT_MS)
      throwViolation("a lease that nobody keeps alive ends", "some leases have not expired");
    if (ms < TRANSFER_PERIOD_MS && prng.chance(0.15)) transferLeadership(world, prng.pick(members));
    world.run(STEP_MS);
  }
  const runStep = () => {
    cleanUpMembership(world, members);
    return world.run(STEP_MS, () => isQuiescent(world, members));
  };
  let hasConverged = false;
  for (let ms = 0; ms < CONVERGENCE_TIMEOUT_MS && !hasConverged; ms += STEP_MS) hasConverged = runStep();
  if (!hasConverged) {
    if (lacksBootstrapEntry(members))
      throwViolation("the log names the first members", "no member has applied the bootstrap entry");
    requireNamesAndVotes(members);
    const states = members.map(({ id, running: process, retired }) => {
      return process === undefined ? `${id} ${retired ? "gone" : "down"}` : `${id} applied ${process.appliedIndex}`;
    });
    throwViolation("everybody comes back", states.join("; "));
  }
}

/**
 * Checks that no healthy voter still has a pending read or lease renewal from the fault phase. Throws RuleBroken.
 *
 * Must be called directly after the liveness phase, in which these voters had a leader for long enough to retry many
 * times. `quiesce` also restores the members that stayed faulty, but does not give them time to retry.
 */
export function requireAnswers({ leader }: QuiescingWorld, members: readonly SimulatedMember[]): void {
  const voters = leader?.running?.node.membership.voters ?? [];
  const stuck = members.find(
    ({ id, staysFaulty, hasStuckRequest }) => hasStuckRequest && !staysFaulty && voters.includes(id),
  );
  if (stuck !== undefined)
    throwViolation(
      "a healed member answers",
      `${stuck.id} has not completed a read or lease renewal from the fault phase`,
    );
}

/**
 * An operator's cleanup. It stops members that missed their own removal while they were down or cut off, since no peer
 * contacts them any more. It removes members that lost their disks.
 */
function cleanUpMembership(world: QuiescingWorld, members: readonly SimulatedMember[]): void {
  const leader = members.find((member) => member === world.leader);
  leader?.turn(({ node, replica }) => {
    if (node.commitIndex !== node.lastIndex) return;
    const { membership } = node;
    for (const member of members) {
      const { id, wasAdded, retired, memberId } = member;
      const belongs = membership.voters.includes(id) || membership.learners.includes(id);
      if (belongs && retired) replica.propose({ type: "member-remove", id: memberId, by: "cluster" }, leader.clock);
      else if (wasAdded && !belongs && !retired) member.retire();
    }
  });
}

function transferLeadership(world: QuiescingWorld, target: SimulatedMember): void {
  const { leader } = world;
  leader?.turn(({ node }) => node.transferLeadership(target.id, leader.clock));
}

/**
 * Returns whether every member is running, has applied all committed entries and has published its name, the bootstrap
 * entry is applied, and no promotion to voter is pending.
 */
function isQuiescent({ leader }: QuiescingWorld, members: readonly SimulatedMember[]): boolean {
  const committed = leader?.running?.node.commitIndex;
  if (committed === undefined || leader?.running?.node.lastIndex !== committed) return false;
  if (lacksBootstrapEntry(members)) return false;
  const currentMembers = members.filter(({ wasAdded, retired }) => wasAdded && !retired);
  return (
    currentMembers.every(({ running: process }) => process?.replica.appliedIndex === committed) &&
    runningProcesses(members).every(
      (process) => findUnnamedMember(process) === undefined && findPendingVoter(process) === undefined,
    )
  );
}

function requireNamesAndVotes(members: readonly SimulatedMember[]): void {
  for (const { id, running: process } of runningMembers(members)) {
    const [unnamed, waiting] = [findUnnamedMember(process), findPendingVoter(process)];
    if (unnamed !== undefined)
      throwViolation("a member that published itself is known", `${id} lacks the name of member ${unnamed}`);
    if (waiting !== undefined)
      throwViolation("a new voter gets its vote", `member ${waiting} is still not a Raft voter`);
  }
}

function lacksBootstrapEntry(members: readonly SimulatedMember[]): boolean {
  return !runningProcesses(members).some(({ replica }) => replica.isBootstrapped);
}

function findUnnamedMember({ replica }: MemberIncarnation): bigint | undefined {
  return replica.members().find(({ name }) => name === "")?.id;
}

function findPendingVoter({ replica }: MemberIncarnation): bigint | undefined {
  const voters = replica.voters();
  return replica.members().find(({ id, isLearner }) => !isLearner && !voters.includes(id))?.id;
}

function runningProcesses(members: readonly SimulatedMember[]): readonly MemberIncarnation[] {
  return runningMembers(members).map((member) => member.running);
}

function throwViolation(rule: RuleName, detail: string): never {
  throw new RuleBroken("liveness", rule, detail);
}
