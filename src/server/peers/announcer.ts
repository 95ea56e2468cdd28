// The announcements of a member with --initial-cluster-state=auto. db/join/newcomer.ts explains why a peer that has lost its disk needs them.
import { ANNOUNCE_INTERVAL_MS, JOIN_VERSION } from "../../db/join/index.ts";
import type { PeerListener } from "../../db/member/index.ts";
import { announce, type PeerAccess } from "../bootstrap/index.ts";

interface AnnouncerOptions {
  readonly memberId: bigint;
  readonly access: PeerAccess;
  readonly isConnected: (id: bigint) => boolean;
}

/** Announces the member to each peer that it has no connection to. Returns a function that stops it. */
export function startAnnouncing(
  replica: PeerListener["replica"],
  { memberId, access, isConnected }: AnnouncerOptions,
): () => void {
  const inFlight = new Set<bigint>();
  // The transport logs why a peer can't be reached.
  const quiet = { sockets: access.sockets, secret: access.secret };
  const timer = setInterval(() => {
    const members = replica.clusterVersion >= JOIN_VERSION ? replica.members() : [];
    const self = members.find(({ id }) => id === memberId);
    if (self === undefined) return;
    for (const peer of members) {
      if (peer === self || isConnected(peer.id) || inFlight.has(peer.id)) continue;
      inFlight.add(peer.id);
      void announce(peer, self, quiet).then(() => inFlight.delete(peer.id));
    }
  }, ANNOUNCE_INTERVAL_MS).unref();
  return () => clearInterval(timer);
}
