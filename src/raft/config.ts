// The settings of a Raft node. Every limit has a default and a range.
import type { Entry, HardState, NodeId, Snapshot } from "./entry.ts";
import type { Membership } from "./membership.ts";

/** How a leader spreads new entries. */
export type ReplicationMode =
  /** Sends entries to every member immediately, which minimizes follower lag. */
  | "eager"
  /**
   * Sends entries only to a bare majority, which minimizes the number of messages. The followers take turns, and each
   * catches up when it is next chosen or receives a heartbeat. This is equally safe, but followers lag further behind.
   */
  | "thrifty";

/** The kind of transport. Safety doesn't depend on it: messages may always be lost, duplicated and reordered. */
export type TransportKind =
  /** Messages are often lost. Entries without an answer are sent again after `resendTicks`. */
  | "datagram"
  /**
   * Messages are seldom lost, but may queue for long. Entries are sent again only when a follower reports a gap
   * (stream-transport.ts). A new leader needs one more round trip for its first commit, and snapshot chunks are still
   * sent again after `resendTicks`. A leader whose entries are lost repeatedly transfers its leadership.
   */
  | "stream";

/** The settings of one node. Times in ticks of `tickMs`. */
export interface RaftConfig {
  readonly id: NodeId;
  /**
   * The length of a tick in ms. Leases are measured with the clock (`now`) rather than in ticks, because a suspended
   * process misses ticks. Default: 100.
   */
  readonly tickMs: number;
  /**
   * A follower that hears from no leader campaigns after a random timeout between electionTimeoutTicks and 2 *
   * electionTimeoutTicks - 1 (§5.2). A shorter timeout gives a faster failover, but it should last at least ten round
   * trips, and longer than the usual pauses of the process or its disk. Default: 10.
   */
  readonly electionTimeoutTicks: number;
  /**
   * A follower that was sent nothing for this long receives a heartbeat. Less than half of electionTimeoutTicks.
   * Default: 1.
   */
  readonly heartbeatTicks: number;
  /**
   * How long a node rejects vote requests after hearing from a leader (§6), which also bounds the leader's lease.
   * Default: electionTimeoutTicks - heartbeatTicks. A lower value lets a caller with its own failure detector call
   * campaign() earlier, but an idle leader's lease then needs renewing more often.
   */
  readonly leaseTicks?: number;
  /**
   * For this long after its start, a node that has neither followed a leader nor led needs the pre-vote of every voter
   * (unanimous-start.ts). Measured by the clock. This keeps a node whose disk was restored to an older state from
   * helping to elect an outdated leader, but a voter that stays down delays the first election until the period ends.
   * Default: 0, a majority always suffices.
   */
  readonly unanimousStartTicks?: number;
  /**
   * An unanswered message is considered lost after this long. If that is less than a round trip plus a disk sync,
   * messages are sent twice. Default: 5.
   */
  readonly resendTicks: number;
  /** Default: "eager". */
  readonly replication: ReplicationMode;
  /** Default: "datagram". "stream" requires eager replication. A cluster can mix both kinds. */
  readonly transport?: TransportKind;
  /**
   * Serve linearizable reads by leader lease, without a message. Correct only if clocks drift apart less than
   * `clockDriftMax`. When a quorum has responded to a message, the lease lasts for `leaseTicks` * (1 - `clockDriftMax`)
   * from the time at which that message was sent. A leadership transfer disables it for the rest of the term. Default:
   * false.
   */
  readonly leaseReads: boolean;
  /**
   * The bound on how much faster one clock may run than another, as a fraction (0.1 is 10 %). Shortens the lease.
   * Default: 0.1.
   */
  readonly clockDriftMax: number;
  readonly entriesPerMessageMax: number;
  /** The size of the entries in one message. A larger entry is sent in a message of its own. Default: 1 MiB. */
  readonly messageBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** A larger command is rejected. Default: 1.5 MiB. */
  readonly commandBytesMax: number;
  /** A leader with more uncommitted bytes refuses proposals. */
  readonly uncommittedBytesMax: number;
  readonly pendingReadsMax: number;
  /**
   * Limits the committed entries per Ready, so that a backlog after a restart doesn't block the caller's other work.
   */
  readonly committedEntriesPerReadyMax: number;
  /** The snapshot data that is sent per round trip. Default: 64 KiB. */
  readonly snapshotChunkBytesMax: number;
  /**
   * Compaction keeps up to this many bytes of entries for a lagging follower. One that needs more gets a snapshot.
   * Default: 64 MiB.
   */
  readonly catchUpBytesMax: number;
  /** A follower refuses larger snapshots. */
  readonly snapshotBytesMax: number;
}

