// The leader's answer to a request to join, as a function of its members. It uses the commands of `member remove` and
// `member add`.
//
// Problem: an id must be handed out once. Member 4 is added, gets its id, acknowledges entries and loses its disk, all
// before it has published itself. To the leader, its next request looks like a retry of the first.
//
// Idea: the leader commits the member's name under the id before it answers. An id with a name is never handed out
// again, only replaced. A newcomer that crashes at any point asks again, and the steps continue from the state of the
// log:
//
//   it has the data of a listed id                     remove that id, if the others can do without it
//   its URL has an id with a name, or one that votes   remove that id
//   it was removed, and the cluster has its size       wait
//   its URL isn't listed                               add a new id, which gets its vote when it has caught up
//   its URL has an id without a name                   write the name, and then hand out the id
import type { ClusterMember, MemberId } from "../../base/index.ts";
import type { MemberCommand, Replica } from "../replica/index.ts";
import { type Peer, sharesUrl } from "./peer.ts";
import { type ClusterHealth, replacementObstacle } from "./repair.ts";

/** All members of this cluster version understand the requests of `auto`. */
export const JOIN_VERSION = 4;

const SURPLUS =
  "this member was removed, and --cluster-size other voters answer. It joins when one of them is gone; if it isn't needed, stop it";

export interface JoinRequest extends Peer {
  /**
   * The cluster that the newcomer will store. Another may have begun at the leader's URL before the request arrives.
   */
  readonly clusterId?: bigint | undefined;
  readonly epoch?: bigint | undefined;
  /** A random id of the process that asks. Earlier releases have none. */
  readonly processId?: bigint | undefined;
  /** The member whose data it has, and will move aside. */
  readonly formerId?: MemberId | undefined;
  /**
   * The used id under which the newcomer found its URL. No other is removed, so a late duplicate of the request can't
   * remove its successor.
   */
  readonly replaces: MemberId | undefined;
  /** It is to remain without a vote. */
  readonly isLearner: boolean;
  /** It has the data of a member that the cluster has removed. */
  readonly wasRemoved?: boolean | undefined;
  /** It can't join yet, and only asks for the removal of its former id. A leader of an earlier release admits it anyway. */
  readonly onlyLeaves?: boolean | undefined;
}

export type JoinOutcome =
  | {
      readonly type: "admitted";
      readonly id: MemberId;
      readonly members: readonly ClusterMember[];
      readonly warning?: string | undefined;
    }
  | JoinRefusal;

/** The newcomer asks again. */
export interface JoinRefusal {
  readonly type: "refused";
  /** One line. */
  readonly reason: string;
  /** The cluster has its size without it. */
  readonly isSurplus?: boolean | undefined;
}

export type JoinStep =
  /** Commit the command. Then hand out the id `admits`, or take the next step if there is none. */
  { readonly type: "commit"; readonly command: MemberCommand; readonly admits?: MemberId } | JoinRefusal;

interface LeaderView {
  readonly clusterId: bigint;
  readonly epoch?: bigint | undefined;
  /** It has applied everything that was committed when the request arrived. */
  readonly replica: Pick<Replica, "role" | "members" | "voters" | "clusterVersion">;
  /** True for the leader itself. */
  readonly isConnected: (id: MemberId) => boolean;
  /** A random id. */
  readonly newId: MemberId;
  /** Needed for a request with `formerId`. */
  readonly health?: ClusterHealth | undefined;
  /** The result of `isAtSize`. */
  readonly isFull?: boolean;
}

/**
 * Why the newcomer hasn't proved its address, if so. Anyone can copy another member's flags, but not receive the calls
 * to its URL. `answering` has the process at each of its URLs that answered; undefined for one of an earlier release.
 */
export function addressRefusal(
  { processId, peerUrls }: JoinRequest,
  answering: readonly (bigint | undefined)[],
): JoinOutcome | undefined {
  if (answering.length > 0 && answering.every((id) => id === processId)) return undefined;
  const reason =
    answering.length === 0
      ? `it cannot call ${peerUrls.join(",")}; correct --initial-advertise-peer-urls, or use keelson member add and --initial-cluster-state=existing`
      : `another process answers at ${peerUrls.join(",")}; if these settings were copied, give this member its own --initial-advertise-peer-urls`;
  return { type: "refused", reason };
}

export function nextJoinStep(request: JoinRequest, view: LeaderView): JoinStep {
  const { clusterId, replica, isConnected, newId, health } = view;
  if ((request.clusterId ?? clusterId) !== clusterId) return refuse(`it now belongs to cluster ${hex(clusterId)}`);
  if (request.epoch !== view.epoch)
    return refuse("its cluster was forced or has moved, which this member doesn't know; upgrade it if this lasts");
  if (replica.role !== "leader") return refuse("it is no longer the leader");
  const { name, peerUrls, isLearner } = request;
  const members = replica.members();
  const { formerId } = request;
  if (formerId !== undefined && members.some(({ id }) => id === formerId)) {
    if (isConnected(formerId))
      return refuse(`member ${hex(formerId)} is running, so this directory is a copy of its data; stop one of the two`);
    const obstacle = health === undefined ? "it has not compared its members" : replacementObstacle(formerId, health);
    if (obstacle !== undefined) return refuse(obstacle);
    return { type: "commit", command: { type: "member-remove", id: formerId, by: "cluster" } };
  }
  const [former, second] = members.filter((member) => sharesUrl(member, request));
  if (former !== undefined && second !== undefined)
    return refuse(`members ${hex(former.id)} and ${hex(second.id)} each have one of these peer URLs`);
  if (request.onlyLeaves && (former === undefined || former.id !== request.replaces))
    return refuse("the member only asked to leave");
  // Its address has changed, or is spelled differently. Beside its former self it would raise the quorum without adding
  // a voter.
  const namesake = members.find((member) => member !== former && member.name === name);
  if (namesake !== undefined)
    return refuse(
      `member ${hex(namesake.id)} has the name ${JSON.stringify(name)} and other peer URLs; choose another --name, or remove it with keelson member remove`,
    );
  // Its machine was given up, and has booted again. Another newcomer may be meant to replace a voter that still runs.
  if (former === undefined && view.isFull && !isLearner && (request.wasRemoved || formerId !== undefined))
    return { type: "refused", reason: SURPLUS, isSurplus: true };
  if (former === undefined)
    return replica.clusterVersion >= JOIN_VERSION
      ? { type: "commit", command: { type: "member-add", id: newId, peerUrls, isLearner, by: "cluster" } }
      : refuse(
          `the cluster has version ${replica.clusterVersion}, and joining needs ${JOIN_VERSION}; start and upgrade all its members, or use keelson member add`,
        );
  const { id } = former;
  if (isConnected(id)) return refuse(`member ${hex(id)} has these peer URLs, and is running`);
  if (isUnused(former, replica.voters()))
    return { type: "commit", command: { type: "member-publish", id, name, clientUrls: [] }, admits: id };
  if (id !== request.replaces) return refuse(`member ${hex(id)} has these peer URLs`);
  return { type: "commit", command: { type: "member-remove", id, by: "cluster" } };
}

/** Whether no directory can have had this id, so that it may be handed out. */
export function isUnused({ id, name, clientUrls }: ClusterMember, voters: readonly MemberId[]): boolean {
  return name === "" && clientUrls.length === 0 && !voters.includes(id);
}

function refuse(reason: string): JoinStep {
  return { type: "refused", reason };
}

function hex(id: MemberId): string {
  return id.toString(16);
}
