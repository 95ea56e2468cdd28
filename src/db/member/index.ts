// A database member: a replica with its event loop, pending requests and background tasks. The host (the server, the
// simulator or a test) supplies the clock, the storage and the network. Start reading at start-member.ts.
export { startAnnouncing } from "./announcer.ts";
export type { AutoCompaction, MemberConfig } from "./config.ts";
export { compactsUnderPressure } from "./config.ts";
export { backupTimeOf, CLOCK_NOTE, notedClock, restoredClockNote } from "./duties/clock-note.ts";
export { type FoundPlace, findCluster } from "./find-cluster.ts";
export { deriveClusterId, deriveMemberId, idText } from "./ids.ts";
export type {
  BootFile,
  EventLog,
  LogDisk,
  LogDiskEvents,
  LogEvent,
  MemberObserver,
  MemberPeers,
  MemberStorage,
  NoteFiles,
  PeerListener,
  TransferOutcome,
} from "./ports.ts";
export { offlineReplica, replayLog, startReadOnlyMember } from "./read-only-member.ts";
export { REPAIR_KINDS, type RepairKind } from "./repair-kind.ts";
export { ReplicatedMember } from "./replicated-member.ts";
export { sleep } from "./sleep.ts";
export { type MemberHost, type RunningMember, startMember } from "./start-member.ts";
export type { ExitReason } from "./termination.ts";
