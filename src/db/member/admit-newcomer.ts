// Handles a join request on the leader. db/join/admission.ts decides each step, and this file executes the steps.

import { type Clock, messageOf } from "../../base/index.ts";
import { isAtSize, type JoinOutcome, type JoinRequest, nextJoinStep } from "../join/index.ts";
import { agreeingMembers, clusterHealth } from "./cluster-health.ts";
import type { MemberConfig } from "./config.ts";
import type { DeadMembers } from "./dead-members.ts";
import { idText } from "./ids.ts";
import type { EventLog, MemberPeers } from "./ports.ts";
import type { ReplicatedMember } from "./replicated-member.ts";

interface AdmissionParts {
  readonly config: Pick<MemberConfig, "clusterSize">;
  readonly clock: Clock;
  readonly deadMembers: DeadMembers;
  readonly peers: Pick<MemberPeers, "activeForMs" | "askForHashes">;
  /** Distinguishes histories that share a cluster id, as after --force-new-cluster. */
  readonly epoch: bigint | undefined;
  readonly log: EventLog;
  /** Generates a random member id. */
  readonly randomId: () => bigint;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
}

/**
 * Adds the joining member to the cluster, after removing its former id if necessary.
 *
 * Never rejects: an error becomes a "refused" outcome. In that case, some steps may already have been committed.
 */
export async function admitNewcomer(
  member: ReplicatedMember,
  request: JoinRequest,
  { config: { clusterSize }, clock, deadMembers, peers, epoch, log, randomId, signal }: AdmissionParts,
): Promise<JoinOutcome> {
  const { clusterId, replica, memberId } = member;
  const isConnected = (id: bigint): boolean => id === memberId || peers.activeForMs(id) !== undefined;
  const logStep = (id: bigint, message: string): void =>
    log.info({ member: idText(id), name: request.name, peerUrls: request.peerUrls }, message);
  try {
    // Rejoining discards a current member's data, which is safe only if enough other members have an intact copy. So
    // find the members whose state hashes match the leader's. `agreeing` is undefined if no hashes were compared.
    const isStillMember = replica.members().some(({ id }) => id === request.formerId);
    const agreeing = isStillMember && !signal.aborted ? await agreeingMembers(member, peers, signal) : undefined;
    // Decide from a membership that includes every change committed before the request arrived.
    await member.linearize();
    let warning: string | undefined;
    for (;;) {
      const health = clusterHealth(member, peers, { agreeing });
      const dead = deadMembers.observe(health, clock.now());
      const isFull = isAtSize(health, { clusterSize, dead });
      const step = nextJoinStep(request, { clusterId, epoch, replica, isConnected, health, isFull, newId: randomId() });
      if (step.type === "refused") return step;
      await member.execute(step.command);
      if (step.command.type === "member-remove") logStep(step.command.id, "removed the former id of a joining member");
      if (step.command.type === "member-add" && isFull && !request.isLearner)
        warning = `the cluster has more voters than --cluster-size ${clusterSize} once ${request.name} has caught up; stop one member, or raise that flag`;
      if (step.admits === undefined) continue; // only the last step names the admitted id
      if (warning !== undefined) log.warn(warning);
      logStep(step.admits, "admitted a member");
      return { type: "admitted", id: step.admits, members: replica.members(), warning };
    }
  } catch (error) {
    return { type: "refused", reason: messageOf(error) };
  }
}
