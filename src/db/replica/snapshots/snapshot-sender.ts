// The leader's side of a snapshot: streams the store to followers that need compacted entries. Raft's InstallSnapshot
// holds only a reference to a store (a SnapshotRef), and is held back until the follower has the whole store.
//
// Problem: on a stream transport such as TCP, silence doesn't mean loss. The chunks may still be queued in the
// connection, and sending them again would only lengthen the queue.
//
// Idea: after a timeout the leader sends a probe, an empty chunk that queues behind the others. It resends only if the
// response shows a gap. Member 1 leads, and member 3 needs the store:
//
//   1 -> 3   chunks 0, 1, 2. The connection breaks, and 1 and 2 are lost
//   3 -> 1   "next is 1"
//   1 -> 3   a probe, after RESEND_TICKS
//   3 -> 1   "next is 1", although 3 chunks were sent before the probe: 1 and 2 are sent again
//
// While the follower responds to heartbeats, the leader also waits much longer before it gives up: a chunk may hold a
// large value, or be queued behind entries.
import type { LogIndex, NodeId, RaftNode, Snapshot, Term } from "../../../raft/index.ts";
import { ViewAbortedError } from "../../mvcc/index.ts";
import type { ReplicaOutbox } from "../effects.ts";
import type { ReplicaObserver } from "../observer.ts";
import type { PeerMessage, StoreChunkResponse } from "../peer-message.ts";
import type { StoreProbe } from "./replay-window.ts";

type InstallSnapshot = Extract<PeerMessage, { type: "InstallSnapshot" }>;
type SnapshotPosition = Omit<Snapshot, "state">;

/** The leader retries after this many ticks without a response. */
const RESEND_TICKS = 5;
/** The leader aborts the transfer after this many ticks without a response. */
const GIVE_UP_TICKS = 100;
/**
 * The timeout for chunks that may still be queued. The store's files grow while a stream is open, so the timeout
 * must be finite.
 */
const QUEUED_TICKS_MAX = 6000;
/** The pause after a transfer was aborted to free disk space. It doubles until the follower has caught up. */
const BACKOFF_TICKS = { first: 10, max: 300 };
const NO_BYTES = new Uint8Array(0);

/** The store as a stream, and the index that it has applied. */
export interface StoreStream {
  readonly appliedIndex: LogIndex;
  readonly chunks: Generator<Uint8Array, void, undefined>;
}

interface Stream extends StoreStream {
  /** The stream's id, which messages carry in their `stream` field. */
  readonly number: number;
  readonly term: Term;
  /**
   * Where the follower's log will continue. It is recorded at the start, because the log may be compacted beyond it
   * during the transfer.
   */
  position: SnapshotPosition;
  /** The chunks that were sent but not acknowledged. The first of them has the sequence number `acknowledged`. */
  inFlight: { readonly chunk: Uint8Array; readonly isLast: boolean }[];
  acknowledged: number;
  /** On a stream transport, for each unanswered probe: the number of chunks that were sent before it. */
  probes: number[];
  /**
   * On a stream transport: how many responses from before the last resend may still arrive. The gap that they report is
   * already handled.
   */
  staleResponses: number;
  /** The next chunk to send. It is read in advance to find out whether the previous chunk is the last. */
  next: Uint8Array | undefined;
  isDurable: boolean;
  /** Whether the follower has reconnected since it reported "durable". A restart discards an uninstalled store. */
  mayBeDiscarded: boolean;
  /** Raft's InstallSnapshot message, which is held back until the follower has the store. */
  held: InstallSnapshot | undefined;
  /** The number of ticks since the last response, ignoring responses that were out of sync. */
  silentTicks: number;
  /** The value of `silentTicks` when `mayBeQueued` was last true. Only later ticks count towards GIVE_UP_TICKS. */
  queuedTicks: number;
  /** Whether the last response asked for chunks that were already acknowledged and discarded. */
  isOutOfSync: boolean;
}

