// Polls every peer that a restarting member knows of, once.
import { type Peer, type PeerAnswer, sharesUrl } from "../../db/join/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity } from "../identity/index.ts";
import { createMemberQuery, createPeerQuery, type PeerAccess, toPeerReport } from "../peers/index.ts";

interface Knowledge {
  readonly identity: MemberIdentity;
  /** The members that the local log and store record, if those can be read. */
  readonly members: RecordedMembership["members"];
  readonly access: PeerAccess;
}

/**
 * Requests a report from each recorded member and each member of --initial-cluster, in parallel. It takes up to 2 s.
 * `isSeed` is always false in the result, because no caller needs it.
 */
export function askKnownPeers(
  config: StartConfig,
  { identity, members, access }: Knowledge,
): Promise<readonly PeerAnswer[]> {
  const others = [...members, ...identity.foundMembers].filter(({ id }) => id !== identity.memberId);
  const known: readonly Peer[] = [...others, ...config.initialCluster.filter(({ name }) => name !== config.name)];
  // A peer may be in several of the lists, so deduplicate by URL.
  const peers = known.filter((peer, at) => known.findIndex((other) => sharesUrl(other, peer)) === at);
  const ask = createMemberQuery(createPeerQuery(access));
  return Promise.all(peers.map(async (peer) => ({ peer, isSeed: false, report: toPeerReport(await ask(peer)) })));
}
