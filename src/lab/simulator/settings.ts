// The settings of a run: sizes, limits, speeds and fault rates. They are plain JSON, so that a scenario file can hold
// them.

import type { PeerMessage, ReplicaLimits } from "../../db/replica/index.ts";
import type { Message, RaftOptions } from "../../raft/index.ts";
import type { TimedStep } from "./faults/decisions.ts";

/** Message types that can be held back entirely while the cluster still elects a leader and commits. */
export const heldTypes = [
  "TimeoutNow",
  "InstallSnapshot",
  "InstallSnapshotResponse",
  "ReadIndexRequest",
  "ReadIndexResponse",
] as const satisfies readonly Message["type"][];
/** The same, plus the messages that only members exchange. */
export const heldTypesOfMembers = [
  ...heldTypes,
  "StoreChunk",
  "StoreChunkResponse",
  "ProposalsForwarded",
  "ProposalsRefused",
  "LeasesAsked",
  "LeasesAnswered",
] as const satisfies readonly PeerMessage["type"][];
export type HeldType = (typeof heldTypesOfMembers)[number];

/** The behaviour of the network, for replicas and clients. Shares are from 0 to 1, and times are virtual ms. */
export interface NetworkSettings {
  /** The delay of a message without a fault. */
  readonly delayMs: number;
  /**
   * The bandwidth of each link between replicas; absent: unlimited. Delays and faults apply once a message has been
   * sent at this rate.
   */
  readonly bytesPerMs?: number;
  readonly loss: number;
  readonly duplication: number;
  /** This share of the second copies comes up to `heldMaxMs` after the message was sent. */
  readonly lateCopies?: number;
  /**
   * This share of messages takes a random time around `jitterMs`, one in a hundred of them twenty times that: they
   * overtake.
   */
  readonly jitter: number;
  readonly jitterMs: number;
  /** This share is held for up to `heldMaxMs`, or until the next change of leader, and so arrives stale. */
  readonly holding: number;
  readonly heldMaxMs: number;
  /** All messages of this type are held for `heldMaxMs`, or until they are released. */
  readonly heldType?: HeldType;
}

/** The behaviour of a replica's process and disk. Times are virtual ms. */
export interface ProcessSettings {
  /** Inputs gather this long before their Ready is taken; 0: a Ready after every input. */
  readonly gatherMs: number;
  readonly syncMs: number;
  readonly applyMs: number;
  /** This share of syncs and applies takes a random time up to `slowMaxMs`. */
  readonly slowness: number;
  readonly slowMaxMs: number;
  /** The maximum number of Readys in progress. */
  readonly pipelineMax: number;
  /** Chance of a crash at each boundary between two steps of a Ready. */
  readonly crashAtBoundary: number;
  /** Chance that a sync fails, which stops the process. */
  readonly syncError: number;
  /** Un-synced writes are lost, kept and torn at random in a crash; otherwise all of them are lost. */
  readonly tornWrites: boolean;
  readonly downMaxMs: number;
  /** The state machine survives a crash; otherwise it is built again from the snapshot. */
  readonly stateSurvives: boolean;
  /** A snapshot is taken every `snapshotEvery` applied entries. The log keeps `keepEntries` entries before it. */
  readonly snapshotEvery: number;
  readonly keepEntries: number;
}

/** The settings of whole members, which the bare core lacks. Times are virtual ms. */
export interface DatabaseSettings {
  readonly limits: Partial<ReplicaLimits>;
  /** Overrides of the limits, by node. */
  readonly ownLimits?: Readonly<Record<string, Partial<ReplicaLimits>>>;
  /** The size of a log segment. */
  readonly segmentBytes: number;
  /** The duration of background work on the disk. */
  readonly backgroundMs: number;
  /** How long a commit of the storage engine takes to become durable. */
  readonly flushMs: number;
  /** Chance that a start reads a wrong bit. */
  readonly misreading: number;
  /** Clients that watch keys. */
  readonly watchers: number;
  /** The delay between the addition of a member and its first start. */
  readonly installMs: number;
  /** A member abandons a request after this time. Default: 6,000. */
  readonly requestTimeoutMs?: number;
  /** The version that members start with. */
  readonly version: number;
  /**
   * Members know each other's versions without having connected, so the first leader raises the cluster version at
   * once.
   */
  readonly knowsVersions?: boolean;
  /** The liveness phase also checks that a follower catches up with one snapshot while writes continue. */
  readonly checksCatchUp?: boolean;
}