/** A node's initial state: only the membership at the first start, and the persisted state after a restart. */
export interface InitialState {
  /** The membership at log index 0, the same on all first members. Ignored if there is a snapshot. */
  readonly membership: Membership;
  readonly hardState?: HardState;
  readonly snapshot?: Snapshot;
  /** The durable entries in order; those that the snapshot covers are skipped. */
  readonly entries?: readonly Entry[];
  /** The state machine has already applied everything up to here. Default: the snapshot's index. */
  readonly lastApplied?: number;
}

const defaults = {
  tickMs: 100,
  electionTimeoutTicks: 10,
  heartbeatTicks: 1,
  resendTicks: 5,
  replication: "eager",
  leaseReads: false,
  clockDriftMax: 0.1,
  entriesPerMessageMax: 1024,
  messageBytesMax: 1024 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 16 * 1024 * 1024,
  commandBytesMax: 1_572_864,
  uncommittedBytesMax: 64 * 1024 * 1024,
  pendingReadsMax: 65_536,
  committedEntriesPerReadyMax: 4096,
  snapshotChunkBytesMax: 64 * 1024,
  catchUpBytesMax: 64 * 1024 * 1024,
  snapshotBytesMax: 8 * 1024 * 1024 * 1024,
} as const satisfies Omit<RaftConfig, "id">;

/** The id, and the settings that differ from the defaults. */
export type RaftOptions = Pick<RaftConfig, "id"> & Partial<RaftConfig>;

/** Receives a node's log lines, as `console` does. It must not call the node. */
export interface Logger {
  info(line: string): void;
  warn(line: string): void;
}

/** The options of a node's constructor. */
export type NodeOptions = RaftOptions & {
  /**
   * Seeds the election timeouts. A number is mixed with the id, so all nodes may share it. A string is used unchanged.
   * Use a new random seed at each startup, and a fixed seed in tests.
   */
  readonly seed: number | string;
  /** Receives a line for each election and each member fault. `console` is suitable. */
  readonly logger?: Logger;
};

/** Fills in the defaults. Throws RangeError with the setting, its value and the allowed range. */
export function raftConfig(options: RaftOptions): RaftConfig {
  const config: RaftConfig = { ...defaults, ...options };
  if (config.id === "") throw new RangeError("id must not be empty");
  if (!["eager", "thrifty"].includes(config.replication)) {
    throw new RangeError(`replication is ${config.replication}; expected eager or thrifty`);
  }
  requireTransport(config);
  requireRange("tickMs", config.tickMs, { from: 0.001, to: 1_000_000 });
  requireRange("clockDriftMax", config.clockDriftMax, { from: 0, to: 0.9 });
  requireWhole("electionTimeoutTicks", config.electionTimeoutTicks, { from: 2, to: 1_000_000 });
  const heartbeatMax = Math.max(1, Math.ceil(config.electionTimeoutTicks / 2) - 1);
  requireWhole("heartbeatTicks", config.heartbeatTicks, { from: 1, to: heartbeatMax });
  if (config.leaseTicks !== undefined) {
    requireWhole("leaseTicks", config.leaseTicks, { from: 1, to: config.electionTimeoutTicks });
  }
  requireWhole("unanimousStartTicks", config.unanimousStartTicks ?? 0, { from: 0, to: Number.MAX_SAFE_INTEGER });
  for (const name of countsFromOne) requireWhole(name, config[name], { from: 1, to: Number.MAX_SAFE_INTEGER });
  return config;
}

/** The settings that count messages, bytes or ticks; they must be at least 1. */
const countsFromOne = [
  "resendTicks",
  "entriesPerMessageMax",
  "messageBytesMax",
  "inflightMessagesMax",
  "inflightBytesMax",
  "commandBytesMax",
  "uncommittedBytesMax",
  "pendingReadsMax",
  "committedEntriesPerReadyMax",
  "snapshotChunkBytesMax",
  "catchUpBytesMax",
  "snapshotBytesMax",
] as const;

function requireTransport({ transport = "datagram", replication }: RaftConfig): void {
  if (!["datagram", "stream"].includes(transport)) {
    throw new RangeError(`transport is ${transport}; expected datagram or stream`);
  }
  // Thrifty replication switches to another follower when entries time out, but on a stream they never time out.
  if (transport === "stream" && replication === "thrifty") {
    throw new RangeError("transport is stream; thrifty replication requires datagram");
  }
}

function requireWhole(name: string, value: number, { from, to }: { from: number; to: number }): void {
  const inside = Number.isInteger(value) && value >= from && value <= to;
  if (!inside) throw new RangeError(`${name} is ${value}; expected a whole number from ${from} to ${to}`);
}

function requireRange(name: string, value: number, { from, to }: { from: number; to: number }): void {
  if (!(value >= from && value <= to)) throw new RangeError(`${name} is ${value}; expected ${from} to ${to}`);
}
