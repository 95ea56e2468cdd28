// The client side of the HTTP requests on the peer port. peers.ts serves them.
export { ANNOUNCE_PATH, announce, JOIN_PATH, requestJoin } from "./join-requests.ts";
export { withRelocatedUrls } from "./local-member.ts";
export { areSameAddresses, type Resolve } from "./peer-address.ts";
export { type PeerAccess, requestPeer } from "./peer-request.ts";
export { queryProcesses } from "./process-request.ts";
export {
  type AskPeers,
  createMemberQuery,
  createPeerQuery,
  MEMBERS_PATH,
  type RemoteMember,
  toPeerReport,
} from "./remote-cluster.ts";
export { SUPERSEDED } from "./split-advice.ts";
export { findSuccessor, SUCCESSOR_POLL_MS } from "./successor.ts";