export class SnapshotSender {
  private readonly node: RaftNode;
  private readonly self: NodeId;
  private readonly outbox: ReplicaOutbox;
  private readonly observer: ReplicaObserver;
  private readonly openStore: () => StoreStream;
  private readonly isArchived: (index: LogIndex) => boolean;
  private readonly chunksInFlightMax: number;
  private readonly streams = new Map<NodeId, Stream>();
  private readonly backoffs = new Map<NodeId, { readonly pauseTicks: number; remainingTicks: number }>();
  private lastNumber = 0;

  constructor(
    self: NodeId,
    parts: {
      readonly node: RaftNode;
      readonly outbox: ReplicaOutbox;
      readonly observer?: ReplicaObserver;
      readonly openStore: () => StoreStream;
      /** Whether the entries after a compacted index can be sent from the WAL. */
      readonly isArchived: (index: LogIndex) => boolean;
    },
    { chunksInFlightMax }: { readonly chunksInFlightMax: number },
  ) {
    this.self = self;
    this.node = parts.node;
    this.outbox = parts.outbox;
    this.observer = parts.observer ?? {};
    this.openStore = parts.openStore;
    this.isArchived = parts.isArchived;
    this.chunksInFlightMax = chunksInFlightMax;
  }

  /**
   * Intercepts an outgoing InstallSnapshot, starts a transfer if necessary, and returns the message to send instead.
   * Until the follower has the store, that message has no SnapshotRef and acts only as a heartbeat.
   */
  pass(message: InstallSnapshot): InstallSnapshot {
    if (message.chunk.length === 0) return message; // already a heartbeat: a SnapshotRef is never empty
    const heartbeat = { ...message, chunk: NO_BYTES };
    const backoff = this.backoffs.get(message.to);
    if (backoff !== undefined && backoff.remainingTicks > 0) return heartbeat;
    // No entries are retained for a follower that is down, so the store could be outdated by the time it returns.
    if (!this.streams.has(message.to) && this.isSilent(message.to)) return heartbeat;
    const stream = this.streamFor(message);
    if (stream.isDurable) return this.announce(message, stream);
    stream.held = message;
    return heartbeat;
  }

  receive({ from, term, stream: number, nextSequence, state }: StoreChunkResponse): void {
    const stream = this.streams.get(from);
    if (stream?.number !== number || stream.term !== term) return; // a late response to a closed stream
    if (state === "failed") {
      this.close(from);
      return;
    }
    const newlyAcknowledged = nextSequence - stream.acknowledged;
    if (newlyAcknowledged > 0) {
      stream.inFlight.splice(0, newlyAcknowledged);
      stream.acknowledged = nextSequence;
      stream.staleResponses = 0;
    }
    // On a stream transport, a response without progress belongs to a probe, or to a chunk that followed a lost chunk.
    if (newlyAcknowledged === 0) this.resendAfterGap(from, stream);
    // A late duplicate of the first chunk makes the follower restart the transfer. The follower then asks for discarded
    // chunks, and the stream must time out.
    stream.isOutOfSync = newlyAcknowledged < 0;
    if (!stream.isOutOfSync) {
      stream.silentTicks = 0;
      stream.queuedTicks = 0;
    }
    if (state === "durable" && !stream.isDurable) {
      stream.isDurable = true;
      if (stream.held !== undefined) this.outbox.messages.push(this.announce(stream.held, stream));
      stream.held = undefined;
    }
    try {
      this.fillWindow(from, stream);
    } catch (error) {
      if (!(error instanceof ViewAbortedError)) throw error;
      this.abort(from);
    }
  }

  /** Ends the transfer to a follower that has installed the snapshot, or does not need it. */
  installed(follower: NodeId): void {
    this.backoffs.delete(follower);
    this.close(follower);
  }

  /** Reports a new connection from a follower, which may have restarted. */
  peerConnected(follower: NodeId): void {
    const stream = this.streams.get(follower);
    if (stream?.isDurable) stream.mayBeDiscarded = true;
  }

