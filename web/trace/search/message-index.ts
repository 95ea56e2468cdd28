// An index of messages by time. A run may have a million, roughly in order of time.
import { countWhile } from "../../../src/base/index.ts";
import { OUTCOME, type Recording } from "../../../src/lab/explain/index.ts";
import type { TimeRange } from "../../shared/timeline/time-scale.ts";

const ROWS_PER_GROUP = 256;

/** Sorted times of the messages between members, without heartbeats. */
export interface MessageTimes {
  /** The send times for each member, by its index in the recording. `lost` has only those of lost messages. */
  readonly sent: readonly Float64Array[];
  readonly lost: readonly Float64Array[];
  /** The delivery or drop times of all messages. For a message still in flight, this is its send time. */
  readonly ended: Float64Array;
}

export class MessageIndex {
  readonly #recording: Recording;
  /** The earliest send time and the latest end time in each group of rows. */
  #earliest = new Float64Array(0);
  #latest = new Float64Array(0);
  #times: MessageTimes | undefined;
  #cachedMatches: Uint8Array | undefined;
  #eventCount = -1;
  #members = 0;

  constructor(recording: Recording) {
    this.#recording = recording;
  }

  /**
   * Returns the rows of `recording.messages` that overlap a time range. If `matches` is given, returns only messages
   * whose send, delivery or drop event matches the search.
   */
  rowsIn({ from, to }: TimeRange, matches?: Uint8Array): readonly number[] {
    this.#update();
    const { messages } = this.#recording;
    const rows: number[] = [];
    for (let group = 0; group < this.#earliest.length; group++) {
      if ((this.#earliest[group] ?? 0) > to || (this.#latest[group] ?? 0) < from) continue;
      const end = Math.min(messages.count, (group + 1) * ROWS_PER_GROUP);
      for (let row = group * ROWS_PER_GROUP; row < end; row++) {
        const sentAt = messages.sentAt.values[row] ?? 0;
        if (sentAt < to && this.#endOf(row) >= from && this.#isShown(row, matches)) rows.push(row);
      }
    }
    return rows;
  }

  /** How many messages overlap a range. */
  count({ from, to }: TimeRange, matches?: Uint8Array): number {
    const { sent, ended } = this.timesOf(matches);
    return sent.reduce((sum, times) => sum + countBefore(times, to), 0) - countBefore(ended, from);
  }

  /** The times of all messages, or of those that a search has found. */
  timesOf(matches?: Uint8Array): MessageTimes {
    this.#update();
    if (this.#times === undefined || this.#cachedMatches !== matches) {
      this.#times = this.#sortedTimes(matches);
      this.#cachedMatches = matches;
    }
    return this.#times;
  }

  #sortedTimes(matches: Uint8Array | undefined): MessageTimes {
    const { messages, replicas } = this.#recording;
    const [sent, lost]: [number[][], number[][]] = [replicas.map(() => []), replicas.map(() => [])];
    const ended: number[] = [];
    for (let row = 0; row < messages.count; row++) {
      if (!this.#isShown(row, matches)) continue;
      const [sender = 0, sentAt = 0] = [messages.from.values[row], messages.sentAt.values[row]];
      sent[sender]?.push(sentAt);
      if (messages.outcome.values[row] === OUTCOME.lost) lost[sender]?.push(sentAt);
      ended.push(this.#endOf(row));
    }
    const sorted = (times: readonly number[]): Float64Array => Float64Array.from(times).sort();
    return { sent: sent.map(sorted), lost: lost.map(sorted), ended: sorted(ended) };
  }

  #endOf(row: number): number {
    const { outcome, sentAt, endedAt } = this.#recording.messages;
    return (outcome.values[row] === OUTCOME.inFlight ? sentAt.values[row] : endedAt.values[row]) ?? 0;
  }

  /** Whether a message is between members, is not a heartbeat, and matches the search, if any. */
  #isShown(row: number, matches: Uint8Array | undefined): boolean {
    const { messages } = this.#recording;
    if (messages.isQuiet.values[row] === 1) return false;
    if (Math.max(messages.from.values[row] ?? 0, messages.to.values[row] ?? 0) >= this.#members) return false;
    return (
      matches === undefined ||
      matches[messages.sent.values[row] ?? 0] === 1 ||
      matches[messages.ended.values[row] ?? 0] === 1
    );
  }

  #update(): void {
    if (this.#eventCount === this.#recording.eventCount) return;
    this.#eventCount = this.#recording.eventCount;
    this.#times = undefined;
    this.#members = this.#recording.replicas.length;
    const { count, sentAt } = this.#recording.messages;
    const groups = Math.ceil(count / ROWS_PER_GROUP);
    this.#earliest = new Float64Array(groups).fill(Number.POSITIVE_INFINITY);
    this.#latest = new Float64Array(groups);
    for (let row = 0; row < count; row++) {
      const group = Math.floor(row / ROWS_PER_GROUP);
      this.#earliest[group] = Math.min(this.#earliest[group] ?? 0, sentAt.values[row] ?? 0);
      this.#latest[group] = Math.max(this.#latest[group] ?? 0, this.#endOf(row));
    }
  }
}

/**
 * Counts the sorted times before `ms` by binary search. A run has up to a million messages, and each frame needs
 * thousands of counts.
 */
export function countBefore(times: Float64Array, ms: number): number {
  return countWhile(times, (time) => time < ms);
}
