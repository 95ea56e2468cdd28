// Decides whether a member with an empty data directory is new, or has lost its data. Only its peers can tell, and a
// peer that doesn't respond proves nothing.
//
// Problem: members 1, 2, 3. A power failure empties the disk of 1 while 2 is down for repair. Only 3 still holds what 1
// and 3 acknowledged. If 1 started as a new member, 1 and 2 could elect a leader without the data of 3.
//
// Idea: 1 neither votes nor acknowledges until the responses of the others settle the question. This file evaluates
// those responses, and awaitFirstStart collects them. A member "publishes" its name and client URLs through the log in
// its first seconds, so a published id has run before.
//
// A member is blank if it has cast no vote and has no log entry. A blank majority isn't enough to begin if a listed
// member belongs to another cluster. Say 1 runs alone and has data, and 2 and 3 are started with all three in
// --initial-cluster, in the hope of joining it. They would form a second cluster, and clients would see two sets of
// data.
import type { RemoteMember } from "../peers/index.ts";

/** A member that is listed in the local --initial-cluster. */
export interface FirstMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** What a peer's response says about the local member. */
type PeerEvidence =
  /** The peer didn't respond, or hasn't caught up with the log. */
  | "nothing"
  /** The peer has no votes or entries either. */
  | "blank"
  /** The peer has data, and lists the local member as unpublished. So the local member is new, and merely late. */
  | "never-published"
  /** The local member has run before, so it has lost its data. */
  | "published"
  /** The peer has data, and no longer lists the local member. */
  | "removed";

/**
 * "begin" lets the member start. "published" and "removed" forbid that (see PeerEvidence). Otherwise the member must
 * wait for the peers in `waitsFor`.
 */
export type FirstStartVerdict = "begin" | "published" | "removed" | { readonly waitsFor: readonly FirstMember[] };

interface Answers {
  /** The latest response of each peer, by member id. Undefined if the peer is silent, or belongs to another cluster. */
  readonly answers: ReadonlyMap<bigint, RemoteMember | undefined>;
  /** Whether any peer belongs to another cluster. */
  readonly hasForeign?: boolean;
}

/** Decides whether the local member `memberId` may start, given the responses of the other initial members. */
export function verdictOn(
  memberId: bigint,
  others: readonly FirstMember[],
  { answers, hasForeign = false }: Answers,
): FirstStartVerdict {
  const evidence = others.map((other) => evidenceOf(answers.get(other.id), { memberId, peer: other }));
  if (evidence.includes("published")) return "published";
  if (evidence.includes("removed")) return "removed";
  if (evidence.includes("never-published")) return "begin";
  // Both counts include the local member.
  const blank = 1 + evidence.filter((each) => each === "blank").length;
  const isMajorityBlank = blank > (others.length + 1) / 2;
  // After a restore, a peer of another cluster is no obstacle: the restored cluster already exists, and a member of the
  // old cluster may still be running.
  const isRestored = [...answers.values()].some((answer) => answer?.backup !== undefined);
  const risksSecondCluster = hasForeign && !isRestored;
  if (isMajorityBlank && !risksSecondCluster) return "begin";
  return { waitsFor: others.filter((_, at) => evidence[at] === "nothing") };
}

function evidenceOf(
  answer: RemoteMember | undefined,
  { memberId, peer }: { readonly memberId: bigint; readonly peer: FirstMember },
): PeerEvidence {
  if (answer === undefined) return "nothing";
  const isPublished = (id: bigint): boolean =>
    answer.members.some((member) => member.id === id && member.clientUrls.length > 0);
  if (isPublished(memberId)) return "published";
  // The responder may not be the expected peer: that peer may have been replaced, or its address may lead back to us.
  if (answer.isBlank) return answer.memberId === peer.id ? "blank" : "nothing";
  // Only a member that has published itself has caught up with the log since its first start.
  if (answer.memberId === undefined || !isPublished(answer.memberId)) return "nothing";
  return answer.members.some(({ id }) => id === memberId) ? "never-published" : "removed";
}
