// Messages that are held at their receiver until a decision releases them.
//
// Random delays rarely make a response arrive at the worst moment. A hold lets the fault injector wait for that moment:
//
//   hold      node 2 gets no ReadIndexResponse. It asks leader 1, and retries
//   ...       node 3 becomes the leader, commits a write, and a client reads at node 2
//   release   node 2 gets the responses of node 1, the oldest first
//
// A held message has crossed the network, so a later partition doesn't lose it.
import type { CoverageCounter } from "../coverage.ts";
import type { EventQueue } from "../event-queue.ts";
import { type HoldableType, REQUEST_OF } from "../faults/decisions.ts";
import type { SimulatedMachine } from "../machine/machine.ts";
import { RELEASED_AFTER_MS } from "./network.ts";

interface HeldMessage {
  readonly deliver: () => void;
  /** Counters at the message's arrival: leader changes, the receiver's starts, and the receiver's requests. */
  readonly leaderChanges: number;
  readonly startCount: number;
  readonly requests: number;
}

/** The hold of one receiver. */
interface Hold {
  readonly type: HoldableType;
  readonly messages: HeldMessage[];
  /** The number of requests that the receiver has sent for this type of response. */
  requests: number;
}

export class Holds {
  readonly #queue: EventQueue;
  readonly #coverage: CoverageCounter;
  readonly #holds = new Map<SimulatedMachine, Hold>();
  #leaderChanges = 0;

  constructor(queue: EventQueue, coverage: CoverageCounter) {
    this.#queue = queue;
    this.#coverage = coverage;
  }

  /** Holds all messages of a type that reach `receiver` from now on. Skipped if it has a hold already. */
  begin(receiver: SimulatedMachine, type: HoldableType): void {
    if (!this.#holds.has(receiver)) this.#holds.set(receiver, { type, messages: [], requests: 0 });
  }

  /** The number of messages that are held for `receiver`; undefined if it has no hold. */
  countAt(receiver: SimulatedMachine): number | undefined {
    return this.#holds.get(receiver)?.messages.length;
  }

  /** Calls `deliver` now, or when the message is released. */
  deliverOrHold(receiver: SimulatedMachine, type: string, deliver: () => void): void {
    const hold = this.#holds.get(receiver);
    if (hold?.type !== type) deliver();
    else
      hold.messages.push({
        deliver,
        leaderChanges: this.#leaderChanges,
        startCount: receiver.startCount,
        requests: hold.requests,
      });
  }

  /** Delivers the oldest `count` messages. Without `count` it delivers all, and ends the hold. */
  release(receiver: SimulatedMachine, count?: number): void {
    const hold = this.#holds.get(receiver);
    if (hold === undefined) return;
    if (count === undefined) this.#holds.delete(receiver);
    for (const { deliver, leaderChanges, startCount, requests } of hold.messages.splice(
      0,
      count ?? hold.messages.length,
    )) {
      const [isRepeated, isReplaced] = [hold.requests > requests, this.#leaderChanges > leaderChanges];
      if (isRepeated) this.#coverage.increment("answers held until the next request");
      if (isReplaced) this.#coverage.increment("messages held until the leader was replaced");
      if (isRepeated && isReplaced) this.#coverage.increment("answers held across a request and a change of leader");
      if (receiver.startCount > startCount) this.#coverage.increment("messages held across a restart");
      this.#queue.after(RELEASED_AFTER_MS, deliver);
    }
  }

  sent(sender: SimulatedMachine, type: string): void {
    const hold = this.#holds.get(sender);
    if (hold !== undefined && REQUEST_OF[hold.type] === type) hold.requests++;
  }

  leaderChanged(): void {
    this.#leaderChanges++;
  }
}
