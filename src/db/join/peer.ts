// Identifies peers by their URLs, because a process that hasn't joined a cluster has no member id yet.
import type { MemberAttributes } from "../../base/index.ts";

/** A process that is reachable at some peer URLs. Its name is empty if it isn't known. */
export type Peer = Pick<MemberAttributes, "name" | "peerUrls">;

/**
 * Whether two peers have a URL in common. URLs are compared as text, without DNS, because a host name could resolve to
 * an address that has since been assigned to another member.
 */
export function sharesUrl(one: Pick<Peer, "peerUrls">, other: Pick<Peer, "peerUrls">): boolean {
  return one.peerUrls.some((url) => other.peerUrls.includes(url));
}