/**
 * Mean time between two events of a kind over the whole cluster, virtual ms; absent: it does not happen in this seed.
 */
export interface Rates {
  readonly operation: number;
  readonly partition?: number;
  readonly cutOffLeader?: number;
  readonly swizzle?: number;
  readonly clog?: number;
  readonly crash?: number;
  readonly crashMany?: number;
  readonly pause?: number;
  readonly wipe?: number;
  readonly membership?: number;
  /** Episodes of `faults/coincidences.ts`. */
  readonly heldAnswers?: number;
  readonly stalledDisk?: number;
  readonly transfer?: number;
  readonly campaign?: number;
  /** Nodes are notified that their leader has died. The notice may be late, or wrong. */
  readonly deathNotice?: number;
  /** A client takes a lease, and does something with it. */
  readonly lease?: number;
  readonly compaction?: number;
  readonly watch?: number;
  readonly upgrade?: number;
  /** An operator turns authentication on and changes permissions, and a user tries them. */
  readonly users?: number;
  /** A command or a query of any kind: see calls/. */
  readonly call?: number;
  /** Authentication is on from the start, and users, roles and permissions change. */
  readonly authChange?: number;
  /** An operator raises an alarm, and disarms it soon. */
  readonly alarm?: number;
}

/** The clients' workload. */
export interface ClientSettings {
  readonly count: number;
  /**
   * Keys in use at a time. They are replaced after `operationsPerKey` operations each, so that unknown outcomes don't
   * pile up on one key.
   */
  readonly keys: number;
  readonly operationsPerKey: number;
  /** Share of operations that read. */
  readonly reads: number;
  /**
   * A client tries another replica after `attemptMs`. After `giveUpMs` it gives up, and the outcome is unknown. Virtual
   * ms.
   */
  readonly attemptMs: number;
  readonly giveUpMs: number;
  /**
   * Clients hold connections, and retry only at current members. A machine that is down refuses the connection, a crash
   * breaks it, and a member reports its own timeout. Absent: in all these cases a client waits for `giveUpMs`.
   */
  readonly connections?: boolean;
}

/**
 * A replica's clock: it shows `offsetMs` at the beginning of the run, and runs `speed` times as fast as virtual time.
 */
export interface ClockSettings {
  readonly offsetMs: number;
  readonly speed: number;
}

/** Everything that is decided before the run. */
export interface RunSettings {
  /** All replicas; those that are not voters at first may be added later. */
  readonly nodes: readonly string[];
  readonly voters: readonly string[];
  readonly raft: Omit<RaftOptions, "id">;
  /** By node; one that is not named has the true clock. */
  readonly clocks: Readonly<Record<string, ClockSettings>>;
  readonly network: NetworkSettings;
  readonly process: ProcessSettings;
  /** Absent: the bare core runs. */
  readonly database?: DatabaseSettings;
  readonly clients: ClientSettings;
  readonly rates: Rates;
  /**
   * The safety phase lasts until `safetyMs` have passed and `operationsMin` operations have got an answer, within a
   * limit.
   */
  readonly safetyMs: number;
  readonly operationsMin: number;
}

/** The shortest election timeout of these settings, virtual ms: the unit of most durations. */
export function electionMs({ raft }: Pick<RunSettings, "raft">): number {
  return (raft.tickMs ?? 1) * (raft.electionTimeoutTicks ?? 1);
}

/** The duration of a step without a fault, in virtual ms. */
export function usualMs({ process, database }: Pick<RunSettings, "process" | "database">, step: TimedStep): number {
  switch (step) {
    case "sync":
      return process.syncMs;
    case "apply":
      return process.applyMs;
    case "background":
      return database?.backgroundMs ?? 0;
    case "flush":
      return database?.flushMs ?? 0;
  }
}
