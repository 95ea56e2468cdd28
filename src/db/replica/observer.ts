// The events of a replica, for metrics. The replica has no clock, so an observer times them itself.
import type { NodeId } from "../../raft/index.ts";
import type { LeaseId } from "../mvcc/index.ts";
import type { MemberCommand, MemberCommandResult } from "./commands/member-command.ts";

/** The transfer of a store between the leader and a follower. `peer` is the remote member. */
export interface SnapshotTransfer {
  readonly direction: "send" | "receive";
  readonly peer: NodeId;
}

/** A limit on the log that a leader retains for its followers. */
export interface LogLimit {
  /**
   * "size": `logBytesMax`; "memory": the heap for the entries' objects; "disk": a share of the free disk space; "store":
   * the size of the store. The first two limit only the entries in memory, and so don't normally end a catch-up.
   */
  readonly kind: "size" | "memory" | "disk" | "store";
  readonly bytes: number;
}

/** A limit that only large stores or nearly full disks normally reach. */
export type RareLimit =
  | "commit size"
  | "compaction batch"
  | "deletion budget"
  | "store backlog"
  | "single-member log"
  | "log on disk"
  | "log read back"
  | "replay window";

/**
 * Receives a replica's events. The methods must not call the replica. `applying` and `applied` run for every write, so
 * they must be cheap.
 */
export interface ReplicaObserver {
  /** A command is about to be applied. A long command spans several event loop iterations. */
  applying?(): void;
  applied?(command: MemberCommand, result: MemberCommandResult): void;
  /** The latest compaction of the history has deleted its records. */
  compacted?(): void;
  /** A put has granted its key a lease. */
  leaseGrantedByPut?(ttlSeconds: number): void;
  /** This leader has renewed a lease. */
  leaseRenewed?(lease: LeaseId): void;
  /** This leader considers a lease expired, and has appended its revocation as the last entry of the log. */
  revocationProposed?(lease: LeaseId): void;
  /** This leader has revoked `count` expired leases. */
  leaseExpired?(count: number): void;
  /** A snapshot is about to be saved, so that the log can be compacted. */
  savingSnapshot?(): void;
  savedSnapshot?(): void;
  /** The disk had no space for the snapshot, so the log will be compacted later. */
  skippedSnapshot?(): void;
  /** The writes during a follower's catch-up exceeded `limit`, so the follower will need another snapshot. */
  catchUpOverrun?(follower: NodeId, limit: LogLimit): void;
  /** Entries that were retained in the WAL are unreadable, so the followers that need them will get a snapshot. */
  logUnreadable?(damage: string): void;
  /** This follower has rejected the leader's store for lack of disk space. The store's full size is unknown. */
  snapshotDoesNotFit?(space: { readonly neededBytesMin: number; readonly freeBytes: number }): void;
  /** A limit has divided, delayed or triggered work. The simulator counts these events. */
  limitReached?(limit: RareLimit): void;
  /** At most one transfer per direction and peer is in progress. */
  transferBegan?(transfer: SnapshotTransfer): void;
  transferEnded?(transfer: SnapshotTransfer, outcome: "success" | "failure"): void;
}