  /** Returns the index after which the follower will need the log, or undefined if no store is being sent to it. */
  resumeIndexOf(follower: NodeId): LogIndex | undefined {
    return this.streams.get(follower)?.position.lastIncludedIndex;
  }

  newStreamNumber(): number {
    return ++this.lastNumber;
  }

  /** Asks a follower whether its own store is durable at an index. See replay-window.ts. */
  probeStore(to: NodeId, { stream: number, index: appliedIndex }: StoreProbe): void {
    // A chunk with the sequence number 0 would start a transfer.
    this.push(to, { term: this.node.term, number, appliedIndex }, { sequence: 1, chunk: NO_BYTES, isLast: false });
  }

  tick(): void {
    if (this.node.role !== "leader") this.backoffs.clear();
    for (const backoff of this.backoffs.values()) backoff.remainingTicks--;
    for (const [follower, stream] of this.streams) {
      stream.silentTicks++;
      if (this.mayBeQueued(follower, stream)) stream.queuedTicks = stream.silentTicks;
      const isDeposed = this.node.role !== "leader" || stream.term !== this.node.term;
      const hasTimedOut = stream.silentTicks - stream.queuedTicks >= GIVE_UP_TICKS;
      if (isDeposed || hasTimedOut) this.close(follower);
      else if (stream.silentTicks % RESEND_TICKS === 0) this.retry(follower, stream);
    }
  }

  /**
   * Returns the InstallSnapshot for a store that the follower has. It announces the store's own position instead of
   * Raft's snapshot if the log was compacted beyond that snapshot during the transfer, or if Raft has switched to a
   * snapshot that is newer than the store.
   */
  private announce(message: InstallSnapshot, stream: Stream): InstallSnapshot {
    const index = message.lastIncludedIndex;
    const isUsable = this.node.firstIndex - 1 <= index && index <= stream.position.lastIncludedIndex;
    if (isUsable) stream.position = positionOf(message);
    return { ...message, ...stream.position };
  }

  private isSilent(follower: NodeId): boolean {
    return this.node.followerPositions.some(({ id, silentTimeouts }) => id === follower && silentTimeouts >= 1);
  }

  /** Whether the entries after `index` can still be sent. */
  private hasEntriesAfter(index: LogIndex): boolean {
    return index >= this.node.firstIndex - 1 || this.isArchived(index);
  }

  /** Whether the unacknowledged chunks may still be queued in a working connection, rather than lost. */
  private mayBeQueued(follower: NodeId, { inFlight, isOutOfSync, silentTicks }: Stream): boolean {
    if (this.node.transport !== "stream" || inFlight.length === 0 || isOutOfSync) return false;
    return silentTicks < QUEUED_TICKS_MAX && this.node.hasJustHeardFrom(follower);
  }

  /**
   * Returns the follower's stream, or starts one. Raft switches to its newest snapshot whenever the follower is briefly
   * silent. An older store is still good enough if the follower still has it, and the entries after it can be sent.
   */
  private streamFor({ to, lastIncludedIndex }: InstallSnapshot): Stream {
    const existing = this.streams.get(to);
    if (existing?.term === this.node.term) {
      const coversSnapshot = existing.appliedIndex >= lastIncludedIndex;
      const isGoodEnough = !existing.mayBeDiscarded && this.hasEntriesAfter(existing.position.lastIncludedIndex);
      if (coversSnapshot || isGoodEnough) return existing;
    }
    this.close(to);
    const { appliedIndex, chunks } = this.openStore();
    const index = Math.min(appliedIndex, this.node.lastApplied);
    const stream: Stream = {
      appliedIndex,
      chunks,
      position: positionOf(this.node.snapshotAt({ index, state: NO_BYTES })),
      number: this.newStreamNumber(),
      term: this.node.term,
      inFlight: [],
      acknowledged: 0,
      probes: [],
      staleResponses: 0,
      next: undefined,
      isDurable: false,
      mayBeDiscarded: false,
      held: undefined,
      silentTicks: 0,
      queuedTicks: 0,
      isOutOfSync: false,
    };
    stream.next = nextOf(chunks);
    this.streams.set(to, stream);
    this.observer.transferBegan?.({ direction: "send", peer: to });
    this.fillWindow(to, stream);
    return stream;
  }

