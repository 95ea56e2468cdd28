// The simulation engine, which runs the production client and server code in virtual time. `keelson/testing` and the
// simulated systems `full` and `join` are built on it. Start reading at run-seed.ts.
//
// It does not simulate corruption of a frame's length field, the reset caused by closing a socket with unread data, or
// full socket buffers, so the transport's queues never reach their limits. A crash never interrupts the creation of a
// directory or a move between file systems.

export { failOnAssertion } from "./assertions.ts";
export { restoreBackup, saveBackup } from "./disk/backups.ts";
export type { DiskCondition, DiskTiming, FileChange } from "./disk/mount.ts";
export { flipBit } from "./disk/mount.ts";
export { VirtualFiles } from "./disk/virtual-files.ts";
export { FAULT_KINDS, type RunFault, type RunFaultKind, randomDuration } from "./faults.ts";
export { Patches } from "./globals/patches.ts";
export { withoutStacks } from "./globals/stacks.ts";
export { catchUncaught } from "./globals/uncaught.ts";
export { currentIncarnation, type Incarnation, outsideSimulation } from "./incarnation.ts";
export type { VirtualCluster } from "./members/cluster.ts";
export {
  DATA_LAYOUT,
  type InitialCluster,
  PEER_SECRET,
  SERVE_DEFAULTS,
  type VirtualConfig,
  virtualConfig,
} from "./members/config.ts";
export type { VirtualMember } from "./members/member.ts";
export { type ServerExit, type ServerProbe, type StartedMember, VirtualServer } from "./members/server.ts";
export { VirtualNetwork } from "./network.ts";
export { CONNECTION_FAULTS, ConnectionFaults } from "./peers/connection-faults.ts";
export { httpHeadline } from "./peers/peer-labels.ts";
export { aliasUrls, PeerNetwork, peerUrlOf, runtimeOn } from "./peers/peer-network.ts";
export { TransportJudge } from "./peers/transport-judge.ts";
export { VirtualProcess } from "./process.ts";
export { type CallConnection, ConnectionError, RemoteCalls } from "./remote-calls.ts";
export { runExclusively, runSeed, runUntilDone, type SeedOptions, type SeedResult } from "./run-seed.ts";
export type { SeedRun } from "./seed-run.ts";
export { errorText, isSameFailure, shrinkFaults } from "./shrink.ts";
export { VirtualSocket } from "./socket.ts";
export { type Side, VirtualTcp } from "./tcp.ts";
export { RunTimeline } from "./timeline.ts";
