// The ports between a member and its host. A member reaches disks, networks and its log only through them.
//
// src/server implements them with Node's timers, files and TCP; test/support/memory-host.ts does so in memory.
import type { MemberId } from "../../base/index.ts";
import type { JoinOutcome, JoinRequest, Relocation, Unfitness } from "../join/index.ts";
import type {
  Engines,
  PeerMessage,
  RecoveredStore,
  Replica,
  ReplicaObserver,
  ReplicaStorage,
  StateHash,
} from "../replica/index.ts";
import type { StorageError, Work } from "../wal/index.ts";
import type { RepairKind } from "./repair-kind.ts";

/** The member's log for operators, not Raft's. pino's Logger is one. */
export type EventLog = Readonly<Record<"info" | "warn" | "error" | "fatal", LogMethod>>;

/** The field `event` of the lines that a program acts on. The sentence beside it is for people. */
export type LogEvent = "removed" | "no-leader" | "transfer-failed" | "peer-unreachable";

interface LogMethod {
  (message: string): void;
  (fields: object, message: string): void;
}

/** The data of a member. The host has opened the log, and performed its repairs. */
export interface MemberStorage extends ReplicaStorage {
  readonly clusterId: bigint;
  /** See db/join/epoch.ts. */
  readonly epoch?: bigint | undefined;
  readonly memberId: MemberId;
  readonly engines: Engines & EngineMaintenance;
  /** The storage was empty, and the cluster is new according to the settings. */
  readonly isFirstStart: boolean;
  /** The member began empty in a cluster that had data, and has never caught up: see duties/first-catch-up.ts. */
  readonly needsCatchUp: boolean;
  /** The cluster began with compaction under pressure, so none of its users counts on a complete history. */
  readonly beganUnderPressureCompaction?: boolean;
  /** The new peer URLs of members that have moved together, if the store may lack them. */
  readonly relocation?: { readonly movers: Relocation; markRecorded(): void } | undefined;
  /** Resolves when a write to an engine has failed. */
  readonly engineFailure?: Promise<StorageError>;
  /**
   * Hands over the result of `recoveringStore`, if the host has opened the store in chunks. Otherwise it is opened in
   * one turn. The storage must not keep it: a snapshot may replace that store, and its caches would stay in memory.
   */
  takeStore?(): RecoveredStore | undefined;
  readonly notes: NoteFiles;
  /** Only for a member without peers and ports. See duties/lease-note.ts. */
  readonly bootFile?: BootFile | undefined;
  openDisk(events: LogDiskEvents): LogDisk;
  /** Durably resets `needsCatchUp`. */
  markCaughtUp(): void;
  /** Durably records that the cluster has removed this member. */
  markRemoved(): void;
  /** Durably records that this member must be replaced, and not vote again. */
  markUnfit?(unfitness: Unfitness): void;
  /** Durably records that a leader has contradicted this member's committed log. */
  markForked?(): void;
}

/** Small texts that a member keeps for its next start. They aren't replicated, and no data depends on them. */
export interface NoteFiles {
  /** Undefined: there is none. */
  read(name: string): string | undefined;
  /** Replaces the text atomically and durably, in the background. Rejects with a system error. */
  write(name: string, text: string): Promise<void>;
}

/** A small text that outlasts the process, but perhaps not a reboot, and the clock of the machine's current boot. */
export interface BootFile {
  /** Equal for two processes only if `bootMs` is the same clock for both. Undefined: it isn't known. */
  readonly boot: string | undefined;
  /** It never runs faster than the clocks of the member's clients. */
  bootMs(): number;
  /** Undefined: there is none. */
  read(): string | undefined;
  /** When it returns, no later process of this boot reads the former text. It doesn't sync. Throws a system error. */
  write(text: string): void;
}

export interface EngineMaintenance {
  /** The free bytes of the engines' file system. Default: it has no limit. */
  freeBytes?(): number;
  sizes(): { readonly bytesOnDisk: number; readonly bytesInUse: number };
  /** Returns unused space to the file system. Rejects if the copy would leave less than `reserveBytes` free. */
  defragment(reserveBytes?: () => number): Promise<void>;
}

