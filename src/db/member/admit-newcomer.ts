// The leader's handling of a request to join. db/join/admission.ts decides each step.
import { messageOf } from "../../base/index.ts";
import { type JoinOutcome, type JoinRequest, nextJoinStep } from "../join/index.ts";
import { agreeingMembers, clusterHealth } from "./cluster-health.ts";
import { idText } from "./ids.ts";
import type { EventLog, MemberPeers } from "./ports.ts";
import type { ReplicatedMember } from "./replicated-member.ts";

interface AdmissionParts {
  readonly peers: Pick<MemberPeers, "activeForMs" | "askForHashes">;
  readonly epoch: bigint | undefined;
  readonly log: EventLog;
  readonly drawId: () => bigint;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
}

/** Never rejects. After a refusal, some of the steps may have been committed. */
export async function admitNewcomer(
  member: ReplicatedMember,
  request: JoinRequest,
  { peers, epoch, log, drawId, signal }: AdmissionParts,
): Promise<JoinOutcome> {
  const { clusterId, replica, memberId } = member;
  const isConnected = (id: bigint): boolean => id === memberId || peers.activeForMs(id) !== undefined;
  const note = (id: bigint, message: string): void =>
    log.info({ member: idText(id), name: request.name, peerUrls: request.peerUrls }, message);
  try {
    const hasData = replica.members().some(({ id }) => id === request.formerId);
    const agreeing = hasData && !signal.aborted ? await agreeingMembers(member, peers, signal) : undefined;
    await member.linearize();
    for (;;) {
      const health = clusterHealth(member, peers, { agreeing });
      const step = nextJoinStep(request, { clusterId, epoch, replica, isConnected, health, newId: drawId() });
      if (step.type === "refused") return step;
      await member.execute(step.command);
      if (step.command.type === "member-remove") note(step.command.id, "removed the former id of a member that joins");
      if (step.admits === undefined) continue;
      note(step.admits, "admitted a member");
      return { type: "admitted", id: step.admits, members: replica.members() };
    }
  } catch (error) {
    return { type: "refused", reason: messageOf(error) };
  }
}