  private fillWindow(to: NodeId, stream: Stream): void {
    while (stream.next !== undefined && stream.inFlight.length < this.chunksInFlightMax) {
      const chunk = stream.next;
      stream.next = nextOf(stream.chunks);
      stream.inFlight.push({ chunk, isLast: stream.next === undefined });
      this.send(to, stream, stream.inFlight.length - 1);
    }
  }

  private retry(to: NodeId, stream: Stream): void {
    if (stream.inFlight.length === 0) {
      // Every chunk has arrived: this asks whether the store is durable.
      if (!stream.isDurable) this.probe(to, stream);
    } else if (this.node.transport === "stream") {
      stream.probes.push(stream.acknowledged + stream.inFlight.length);
      this.probe(to, stream);
    } else {
      this.resend(to, stream);
    }
  }

  /**
   * Handles a response without progress: resends the chunks in flight if a chunk sent before the oldest probe is
   * missing.
   */
  private resendAfterGap(to: NodeId, stream: Stream): void {
    if (stream.staleResponses > 0) {
      stream.staleResponses--;
      return;
    }
    const sentBeforeProbe = stream.probes.shift();
    if (sentBeforeProbe !== undefined && stream.acknowledged < sentBeforeProbe) {
      // The first chunk in flight was lost. Responses to the other chunks and to the probes may still arrive.
      stream.staleResponses = stream.inFlight.length - 1 + stream.probes.length;
      stream.probes = [];
      this.resend(to, stream);
    }
  }

  private resend(to: NodeId, stream: Stream): void {
    for (const windowIndex of stream.inFlight.keys()) this.send(to, stream, windowIndex);
  }

  private send(to: NodeId, stream: Stream, windowIndex: number): void {
    const sent = stream.inFlight[windowIndex];
    if (sent === undefined) return;
    this.push(to, stream, { sequence: stream.acknowledged + windowIndex, ...sent });
  }

  /** Sends an empty chunk, which makes the follower report its progress. */
  private probe(to: NodeId, stream: Stream): void {
    this.push(to, stream, { sequence: stream.acknowledged, chunk: NO_BYTES, isLast: false });
  }

  private push(
    to: NodeId,
    { term, number: stream, appliedIndex }: Pick<Stream, "term" | "number" | "appliedIndex">,
    part: { readonly sequence: number; readonly chunk: Uint8Array; readonly isLast: boolean },
  ): void {
    this.outbox.messages.push({ type: "StoreChunk", from: this.self, to, term, stream, appliedIndex, ...part });
  }

  /** Ends a transfer, and delays the next one, which would probably be aborted too. */
  private abort(follower: NodeId): void {
    const previous = this.backoffs.get(follower);
    const pauseTicks =
      previous === undefined ? BACKOFF_TICKS.first : Math.min(2 * previous.pauseTicks, BACKOFF_TICKS.max);
    this.backoffs.set(follower, { pauseTicks, remainingTicks: pauseTicks });
    this.close(follower);
  }

  private close(follower: NodeId): void {
    const stream = this.streams.get(follower);
    if (stream === undefined) return;
    this.observer.transferEnded?.({ direction: "send", peer: follower }, stream.isDurable ? "success" : "failure");
    stream.chunks.return();
    this.streams.delete(follower);
  }
}

function positionOf({ lastIncludedIndex, lastIncludedTerm, membership }: SnapshotPosition): SnapshotPosition {
  return { lastIncludedIndex, lastIncludedTerm, membership };
}

function nextOf(chunks: Generator<Uint8Array, void, undefined>): Uint8Array | undefined {
  const next = chunks.next();
  return next.done === true ? undefined : next.value;
}