/**
 * Performs the log's operations in two lanes: appends, and background work. Each lane has at most one piece of work in
 * flight.
 */
export interface LogDisk {
  /** Starts the work, and returns. The replica calls its `done`, not the disk. */
  perform(work: { readonly append: Work | undefined; readonly background: Work | undefined }): void;
  /**
   * Finishes an append before it returns, if that is quick, and returns how many ms it took. Undefined: nothing was
   * done.
   */
  appendNow(work: Work): number | undefined;
  readonly isWorking: boolean;
  /** Resolves when no work is in flight. */
  idle(): Promise<void>;
}

/** The results of LogDisk.perform. They arrive in a later turn. */
export interface LogDiskEvents {
  readonly appended: (ms: number) => void;
  readonly backgroundDone: () => void;
  /** It isn't known what is durable. No event follows. */
  readonly failed: (error: StorageError) => void;
}

export type TransferOutcome = ReturnType<Replica["transferLeadership"]>;

/** The state of the connections to other members, and requests to them outside of Raft. */
export interface PeerLinks {
  /** For how many ms a member has responded without interruption; undefined: it doesn't respond. */
  activeForMs(member: MemberId): number | undefined;
  /** Asks the leader, which is another member, to transfer leadership. */
  askToTransfer(transfer: { readonly leader: MemberId; readonly target: MemberId }): Promise<TransferOutcome>;
  /** Why this member must not be ready: another cluster claims it. See db/join/rival.ts. */
  conflict?(): Promise<string | undefined>;
}

/** The network between members. */
export interface MemberPeers extends PeerLinks {
  /** Starts delivering to `listener`. */
  connect(listener: PeerListener): void;
  /** Delivers each message at most once, and never throws. */
  send(messages: readonly PeerMessage[]): void;
  /** The replica's members or its cluster version have changed. */
  membersChanged(): void;
  /** The state hashes of the other members that respond. Members of the first release have none. */
  askForHashes(): Promise<ReadonlyMap<MemberId, readonly StateHash[]>>;
  /** The other members that report a fork of their log. */
  askForForked?(): Promise<readonly MemberId[]>;
  /** Asks a member to have itself replaced. Resolves at the answer or its timeout. */
  notifyUnfit?(member: MemberId, unfitness: Unfitness): Promise<void>;
  close(): void;
}

/** A member as its peers see it. */
export interface PeerListener {
  readonly replica: Pick<
    Replica,
    | "alarms"
    | "members"
    | "voters"
    | "clusterVersion"
    | "wasRemoved"
    | "stateHashes"
    | "term"
    | "role"
    | "leader"
    | "appliedIndex"
  >;
  /** See Replica.receive. */
  received(message: PeerMessage): string | undefined;
  /** See Replica.peerConnected. */
  connected(peer: MemberId, version: number): void;
  /** See Replica.peerDied. */
  died(peer: MemberId): void;
  /** A peer reports that this member was removed. */
  removed(): void;
  /** The leader has found that this member must be replaced. */
  unfit(unfitness: Unfitness): void;
  /** A newcomer asks to join, and has proved that it may. Never rejects. */
  admit(request: JoinRequest): Promise<JoinOutcome>;
  /** See Replica.transferLeadership; undefined: this member has stopped. */
  transferLeadership(target: MemberId): TransferOutcome | undefined;
}

/** Events for metrics and displays. The first four are as frequent as turns, so they must be cheap. */
export interface MemberObserver {
  sent?(messages: readonly PeerMessage[]): void;
  received?(message: PeerMessage): void;
  /** The replica's role, term and indexes may have changed. */
  turnEnded?(): void;
  /** An append to the log became durable after this time. */
  appended?(seconds: number): void;
  /** A turn took at least `warningApplyMs`. */
  slowTurn?(): void;
  /** This leader's tick was late by at least one interval. */
  lateHeartbeat?(): void;
  /** 0n: no leader is known. */
  leaderChanged?(leader: MemberId, term: number): void;
  /** The cluster has a leader, and knows this member's name and client URLs. */
  ready?(): void;
  /** The member has made a repair by itself. The caller logs it. */
  repaired?(kind: RepairKind): void;
  readonly replica?: ReplicaObserver;
}
