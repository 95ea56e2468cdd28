// Applies a config's events to the simulation: kills, restarts, pauses and partitions.
import { unreachable } from "../../../base/index.ts";
import type { TraceEvent } from "../../../lab/trace/index.ts";
import { type CourseAddress, NO_LEADER } from "../../protocol.ts";
import type { Side, Target } from "../config/config.ts";
import type { ScheduledEvent } from "../config/schedule.ts";
import type { Clients } from "./clients.ts";
import type { Fleet } from "./fleet.ts";
import type { CourseNetwork } from "./network.ts";
import type { Counts } from "./statistics.ts";
import type { VerdictOccurrence } from "./verdicts.ts";

/** The simulation state that events modify. */
export interface MutableWorld<Packet> {
  readonly fleet: Fleet<Packet>;
  readonly network: CourseNetwork<Packet>;
  readonly clients: Clients<Packet>;
  readonly counts: Counts;
  readonly observe: ((event: TraceEvent) => void) | undefined;
  /** The leader that the last observed message named. */
  leader: CourseAddress;
  kill(replica: CourseAddress, now: number): void;
  addVerdict(occurrence: VerdictOccurrence): void;
}

/** Applies one event. `order` is a seeded shuffle of the replicas, used to choose the event's targets. */
export function applyEvent<Packet>(world: MutableWorld<Packet>, { event, order }: ScheduledEvent, now: number): void {
  switch (event.type) {
    case "kill_leader":
      killTarget(world, { target: "leader", order, name: event.type }, now);
      if (world.leader !== NO_LEADER) forgetLeader(world);
      return;
    case "kill_non_leader":
      return killTarget(world, { target: "non_leader", order, name: event.type }, now);
    case "kill":
      return killTarget(world, { target: event.replica, order, name: event.type }, now);
    case "restart":
      return restart(world, resolveOptionalTarget(world, event.replica, order) ?? world.fleet.killed(), now);
    case "pause":
      return setPaused(world, resolveOptionalTarget(world, event.replica, order) ?? [], { paused: true, now });
    case "resume":
      return setPaused(world, resolveOptionalTarget(world, event.replica, order) ?? world.fleet.paused(), {
        paused: false,
        now,
      });
    case "part_easy":
      return partition(world, { order, keepLeader: true }, now);
    case "part_hard":
      return partition(world, { order, keepLeader: false }, now);
    case "part_oneway":
      return cutOneWay(world, { from: event.from, to: event.to, order }, now);
    case "part_end":
      return world.network.heal(now);
    default:
      return unreachable(event);
  }
}

function killTarget<Packet>(
  world: MutableWorld<Packet>,
  { target, order, name }: { target: Target; order: readonly CourseAddress[]; name: string },
  now: number,
): void {
  const victim = resolveTarget(world, target, order);
  if (victim === undefined || !world.fleet.isLiving(victim)) {
    const why =
      target === "leader" ? `the last message named "${world.leader}" as the leader` : "no such replica is running";
    const text = `${name} killed no replica: ${why}`;
    return world.addVerdict({ severity: "warning", code: "nothing-to-kill", at: now, text });
  }
  world.counts.killed++;
  world.kill(victim, now);
}

function restart<Packet>(world: MutableWorld<Packet>, replicas: readonly CourseAddress[], now: number): void {
  for (const replica of replicas.filter((id) => world.fleet.killed().includes(id))) {
    world.counts.restarted++;
    world.fleet.restart(replica);
    world.observe?.({ type: "restart", at: now, replica });
  }
}

function setPaused<Packet>(
  world: MutableWorld<Packet>,
  replicas: readonly CourseAddress[],
  { paused, now }: { paused: boolean; now: number },
): void {
  for (const replica of replicas.filter((id) => world.fleet.isLiving(id) && world.fleet.isPaused(id) !== paused)) {
    world.fleet.setPaused(replica, paused);
    world.observe?.({ type: paused ? "pause" : "resume", at: now, replica });
  }
}

/** Resets the leader known to the simulator and its clients, until a replica's message names a leader again. */
function forgetLeader<Packet>(world: MutableWorld<Packet>): void {
  world.leader = NO_LEADER;
  world.clients.forgetLeader();
}

/** Splits off a minimal majority, chosen by the seeded order. With `keepLeader`, it includes the known leader. */
function partition<Packet>(
  world: MutableWorld<Packet>,
  { order, keepLeader }: { order: readonly CourseAddress[]; keepLeader: boolean },
  now: number,
): void {
  const size = Math.floor(order.length / 2) + 1;
  const first = keepLeader && order.includes(world.leader) ? [world.leader] : [];
  if (first.length === 0) forgetLeader(world);
  const others = order.filter((id) => !first.includes(id));
  world.network.partition([...first, ...others].slice(0, size), now);
}

function cutOneWay<Packet>(
  world: MutableWorld<Packet>,
  { from, to, order }: { from: Side; to: Side; order: readonly CourseAddress[] },
  now: number,
): void {
  const senders = resolveSide(world, from, order);
  const receivers = resolveSide(world, to, order);
  const sendersOrRest = senders ?? order.filter((id) => !(receivers ?? []).includes(id));
  const receiversOrRest = receivers ?? order.filter((id) => !sendersOrRest.includes(id));
  const links = sendersOrRest.flatMap((sender) =>
    receiversOrRest.filter((receiver) => receiver !== sender).map((receiver) => ({ from: sender, to: receiver })),
  );
  world.network.cut(links, now);
}

/** Returns the replicas on one side of a one-way partition, or undefined for "others". */
function resolveSide<Packet>(
  world: MutableWorld<Packet>,
  side: Side,
  order: readonly CourseAddress[],
): CourseAddress[] | undefined {
  if (side === "others") return undefined;
  return side.flatMap((target) => resolveTarget(world, target, order) ?? []);
}

function resolveOptionalTarget<Packet>(
  world: MutableWorld<Packet>,
  target: Target | undefined,
  order: readonly CourseAddress[],
): CourseAddress[] | undefined {
  if (target === undefined) return undefined;
  const replica = resolveTarget(world, target, order);
  return replica === undefined ? [] : [replica];
}

/** Resolves a target such as "leader" to a replica ID. Returns undefined if no replica matches. */
function resolveTarget<Packet>(
  world: MutableWorld<Packet>,
  target: Target,
  order: readonly CourseAddress[],
): CourseAddress | undefined {
  switch (target) {
    case "leader":
      return order.includes(world.leader) ? world.leader : undefined;
    case "non_leader":
      return order.find((id) => id !== world.leader && world.fleet.isLiving(id));
    default:
      return target;
  }
}
