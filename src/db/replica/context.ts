// The state and settings that all parts of a replica share.

import type { MemberId } from "../../base/index.ts";
import type { NodeId, RaftConfig, RaftNode } from "../../raft/index.ts";
import type { AuthState } from "../auth/index.ts";
import type { WatchableStore } from "../mvcc/index.ts";
import type { ClusterState } from "./cluster/cluster-state.ts";
import type { ReplicaOutbox } from "./effects.ts";
import type { ClusterClock } from "./leases/cluster-clock.ts";
import type { VoterClocks } from "./leases/voter-clocks.ts";
import type { ReplicaObserver } from "./observer.ts";
import type { ReplicaLimits } from "./options.ts";

/** The ids of this replica. */
export interface Self {
  readonly node: NodeId;
  readonly member: MemberId;
  /** A random number that is chosen at each startup, to distinguish this process from the member's earlier ones. */
  readonly incarnation: number;
}

export interface ReplicaContext {
  readonly self: Self;
  readonly node: RaftNode;
  readonly watchable: WatchableStore;
  readonly clock: ClusterClock;
  readonly clocks: VoterClocks;
  readonly outbox: ReplicaOutbox;
  readonly observer: ReplicaObserver;
  readonly config: RaftConfig;
  readonly limits: ReplicaLimits;
  /** Requests to the leader are retried after this time without a response. */
  readonly retryMs: number;
  /** The newest cluster version that each peer supported when it last connected. */
  readonly peerVersions: ReadonlyMap<NodeId, number>;
  /** Returns the current cluster state. Do not keep the result: installing a snapshot replaces the object. */
  cluster(): ClusterState;
  /** Returns the current users and roles. Installing a snapshot replaces this object, too. */
  auth(): AuthState;
}
