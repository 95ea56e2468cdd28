// The client side of the HTTP requests on the peer port. peers.ts serves them.
export { ANNOUNCE_PATH, announce, JOIN_PATH, requestJoin } from "./join-requests.ts";
export { areSameAddresses, type Resolve } from "./peer-address.ts";
export { ask, type PeerAccess } from "./peer-request.ts";
export { askProcesses } from "./process-request.ts";
export { type AskPeers, askBy, askMemberBy, MEMBERS_PATH, type RemoteMember, reportIn } from "./remote-cluster.ts";
