// The read-only view of a replica. Events go through the member's loop, which then performs their effects.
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
type ClusterState = "isLearner" | "voters" | "members" | "wasRemoved" | "alarms" | "clusterVersion" | "stateHashes";
type Load =
  | "space"
  | "logNeeds"
  | "unstoredBytes"
  | "appendedBytes"
  | "pendingProposals"
  | "isInstallingSnapshot"
  | "lacksSpaceForSnapshot";

/** The members of a replica that aren't events. */
export interface ReplicaView extends Pick<Replica, RaftState | ClusterState | Load | "leaseExpiries"> {
  readonly watchable: WatchableReader;
}
