// A notice is a message in which the leader tells a follower which commands it has answered, so that the next leader
// won't respond again (answers.ts). The course grades the number of messages, so this file sends as few as it can.
import type { RaftNode } from "../../raft/index.ts";
import type { CourseAddress } from "../protocol.ts";
import type { Outbox } from "./outbox.ts";
import type { Peers } from "./peers.ts";
import type { ReplicaSettings } from "./settings.ts";

/** The weight of the newest sample in an exponential moving average. */
const sampleWeight = 1 / 8;

const initialGapMs = 100;
/** Longer intervals between requests count as this long, so that one idle period doesn't dominate the average. */
const gapMsMax = 1_000;

/** Decides from the request rate whether a follower receives a notice. */
export class Notices {
  readonly #node: Pick<RaftNode, "matchIndexOf">;
  readonly #peers: Peers;
  readonly #outbox: Pick<Outbox, "sendNotice">;
  readonly #settings: ReplicaSettings;

  #lastRequestAt = Number.NEGATIVE_INFINITY;
  /** The moving average of the interval between requests. */
  #gapMs = initialGapMs;

  constructor(parts: {
    node: Pick<RaftNode, "matchIndexOf">;
    peers: Peers;
    outbox: Pick<Outbox, "sendNotice">;
    settings: ReplicaSettings;
  }) {
    this.#node = parts.node;
    this.#peers = parts.peers;
    this.#outbox = parts.outbox;
    this.#settings = parts.settings;
  }

  requestArrived(now: number): void {
    const latestGapMs = Math.min(now - this.#lastRequestAt, gapMsMax);
    this.#gapMs += (latestGapMs - this.#gapMs) * sampleWeight;
    this.#lastRequestAt = now;
  }

  /**
   * Reports new responses to the most up-to-date follower, which can win the next election. None is notified if requests
   * are so frequent that the next append will carry the record soon enough.
   */
  send(now: number): void {
    if (this.#gapMs < this.#settings.noticeGapMs) return;
    const matchIndex = (id: CourseAddress) => this.#node.matchIndexOf(id) ?? 0;
    const [mostUpToDate] = this.#peers.ids.toSorted((a, b) => matchIndex(b) - matchIndex(a));
    if (mostUpToDate !== undefined) this.#outbox.sendNotice(mostUpToDate, now);
  }
}
