// A process at some peer URLs. It may have no id yet.
import type { MemberAttributes } from "../../base/index.ts";

/** The name is empty if it isn't known. */
export type Peer = Pick<MemberAttributes, "name" | "peerUrls">;

/** By their text. A name could resolve to an address that another member has since been given. */
export function sharesUrl(one: Pick<Peer, "peerUrls">, other: Pick<Peer, "peerUrls">): boolean {
  return one.peerUrls.some((url) => other.peerUrls.includes(url));
}
