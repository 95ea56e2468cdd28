// The settings of a replica, and the storage that it starts from.

import type { MemberAttributes, MemberId } from "../../base/index.ts";
import {
  type Logger,
  type Membership,
  membershipOf,
  type NodeId,
  type RaftConfig,
  type RaftNode,
  type RaftOptions,
  raftConfig,
} from "../../raft/index.ts";
import { EVENTS_MAX, STEP_UNITS } from "../mvcc/index.ts";
import type { Recovered, Wal } from "../wal/index.ts";
import type { Engines } from "./engines.ts";
import type { ClockState } from "./leases/cluster-clock.ts";
import type { KnownExpiry } from "./leases/lease-clock.ts";
import type { ReplicaObserver } from "./observer.ts";

/** The limits beyond which a member refuses writes that take space. */
export interface SpaceLimits {
  /** Size of the store in bytes at which puts are refused and the alarm is raised; 0: no limit. */
  readonly quotaBytes: number;
  /**
   * Memory for the store (Store.memoryBytes) and for deleting keys. Puts are refused when too little is left; 0: no
   * limit.
   */
  readonly memoryBytesMax: number;
}

/** The limits of a replica, and how often it does its maintenance. Times in ms of the monotonic clock. */
export interface ReplicaLimits extends SpaceLimits {
  /** Pending proposals, and their bytes; more are refused. */
  readonly pendingProposalsMax: number;
  readonly pendingBytesMax: number;
  /** Bytes of the entries in memory. A larger log is compacted even if followers need its entries. */
  readonly logBytesMax: number;
  /**
   * Bytes of rows that aren't durable in the engine yet. Beyond it, proposals wait. An eighth of it makes a commit due.
   */
  readonly unflushedBytesMax: number;
  /** The log is compacted after this many applied entries (etcd: snapshot-count) … */
  readonly snapshotCount: number;
  /** … and this many are kept for followers that lag a little. */
  readonly keepEntries: number;
  /** The store is committed to its engine after this many rows, or this time after the first of them. */
  readonly commitRows: number;
  readonly commitIntervalMs: number;
  /** How much of a long command is applied in one turn, in the units of mvcc's Pace. */
  readonly stepUnits: number;
  /** Records that compaction removes, and events that unsynced watchers get, per turn: about 1 ms of work each. */
  readonly compactedRecords: number;
  readonly syncedEvents: number;
  /** Bytes of a chunk of a store that is sent to a follower, and chunks in flight to one follower. */
  readonly storeChunkBytes: number;
  readonly chunksInFlightMax: number;
  /** Revocations of expired leases in flight, and key leases that one entry ends. */
  readonly leaseBatchSize: number;
  /** How long the lease of a put with a TTL outlives its key. */
  readonly orphanLeaseMs: number;
  /** How often the remaining time of long leases is written to the log. Only leases longer than this need it. */
  readonly leaseCheckpointMs: number;
  readonly learnersMax: number;
  /** Refuse changes of the membership that leave too few started members for a quorum. */
  readonly strictReconfigCheck: boolean;
  /** The host compacts the history when space is short, so a full memory raises the alarm only if that doesn't help. */
  readonly compactsUnderPressure: boolean;
  /** Bytes of events that a watch stream queues for its client. */
  readonly watchStreamBytesMax: number;
  /** Watchers read a revision with more events from the history. The simulator lowers it to get such revisions. */
  readonly announcedEventsMax: number;
}

const DEFAULT_LIMITS: ReplicaLimits = {
  pendingProposalsMax: 16_384,
  pendingBytesMax: 128 * 1024 * 1024,
  quotaBytes: 2 * 1024 * 1024 * 1024,
  memoryBytesMax: 0,
  logBytesMax: 128 * 1024 * 1024,
  unflushedBytesMax: 128 * 1024 * 1024,
  snapshotCount: 10_000,
  keepEntries: 5000,
  commitRows: 5000,
  // Each commit syncs the engine's file, which competes with the log for the disk. The log keeps what the engine may
  // lose.
  commitIntervalMs: 1000,
  stepUnits: STEP_UNITS,
  compactedRecords: 1000,
  syncedEvents: 500,
  storeChunkBytes: 65_536,
  chunksInFlightMax: 16,
  leaseBatchSize: 500,
  orphanLeaseMs: 60_000,
  leaseCheckpointMs: 300_000,
  learnersMax: 1,
  strictReconfigCheck: true,
  compactsUnderPressure: false,
  watchStreamBytesMax: 4 * 1024 * 1024,
  announcedEventsMax: EVENTS_MAX,
};

/** The limits of a replica, with the defaults filled in. */
export function limitsOf({ limits }: Pick<ReplicaOptions, "limits">): ReplicaLimits {
  return { ...DEFAULT_LIMITS, ...limits };
}

export interface ReplicaOptions {
  /** `raft.id` is nodeIdOf(member id); `seed` seeds the election timeouts. */
  readonly raft: RaftOptions & { readonly seed: number | string };
  /** 32 random bits, drawn at each start: distinguishes this run of the member from earlier ones. */
  readonly incarnation: number;
  readonly limits?: Partial<ReplicaLimits>;
  /** After a restart, the member may lead at once if its log names no other member. See recovery/leader-contact.ts. */
  readonly isAlone?: boolean | undefined;
  /** The last `clockState` before a restart, for the new monotonic clock. Without it, TTLs pause during the downtime. */
  readonly clock?: ClockState | undefined;
  /**
   * A time by which the holder of an ordinary lease from before this start certainly considers it expired, by the new
   * monotonic clock. Only a member that has answered every renewal itself can know one.
   */
  readonly knownExpiry?: KnownExpiry | undefined;
  readonly observer?: ReplicaObserver | undefined;
  /** Receives the log lines of the Raft node. */
  readonly logger?: Logger;
  /** Creates the Raft node, for callers that observe it. Default: new RaftNode. */
  readonly createNode?: (...args: ConstructorParameters<typeof RaftNode>) => RaftNode;
}

/** The log and the engines that a replica starts from. */
export interface ReplicaStorage {
  readonly wal: Wal;
  readonly recovered: Recovered;
  /** The first members of the cluster, the same on each of them. Empty on a member that joins later. */
  readonly firstMembers: readonly MemberAttributes[];
  readonly engines: Engines;
  /**
   * A store with more `memoryBytes` isn't opened, because it would crash the process: StoreTooLargeError. Default: no
   * limit.
   */
  readonly capacityBytes?: number;
}

/** The complete Raft configuration. A SnapshotRef must fit into one chunk. */
export function raftConfigOf({ raft }: ReplicaOptions): RaftConfig {
  const { seed: _, ...options } = raft;
  return raftConfig({ ...options, snapshotChunkBytesMax: 65_536 });
}

/** A member's id as Raft uses it: in lower-case hexadecimal, as etcd prints it. */
export function nodeIdOf(member: MemberId): NodeId {
  return member.toString(16);
}

/** The member id of a Raft node. */
export function memberIdOf(node: NodeId): MemberId {
  return BigInt(`0x${node}`);
}

/** Raft's membership before the first entry of the log. */
export function firstMembership(firstMembers: readonly MemberAttributes[]): Membership {
  return membershipOf(firstMembers.map(({ id }) => nodeIdOf(id)));
}
