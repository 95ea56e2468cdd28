// The leader's view of each follower: replication progress and flow control.
import { assert } from "../base/index.ts";
import type { LogIndex, Snapshot } from "./entry.ts";

/** Up to this many consecutive timeouts can be ordinary packet loss. More suggest a crash or a partition. */
const toleratedMissesMax = 4;

/** Limits on messages in flight to one follower. */
export interface InflightLimits {
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
}

/**
 * The unacknowledged AppendEntries in flight to one follower, oldest first; limited by count and bytes (flow control).
 */
export class Inflights {
  #messages: { readonly lastIndex: LogIndex; readonly bytes: number }[] = [];
  #bytes = 0;

  get count(): number {
    return this.#messages.length;
  }
  isFull(limits: InflightLimits): boolean {
    return this.#messages.length >= limits.inflightMessagesMax || this.#bytes >= limits.inflightBytesMax;
  }
  add(message: { lastIndex: LogIndex; bytes: number }): void {
    this.#messages.push(message);
    this.#bytes += message.bytes;
  }
  /** Releases the messages that are acknowledged up to `index`. */
  freeTo(index: LogIndex): void {
    const arrived = this.#messages.filter((message) => message.lastIndex <= index);
    for (const message of arrived) this.#bytes -= message.bytes;
    this.#messages.splice(0, arrived.length);
  }
  clear(): void {
    this.#messages = [];
    this.#bytes = 0;
  }
  toJSON(): unknown {
    return this.#messages;
  }
}

/**
 * Why a follower receives only heartbeats until it is repaired:
 * - "lost-log": a voter has lost entries that it acknowledged, and perhaps its vote, so it must not simply catch up.
 * - "other-log": the follower's committed entries contradict the leader's log.
 */
export type MemberFault = "lost-log" | "other-log";

/** The leader's view of one follower. Invariant: 0 <= matchIndex < nextIndex. */
export interface Progress {
  /**
   * Highest index known to be durable on the follower. Only grows within a term, except for a learner that lost its
   * log.
   */
  matchIndex: LogIndex;
  /** The time (ms) at which matchIndex last grew. A response to any request sent later must reflect those entries. */
  matchedAt: number;
  fault: MemberFault | undefined;
  /** Next index to send. Ahead of matchIndex + 1 only while messages are in flight. */
  nextIndex: LogIndex;
  /**
   * probe: the log position is unknown, one message at a time. replicate: pipelined. snapshot: the follower needs
   * entries that have been compacted, and receives the snapshot in chunks.
   */
  state: "probe" | "replicate" | "snapshot";
  /** In replicate: the messages in flight. Empty in the other states. */
  readonly inflights: Inflights;
  /** How many ticks the leader has been waiting for a response, or undefined if it expects none. */
  awaitingTicks: number | undefined;
  /** The number of consecutive response timeouts. Any response resets it. */
  misses: number;
  /** False after requests have long gone unanswered. The follower then receives only heartbeats, until it responds. */
  responsive: boolean;
  /** Ticks since anything was sent; decides when a heartbeat is due. */
  ticksSinceSent: number;
  /** With a stream transport, ticks since the last heartbeat that bypassed the queued entries (stream-transport.ts). */
  ticksSinceOvertaking: number;
  /** With a stream transport, the time (ms) at which a rejection last moved nextIndex back. */
  rewoundAt: number;
  /**
   * With a stream transport, the time (ms) at which the follower first reported lost entries. It is cleared whenever
   * matchIndex grows (stalled-streams.ts).
   */
  firstGapAt: number | undefined;
  /** Ticks since anything was heard in this term; decides whether the leader still has a quorum (CheckQuorum). */
  ticksSinceHeard: number;
  /**
   * The send time (ms) of the newest message that the follower has responded to. The follower had not voted for a later
   * leader by then, which is the basis of the lease.
   */
  ackedSentAt: number;
  /**
   * The latest read round that was sent with a request for a response, and the latest one acknowledged. A read round is
   * a numbered batch of linearizable reads, which is confirmed when a quorum has echoed its number.
   */
  sentRound: number;
  ackedRound: number;
  /** The highest leaderCommit that was sent; shows whether the follower still has to learn of a commit. */
  sentCommit: LogIndex;
  /** In snapshot: which snapshot, and the offset of the next chunk. Undefined in the other states. */
  transfer: { readonly snapshot: Snapshot; offset: number } | undefined;
}

