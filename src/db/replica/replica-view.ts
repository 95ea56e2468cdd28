// The read-only view of a replica. Calls that change a replica must go through the member's loop
// (db/member/replica-loop.ts), which performs the resulting effects.
import type { WatchableReader } from "../mvcc/index.ts";
import type { Replica } from "./replica.ts";

type RaftState =
  | "role"
  | "term"
  | "leader"
  | "commitIndex"
  | "lastIndex"
  | "durableIndex"
  | "appliedIndex"
  | "entryAt"
  | "hasForked"
  | "raftStatus";
type ClusterState =
  | "isLearner"
  | "voters"
  | "members"
  | "wasRemoved"
  | "historyId"
  | "history"
  | "awaitsHistory"
  | "alarms"
  | "originOf"
  | "clusterVersion"
  | "awaitedMembers"
  | "stateHashes";
type Load =
  | "space"
  | "logNeeds"
  | "unstoredBytes"
  | "appendedBytes"
  | "pendingProposals"
  | "isInstallingSnapshot"
  | "lacksSpaceForSnapshot";

/** The properties and methods of Replica that only read its state. */
export interface ReplicaView extends Pick<Replica, RaftState | ClusterState | Load | "leaseExpiries"> {
  readonly watchable: WatchableReader;
}
