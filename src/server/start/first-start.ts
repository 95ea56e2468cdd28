// The rule that decides whether a member with an empty data directory is new, or has lost its data. The member can't
// know by itself, and silence proves nothing.
//
// Problem: members 1, 2, 3. A power failure empties the disk of 1 while 2 is down for repair. Only 3 still holds what 1
// and 3 acknowledged. If 1 started as a new member, 1 and 2 could elect a leader without the data of 3.
//
// Idea: 1 neither votes nor acknowledges until the answers of the others decide. This file is a function of those
// answers; awaitFirstStart collects them.
//
// A member is blank if it has cast no vote and has no log entry. A blank majority isn't enough to begin if a listed
// member belongs to another cluster. Say 1 runs alone and has data, and 2 and 3 are started with all three in
// --initial-cluster, in the hope of joining it. They would form a second cluster, and clients would see two sets of
// data.
import type { RemoteMember } from "../peers/index.ts";

/** A first member of the cluster, according to the flags of the member that asks. */
export interface FirstMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** The meaning of a peer's answer for the member that asks. */
type PeerEvidence =
  /** No answer, or that of a member that hasn't caught up. */
  | "nothing"
  /** The other member has promised nothing either. */
  | "blank"
  /** A member with data says that this id has never been published: this is a late first start. */
  | "never-published"
  | "published"
  | "removed";

/** "begin": as a member of a new cluster, or as a late one. `waitsFor`: the members whose answers may still decide. */
export type FirstStartVerdict = "begin" | "published" | "removed" | { readonly waitsFor: readonly FirstMember[] };

interface Answers {
  /** The latest answers of the other first members, by member id; undefined: no answer, or one from another cluster. */
  readonly answers: ReadonlyMap<bigint, RemoteMember | undefined>;
  /** One of them belongs to another cluster. */
  readonly hasForeign?: boolean;
}

/**
 * Judges `memberId`. A member is published when the cluster knows its name and client URLs, which happens in its first
 * seconds.
 */
export function verdictOn(
  memberId: bigint,
  others: readonly FirstMember[],
  { answers, hasForeign = false }: Answers,
): FirstStartVerdict {
  const evidence = others.map((other) => evidenceOf(answers.get(other.id), { memberId, peer: other }));
  for (const certain of ["published", "removed"] as const) if (evidence.includes(certain)) return certain;
  if (evidence.includes("never-published")) return "begin";
  const blank = 1 + evidence.filter((each) => each === "blank").length;
  // After a restore the cluster exists already, and a member of the old one may still be running.
  const isRestored = [...answers.values()].some((answer) => answer?.backup !== undefined);
  if (blank > (others.length + 1) / 2 && (isRestored || !hasForeign)) return "begin";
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
  // A member that was replaced answers under another id. An address can even lead back to the member that asks.
  const answering = answer.memberId ?? peer.id;
  // Members of the first release don't say whether they are blank. While they know of no published member, they are as
  // good as blank.
  if (answer.isBlank ?? !answer.members.some(({ id }) => isPublished(id)))
    return answering === peer.id ? "blank" : "nothing";
  // Only a member that has published itself has caught up with the log since its first start.
  if (!isPublished(answering)) return "nothing";
  return answer.members.some(({ id }) => id === memberId) ? "never-published" : "removed";
}