/** The initial progress of a follower. It counts as just heard from, and a heartbeat is due. */
export function newProgress(nextIndex: LogIndex): Progress {
  return {
    matchIndex: 0,
    matchedAt: Number.NEGATIVE_INFINITY,
    fault: undefined,
    nextIndex,
    state: "probe",
    inflights: new Inflights(),
    awaitingTicks: undefined,
    misses: 0,
    responsive: true,
    ticksSinceSent: Number.POSITIVE_INFINITY,
    ticksSinceOvertaking: 0,
    rewoundAt: Number.NEGATIVE_INFINITY,
    firstGapAt: undefined,
    ticksSinceHeard: 0,
    ackedSentAt: Number.NEGATIVE_INFINITY,
    sentRound: 0,
    ackedRound: 0,
    sentCommit: 0,
    transfer: undefined,
  };
}

export function becomeProbe(progress: Progress, nextIndex: LogIndex): void {
  assert(nextIndex > progress.matchIndex, "nextIndex stays above matchIndex");
  progress.state = "probe";
  progress.nextIndex = nextIndex;
  progress.inflights.clear();
  progress.awaitingTicks = undefined;
  progress.transfer = undefined;
}

export function becomeReplicate(progress: Progress): void {
  progress.state = "replicate";
  progress.nextIndex = progress.matchIndex + 1;
  progress.inflights.clear();
  progress.awaitingTicks = undefined;
  progress.transfer = undefined;
}

export function becomeSnapshot(progress: Progress, snapshot: Snapshot): void {
  progress.state = "snapshot";
  progress.nextIndex = progress.matchIndex + 1;
  progress.inflights.clear();
  progress.awaitingTicks = undefined;
  progress.transfer = { snapshot, offset: 0 };
}

/** Records a response of any kind. */
export function heardFrom(progress: Progress, proof: { sentAt: number; round: number }): void {
  progress.misses = 0;
  progress.responsive = true;
  progress.ticksSinceHeard = 0;
  progress.ackedSentAt = Math.max(progress.ackedSentAt, proof.sentAt);
  progress.ackedRound = Math.max(progress.ackedRound, proof.round);
}

/** Records that the follower's log matches up to `index`. Returns whether matchIndex grew. */
export function advanceMatch(progress: Progress, index: LogIndex, now: number): boolean {
  progress.fault = undefined;
  progress.inflights.freeTo(index);
  const isAnswerPending = progress.inflights.count > 0 || progress.ackedRound < progress.sentRound;
  // Restart the response timer if another response is due, and stop it otherwise.
  progress.awaitingTicks = isAnswerPending ? 0 : undefined;
  if (index <= progress.matchIndex) return false;
  progress.matchIndex = index;
  progress.matchedAt = now;
  progress.nextIndex = Math.max(progress.nextIndex, index + 1);
  progress.firstGapAt = undefined;
  return true;
}

/**
 * Records a timeout; entries in flight are still awaited. After repeated misses and `silenceTicks` without a response,
 * the follower counts as unresponsive.
 */
export function noteMiss(progress: Progress, silenceTicks: number): void {
  progress.misses++;
  if (progress.misses > toleratedMissesMax && progress.ticksSinceHeard >= silenceTicks) progress.responsive = false;
  // Restart the response timer if entries are still in flight, and stop it otherwise.
  progress.awaitingTicks = progress.inflights.count > 0 ? 0 : undefined;
}

/** Records a timeout, and treats all messages in flight as lost, so that their entries are sent again. */
export function presumeLost(progress: Progress, silenceTicks: number): void {
  progress.inflights.clear();
  noteMiss(progress, silenceTicks);
  if (progress.state === "replicate") progress.nextIndex = progress.matchIndex + 1;
}
