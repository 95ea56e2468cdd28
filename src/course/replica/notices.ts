// A notice is a message in which the leader tells a follower which commands it has answered, so that the next leader
// won't respond again (answers.ts). The course grades the number of messages, so this file sends as few as it can.
import type { RaftNode } from "../../raft/index.ts";
import type { CourseAddress } from "../protocol.ts";
import type { Outbox } from "./outbox.ts";
import type { Peers } from "./peers.ts";
import type { ReplicaSettings } from "./settings.ts";
import type { Timeouts } from "./timeouts.ts";

/** The weight of the newest sample in an exponential moving average. */
const sampleWeight = 1 / 8;

const initialGapMs = 100;
/** Longer intervals between requests count as this long, so that one idle period doesn't dominate the average. */
const gapMsMax = 1_000;

/** More slow puts indicate lossy links. With 10 % message loss about a third are slow, and without loss hardly any. */
const slowShareMax = 0.25;

/** Decides from the request rate and the message loss which followers receive a notice. */
export class Notices {
  readonly #node: Pick<RaftNode, "matchIndexOf">;
  readonly #peers: Peers;
  readonly #outbox: Pick<Outbox, "sendNotice">;
  readonly #settings: ReplicaSettings;
  readonly #timeouts: Timeouts;

  #lastRequestAt = Number.NEGATIVE_INFINITY;
  /** The moving average of the interval between requests. */
  #gapMs = initialGapMs;
  /** The fraction of recent puts that were slow, as a moving average. */
  #slowShare = 0;

  constructor(parts: {
    node: Pick<RaftNode, "matchIndexOf">;
    peers: Peers;
    outbox: Pick<Outbox, "sendNotice">;
    settings: ReplicaSettings;
    timeouts: Timeouts;
  }) {
    this.#node = parts.node;
    this.#peers = parts.peers;
    this.#outbox = parts.outbox;
    this.#settings = parts.settings;
    this.#timeouts = parts.timeouts;
  }

  requestArrived(now: number): void {
    const latestGapMs = Math.min(now - this.#lastRequestAt, gapMsMax);
    this.#gapMs += (latestGapMs - this.#gapMs) * sampleWeight;
    this.#lastRequestAt = now;
  }

  committed({ tookMs }: { readonly tookMs: number }): void {
    const sample = tookMs > this.#timeouts.slowPutMs ? 1 : 0;
    this.#slowShare += (sample - this.#slowShare) * sampleWeight;
  }

  /**
   * Reports new responses to the most up-to-date follower, which can win the next election. More followers are notified
   * if links are lossy, or if several commands were answered at once. None is notified if requests are so frequent that
   * the next append will carry the record soon enough.
   */
  send({ responses }: { readonly responses: number }, now: number): void {
    const { noticeGapMs, noticesUnderLoss } = this.#settings;
    if (this.#gapMs < noticeGapMs) return;
    const needsRedundancy = responses > 1 || this.#slowShare > slowShareMax;
    const copies = needsRedundancy ? noticesUnderLoss : 1;
    const matchIndex = (id: CourseAddress) => this.#node.matchIndexOf(id) ?? 0;
    const mostUpToDateFirst = this.#peers.ids.toSorted((a, b) => matchIndex(b) - matchIndex(a));
    for (const id of mostUpToDateFirst.slice(0, copies)) this.#outbox.sendNotice(id, now);
  }
}
