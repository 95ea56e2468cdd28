// Executes timed actions: client operations, faults and operator requests.
import { changeMembership, isJoint, type Membership, type MembershipChange } from "../../../raft/index.ts";
import type { CoverageCounter } from "../coverage.ts";
import { isQuorumOf } from "../quorums.ts";
import * as trace from "../tracing/trace-events.ts";
import { EVENT_CODES, keepsQuorumWithout, type World } from "../world.ts";
import type { Action } from "./decisions.ts";

/** Performs an action, or skips it if it is not applicable in the current state. */
export function perform(world: World, action: Action): void {
  const { journal, network, coverage } = world;
  if (action.type !== "operation") {
    journal.note(EVENT_CODES.action, action.type.length, 0, 0);
    journal.emit(() => trace.annotation(journal.at, action));
  }
  switch (action.type) {
    case "operation":
      startOperation(world, action);
      break;
    case "crash":
      world.machineOf(action.node)?.crash("any time", { downMs: action.downMs, damage: action.damage });
      break;
    case "wipe":
      wipe(world, action.node);
      break;
    case "pause":
      pause(world, action);
      break;
    case "partition":
      network.partition(action.cut);
      journal.emit(() => trace.partition(journal.at, { cut: action.cut, nodes: world.settings.nodes }));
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
    case "upgrade":
    case "damage":
      world.system.perform?.(action);
      break;
    default:
      performRaftAction(world, action);
  }
}

function startOperation(world: World, { client, node, request }: Extract<Action, { type: "operation" }>): void {
  const target = world.numberOf(node);
  const begun = target !== undefined && world.clientOf(client)?.invoke(request, target);
  if (begun === true) world.operations++;
}

/**
 * Erases a node's disk, unless the others would not be a quorum of every configuration in use: no cluster survives
 * that.
 */
function wipe(world: World, node: string): void {
  const victim = world.machineOf(node);
  if (victim === undefined || victim.retired || !keepsQuorumWithout(world, [node])) return;
  victim.wipe();
  world.coverage.increment("disks lost");
}

function pause(world: World, { node, ms }: Extract<Action, { type: "pause" }>): void {
  const { journal, queue, coverage } = world;
  const replica = world.machineOf(node);
  if (replica?.running === undefined) return;
  replica.pause(ms);
  coverage.increment("pauses");
  if (!journal.isTraced) return;
  journal.emit(() => ({ type: "pause", at: journal.at, replica: node }));
  queue.after(ms, () => journal.emit(() => ({ type: "resume", at: journal.at, replica: node })));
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
): void {
  const { coverage } = world;
  const machine = world.machineOf(action.node);
  switch (action.type) {
    case "campaign":
      machine?.turn(({ node }) => node.campaign(machine.clock));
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
        if (node.transferLeadership(action.target, machine.clock).accepted) coverage.increment("transfers begun");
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
