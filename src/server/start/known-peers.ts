// One round of questions to every peer that a member with an identity knows of, before it starts.
import { type Peer, type PeerAnswer, sharesUrl } from "../../db/join/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity } from "../identity/index.ts";
import { askBy, askMemberBy, type PeerAccess, reportIn } from "../peers/index.ts";

interface Knowledge {
  readonly identity: MemberIdentity;
  /** The members in its log and store, if those can be read. */
  readonly members: RecordedMembership["members"];
  readonly access: PeerAccess;
}

/** Asks the recorded members and the seeds. It takes up to 2 s. */
export function askKnownPeers(
  config: StartConfig,
  { identity, members, access }: Knowledge,
): Promise<readonly PeerAnswer[]> {
  const others = [...members, ...identity.foundMembers].filter(({ id }) => id !== identity.memberId);
  const known: readonly Peer[] = [...others, ...config.initialCluster.filter(({ name }) => name !== config.name)];
  const peers = known.filter((peer, at) => known.findIndex((other) => sharesUrl(other, peer)) === at);
  const ask = askMemberBy(askBy(access));
  return Promise.all(peers.map(async (peer) => ({ peer, isSeed: false, report: reportIn(await ask(peer)) })));
}
