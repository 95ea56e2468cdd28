// The leader's automatic repair loop. db/join/repair.ts chooses each repair, and this file performs it.

import { type Clock, unreachable } from "../../../base/index.ts";
import { nextRepair, type Repair } from "../../join/index.ts";
import { agreeingMembers, clusterHealth } from "../cluster-health.ts";
import type { MemberConfig } from "../config.ts";
import type { DeadMembers } from "../dead-members.ts";
import { idText } from "../ids.ts";
import type { EventLog, MemberObserver, MemberPeers } from "../ports.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

const INTERVAL_MS = 300;
/**
 * The interval without --initial-cluster-state=auto and --cluster-size. The only possible repair is then to disarm a
 * CORRUPT alarm that was caused by a diverged (forked) log.
 */
const RARE_INTERVAL_MS = 1000;

interface RepairParts {
  readonly config: Pick<MemberConfig, "initialClusterState" | "clusterSize">;
  readonly deadMembers: DeadMembers;
  readonly peers: Pick<MemberPeers, "activeForMs" | "askForHashes" | "askForForked" | "notifyUnfit">;
  readonly clock: Clock;
  readonly log: EventLog;
  readonly observer: MemberObserver;
}

/** Repairs the cluster while this member leads, until `signal` aborts. */
export async function repairCluster(member: ReplicatedMember, parts: RepairParts, signal: AbortSignal): Promise<void> {
  const { config, peers, clock, deadMembers } = parts;
  const { clusterSize } = config;
  const isAuto = config.initialClusterState === "auto";
  const intervalMs = isAuto || clusterSize !== undefined ? INTERVAL_MS : RARE_INTERVAL_MS;
  for (; !signal.aborted; await sleep(clock, intervalMs, signal)) {
    if (member.replica.role !== "leader") {
      deadMembers.forget();
      continue;
    }
    const health = clusterHealth(member, peers);
    const policy = { isAuto, clusterSize, dead: deadMembers.observe(health, clock.now()) };
    const hasCorruptAlarm = health.alarms.some(({ type }) => type === "corrupt");
    let repair = nextRepair(health, policy);
    // Querying every peer is expensive, so do it only to handle a CORRUPT alarm or to confirm a removal.
    if (hasCorruptAlarm || repair?.type === "remove") {
      const forked = await peers.askForForked();
      const hasForkedMember = health.forked.length > 0 || forked.length > 0;
      // Compare state hashes only if the alarm can be repaired automatically.
      const mustCompare = hasCorruptAlarm && !signal.aborted && (isAuto || hasForkedMember);
      const agreeing = mustCompare ? await agreeingMembers(member, peers, signal) : undefined;
      repair = nextRepair(clusterHealth(member, peers, { agreeing, forked }), policy);
    }
    if (repair === undefined || signal.aborted || member.replica.role !== "leader") continue;
    // A rejection or a timeout can be ignored, because the next iteration decides again from the current state.
    await perform(repair, member, parts).catch(() => undefined);
  }
}

async function perform(repair: Repair, member: ReplicatedMember, parts: RepairParts): Promise<void> {
  const { config, peers, log, observer } = parts;
  switch (repair.type) {
    case "notify":
      return await peers.notifyUnfit(repair.id, repair.unfitness);
    case "hand-over":
      return await member.cluster.moveLeader(repair.to);
    case "disarm":
      await member.alarms.deactivate(repair.alarm, "cluster");
      log.info(
        { member: idText(repair.alarm.memberId) },
        "disarmed the CORRUPT alarm, because its member was removed or its log has diverged",
      );
      return observer.repaired?.("corrupt-alarm");
    case "remove":
      await member.execute({ type: "member-remove", id: repair.id, by: "cluster" });
      log.warn(
        { member: idText(repair.id), clusterSize: config.clusterSize },
        "removed an unresponsive voter, because the other voters already satisfy --cluster-size",
      );
      return observer.repaired?.("dead-voter");
    default:
      return unreachable(repair);
  }
}
