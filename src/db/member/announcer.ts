// The announcements of a member with --initial-cluster-state=auto. db/join/newcomer.ts explains why a peer that has
// lost its disk needs them.
//
// The applied members aren't enough as addressees. A seed is in no list between the removal of its former id and the
// addition of its new one. And a member that has just joined or restarted may have data in its log, but no member in
// its store.
import type { Clock, MemberAttributes, MemberId, Timer } from "../../base/index.ts";
import { ANNOUNCE_INTERVAL_MS, type Announcement, JOIN_VERSION, type Peer, sharesUrl } from "../join/index.ts";
import type { PeerListener } from "./ports.ts";

/**
 * One and a half intervals of pings. The connection to a machine that has vanished stays open for longer than a seed
 * listens.
 */
const SILENT_MS = 1500;

interface AnnouncerOptions {
  readonly memberId: MemberId;
  readonly name: string;
  /** --initial-cluster. */
  readonly seeds: readonly Peer[];
  /** The members that the transport calls, and this one. */
  readonly members: () => readonly (Pick<MemberAttributes, "id" | "peerUrls"> & { readonly name?: string })[];
  readonly clock: Pick<Clock, "every">;
  /** The time since a member last sent anything; undefined: it has no connection. */
  readonly silentForMs: (id: MemberId) => number | undefined;
  /** Resolves at the answer or its timeout, and never rejects. */
  readonly announce: (peer: Pick<Peer, "peerUrls">, announcement: Announcement) => Promise<void>;
}

/** Announces the member to each member and seed that is silent, until the result is cancelled. */
export function startAnnouncing(
  replica: Pick<PeerListener["replica"], "members" | "clusterVersion">,
  { memberId, name, seeds, members, clock, silentForMs, announce }: AnnouncerOptions,
): Timer {
  const inFlight = new Set<string>();
  return clock.every(ANNOUNCE_INTERVAL_MS, () => {
    // Until the store lists this member, it doesn't have the cluster's version either.
    if (replica.clusterVersion < JOIN_VERSION && replica.members().some(({ id }) => id === memberId)) return;
    const known = members();
    const own = known.findLast(({ id }) => id === memberId);
    if (own === undefined) return;
    const reached = known.filter(({ id }) => id === memberId || (silentForMs(id) ?? SILENT_MS) < SILENT_MS);
    for (const peer of [...known, ...seeds.filter((seed) => seed.name !== name)]) {
      const urls = peer.peerUrls.join();
      if (inFlight.has(urls) || reached.some((member) => sharesUrl(member, peer))) continue;
      inFlight.add(urls);
      // A member has no name before its first start.
      const to = peer.name || seeds.find((seed) => sharesUrl(seed, peer))?.name;
      void announce(peer, { name, peerUrls: own.peerUrls, to }).then(() => inFlight.delete(urls));
    }
  });
}
