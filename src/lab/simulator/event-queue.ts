// Virtual time: a queue of future events, and a clock that jumps from one event to the next.
import { Heap } from "../../base/index.ts";

interface ScheduledEvent {
  readonly at: number;
  /** Breaks ties, so that the order of events doesn't depend on how the heap works. */
  readonly order: number;
  readonly callback: () => void;
}

/**
 * Runs events in order of time, and simultaneous ones in the order in which they were scheduled. Times are virtual ms.
 */
export class EventQueue {
  #now = 0;
  #scheduledCount = 0;
  #executedCount = 0;
  readonly #heap = new Heap(isEarlier);

  get now(): number {
    return this.#now;
  }
  get length(): number {
    return this.#heap.size;
  }
  /** The number of events that have run. */
  get executedCount(): number {
    return this.#executedCount;
  }

  /** Schedules an event `delay` ms from now. */
  after(delay: number, callback: () => void): void {
    this.at(this.#now + delay, callback);
  }

  /** Schedules an event at `time`, or now if that is in the past. */
  at(time: number, callback: () => void): void {
    this.#heap.push({ at: Math.max(time, this.#now), order: this.#scheduledCount++, callback });
  }

  /** Runs the next event and returns true if it is due by `until`. Otherwise advances the clock to `until`. */
  step(until: number): boolean {
    const { first } = this.#heap;
    if (first === undefined || first.at > until) {
      this.#now = Math.max(this.#now, until);
      return false;
    }
    this.#heap.pop();
    this.#now = first.at;
    this.#executedCount++;
    first.callback();
    return true;
  }
}

function isEarlier(one: ScheduledEvent, other: ScheduledEvent): boolean {
  return one.at < other.at || (one.at === other.at && one.order < other.order);
}
