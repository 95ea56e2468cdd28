// The peer transport. It has its own index so that a simulation can load it without the storage engine.
export { ClusterSecret, randomNonce } from "./cluster-secret.ts";
export { bodyOf, PeerFrameReader } from "./frames.ts";
export { type LaneName, PING, PONG, PREAMBLE, readHello } from "./hello.ts";
export { KnownMembers, membersWithAddresses } from "./known-members.ts";
export { decodeMessage } from "./message-codec.ts";
export { NODE_RUNTIME, type Runtime } from "./runtime.ts";
export { type Address, ListenError, type PeerSockets, peerAddressOf } from "./sockets.ts";
export type { PeerStatistics } from "./statistics.ts";
export { TcpTransport } from "./tcp-transport.ts";
