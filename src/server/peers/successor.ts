// Asks a member's voters whether its cluster has a successor: an established cluster that was restored or forced from
// it. db/join/split.ts has the rule.
import type { ClusterMember, Timer } from "../../base/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import {
  type ClusterEpoch,
  decideConflict,
  isPeerWithLeader,
  isSuccessor,
  peerClusterId,
} from "../../db/join/index.ts";
import { type LocalMember, membersOf } from "./local-member.ts";
import type { PeerAccess } from "./peer-request.ts";
import { queryProcesses } from "./process-request.ts";
import { createPeerQuery } from "./remote-cluster.ts";

/** The timeout is short, because it can delay a restart while a voter is unreachable, and no peer has a leader. */
const TIMEOUT_MS = 1000;
export const SUCCESSOR_POLL_MS = 1000;

type Access = PeerAccess & { readonly runtime: Runtime };

interface Inquiry {
  readonly self: ClusterEpoch & { readonly memberId: bigint; readonly historyId: bigint | undefined };
  readonly members: readonly Pick<ClusterMember, "id" | "peerUrls">[];
  readonly voters: readonly bigint[];
  /** See `decideConflict`. */
  readonly leaderlessMs: number;
}

/** Returns the successor that the member must wait for, or undefined if it may run. */
export async function findSuccessor(
  { self, members, voters, leaderlessMs }: Inquiry,
  { sockets, secret, runtime }: Access,
): Promise<{ readonly url: string; readonly hasLeader: boolean } | undefined> {
  // Leave out the logging callback, because the transport reports unreachable peers.
  const access = { sockets, secret, runtime, timeoutMs: TIMEOUT_MS };
  const others = members.filter(({ id }) => id !== self.memberId);
  const peerHasLeader = Promise.withResolvers<readonly never[]>();
  const ask = async (url: string) => {
    const responses = await queryProcesses([url], access);
    if (responses.some((response) => isPeerWithLeader(self, response))) peerHasLeader.resolve([]);
    return responses.map((response) => ({ ...response, url }));
  };
  const voterUrls = others.filter(({ id }) => voters.includes(id)).flatMap(({ peerUrls }) => peerUrls);
  const processes = (await Promise.race([peerHasLeader.promise, Promise.all(voterUrls.map(ask))])).flat();
  const successors = processes.filter((response) => isSuccessor(self, response));
  const [successor] = successors;
  if (successor === undefined) return undefined;
  // A learner may have a leader too, and release 0.8.0 reports its leader only on this path.
  const reports = await createPeerQuery(access)(others.flatMap(({ peerUrls }) => peerUrls));
  const peers = reports.map((report) => ({ ...report, peerClusterId: peerClusterId(report) }));
  if (decideConflict({ self, responses: [...processes, ...peers], leaderlessMs }) === undefined) return undefined;
  return { url: successor.url, hasLeader: successors.some(({ hasLeader }) => hasLeader) };
}

/**
 * Keeps asking until a running member has seen its first leader, and sends it back to its startup if there is a
 * successor. When all machines get their power back together, the old members may be the first to start, and
 * would then elect a leader before the successor does. So a successor without a leader counts too, unless the startup
 * has already waited for it in vain.
 */
export function watchForSuccessor(local: LocalMember, access: Access): Timer {
  let isAsking = false;
  const timer = access.runtime.clock.every(SUCCESSOR_POLL_MS, () => {
    const replica = local.listener?.replica;
    if (replica === undefined || replica.leader !== undefined) return timer.cancel();
    if (isAsking) return;
    isAsking = true;
    const self = { ...local.identity, historyId: replica.historyId };
    const leaderlessMs = local.hasWaitedForSuccessor ? Infinity : 0;
    const inquiry = { self, members: membersOf(local), voters: replica.voters(), leaderlessMs };
    void findSuccessor(inquiry, access).then((successor) => {
      isAsking = false;
      if (successor !== undefined && replica.leader === undefined) local.listener?.superseded();
    });
  });
  return timer;
}
