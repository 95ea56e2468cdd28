// One member of a cluster as a state machine: a Raft node, its log on the disk and its store. See docs/replica.md.
export type { Alarm, AlarmType, ClusterMember, MemberAttributes, MemberId } from "../base/index.ts";
export type { LeaseTime } from "../mvcc/index.ts";
export { NEWEST_VERSION } from "./cluster-version.ts";
export { decodeProposal, encodeProposal, type ProposalId, proposalIdOf } from "./command-codec.ts";
export { Driver, type DriverPorts } from "./driver.ts";
export type { Effects } from "./effects.ts";
export type { Engines } from "./engines.ts";
export type {
  ClusterCommand,
  ClusterRefusal,
  ClusterResult,
  MemberCommand,
  MemberCommandResult,
  MembershipCommand,
} from "./member-command.ts";
export { openingPast } from "./open-past.ts";
export { openingStore, StoreTooLargeError } from "./open-store.ts";
export { memberIdOf, nodeIdOf, type ReplicaLimits, type ReplicaOptions, type ReplicaPast } from "./options.ts";
export type {
  LeaseOutcome,
  Outcome,
  ProposalRefusal,
  ProposeResult,
  ReadOutcome,
  RequestId,
} from "./outcome.ts";
export {
  type LeaseAnswer,
  type LeaseRequest,
  type LeasesAnswered,
  type LeasesAsked,
  type PeerMessage,
  type ProposalsForwarded,
  type ProposalsRefused,
  REFUSALS_BY_LEADER,
  type RefusedBy,
  type StoreChunk,
  type StoreChunkResponse,
} from "./peer-message.ts";
export { Replica } from "./replica.ts";
export { beginRestoredLog, RESTORED } from "./restored-log.ts";
export { STORE_SHARE } from "./space.ts";
export type { StateHash } from "./state-hashes.ts";
export { FIRST_ENGINE } from "./ticket.ts";
export { committed, isOnlyVoter, leftAlone } from "./whole-log.ts";
