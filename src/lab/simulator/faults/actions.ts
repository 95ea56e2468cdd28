// Executes timed actions: client operations, faults and operator requests.
import { changeMembership, isJoint, type Membership, type MembershipChange } from "../../../raft/index.ts";
import type { CoverageCounter } from "../coverage.ts";
import { isQuorumOf } from "../quorums.ts";
import * as trace from "../tracing/trace-events.ts";
import { EVENT_CODES, keepsQuorumWithout, type World } from "../world.ts";
import type { Action } from "./decisions.ts";
import type { Reject } from "./rejection.ts";

/** Performs an action, or calls `reject` if it is not applicable in the current state. */
export function perform(world: World, action: Action, reject: Reject = () => undefined): void {
  const { journal, network, coverage } = world;
  if (action.type !== "operation") {
    journal.note(EVENT_CODES.action, action.type.length, 0, 0);
    journal.emit(() => trace.annotation(journal.at, action));
  }
  if ("node" in action && world.machineOf(action.node) === undefined) reject("unknown-member");
  else if (needsProcess(action) && world.machineOf(action.node)?.running === undefined) reject("member-down");
  switch (action.type) {
    case "operation":
      startOperation(world, action, reject);
      break;
    case "crash":
      world.machineOf(action.node)?.crash("any time", { downMs: action.downMs, damage: action.damage });
      break;
    case "wipe":
      wipe(world, action.node, reject);
      break;
    case "pause":
      pause(world, action);
      break;
    case "partition":
      world.partition(action.cut);
      break;
    case "clog":
      network.clog(action.link, action.ms);
      coverage.increment("links clogged");
      break;
    case "hold":
    case "release":
    case "stall":
      delay(world, action);
      break;
    case "request":
    case "watch":
    case "damage":
      if (world.system.perform === undefined) reject("unsupported");
      else world.system.perform(action, reject);
      break;
    default:
      performRaftAction(world, action, reject);
  }
}

/** Whether an action does nothing to a member that is down. */
function needsProcess(action: Action): action is Extract<Action, { node: string }> {
  return ["crash", "pause", "campaign", "transfer", "request", "watch"].includes(action.type);
}

function startOperation(world: World, action: Extract<Action, { type: "operation" }>, reject: Reject): void {
  const [target, client] = [world.numberOf(action.node), world.clientOf(action.client)];
  if (target === undefined) return;
  if (client === undefined) reject("unsupported");
  else if (client.invoke(action.request, target)) world.operations++;
  else reject("client-busy");
}

/**
 * Erases a node's disk, unless the others would not be a quorum of every configuration in use: no cluster survives
 * that.
 */
function wipe(world: World, node: string, reject: Reject): void {
  const victim = world.machineOf(node);
  if (victim === undefined) return;
  if (victim.retired || !keepsQuorumWithout(world, [node])) {
    reject(victim.retired ? "removed" : "quorum-at-risk");
    return;
  }
  victim.wipe();
  world.coverage.increment("disks lost");
}

function pause(world: World, { node, ms }: Extract<Action, { type: "pause" }>): void {
  const { journal, coverage } = world;
  const replica = world.machineOf(node);
  if (replica?.running === undefined) return;
  replica.pause(ms);
  coverage.increment("pauses");
  journal.emit(() => ({ type: "pause", at: journal.at, replica: node }));
}

function delay(world: World, action: Extract<Action, { type: "hold" | "release" | "stall" }>): void {
  const machine = world.machineOf(action.node);
  if (machine === undefined || machine.isHealed) return;
  if (action.type === "hold") world.holds.begin(machine, action.message);
  else if (action.type === "release") world.holds.release(machine, action.count);
  else machine.stall(action.steps, action.ms);
}

function performRaftAction(
  world: World,
  action: Extract<Action, { type: "membership" | "transfer" | "campaign" | "death-notice" }>,
  reject: Reject,
): void {
  const { coverage } = world;
  const machine = world.machineOf(action.node);
  switch (action.type) {
    case "campaign":
      machine?.turn(({ node }) => {
        const before = node.role;
        node.campaign(machine.clock);
        if (node.role !== before || before === "pre-candidate") return;
        reject(node.membership.voters.includes(machine.id) ? "has-leader" : "not-a-voter");
      });
      break;
    case "death-notice":
      machine?.turn(({ node }) => {
        if (node.leader === action.dead)
          coverage.increment(
            world.machineOf(action.dead)?.running === undefined ? "leaders known to be dead" : "leaders taken for dead",
          );
        node.peerDied(action.dead, machine.clock);
      });
      break;
    case "transfer":
      machine?.turn(({ node }) => {
        const result = node.transferLeadership(action.target, machine.clock);
        if (result.accepted) coverage.increment("transfers begun");
        else reject(result.reason);
      });
      break;
    case "membership":
      machine?.turn(({ node }) => {
        const before = node.membership;
        // Database runs use member requests instead. After the fault phase, the healthy quorum must stay fixed.
        if (
          world.settings.database !== undefined ||
          machine.isHealed ||
          !keepsLiveQuorum(world, before, action.changes)
        )
          return;
        const result = node.proposeMembership(action.changes, machine.clock);
        if (result.accepted) countMembershipChange(coverage, before, node.membership);
        else if (result.reason === "change-in-progress") coverage.increment("changes refused while one is under way");
      });
      break;
  }
}

function countMembershipChange(coverage: CoverageCounter, before: Membership, after: Membership): void {
  coverage.increment(isJoint(after) ? "joint configurations begun" : "single-server changes");
  if (after.learners.some((id) => !before.learners.includes(id))) coverage.increment("learners added");
  if (after.voters.some((id) => before.learners.includes(id))) coverage.increment("learners promoted");
}

/** Rules out a configuration whose quorum needs lost disks: the cluster could never recover. */
function keepsLiveQuorum({ machines }: World, before: Membership, changes: readonly MembershipChange[]): boolean {
  const result = changeMembership(before, changes);
  const alive = new Set(machines.filter(({ retired }) => !retired).map(({ id }) => id));
  return !result.ok || isQuorumOf(result.membership, alive);
}
