// The order of a file's events. Usually it is the order of the lines. If the files of several clients were
// concatenated, `:index` or `:time` determines it.

import { HistoryFormatError } from "./format-error.ts";
import type { HistoryEvent } from "./history-event.ts";
import { compareTimes, type Time, toComparableTimes } from "./times.ts";

/** The fields that order an event. */
export type OrderFields = Pick<HistoryEvent, "index" | "time" | "line">;

/**
 * Returns a logical time for each event, or undefined if the events are already in order. Indices take precedence over
 * timestamps, because the clocks of different machines are slightly skewed. Throws HistoryFormatError if the events are
 * out of order and lack the fields needed to sort them.
 */
export function logicalEventTimes(events: readonly OrderFields[]): readonly number[] | undefined {
  const indices = events.map(({ index }) => index).filter((index) => index !== undefined);
  const isIndexed = indices.length === events.length && new Set(indices).size === indices.length;
  if (isIndexed) return firstDescent(indices, (left, right) => left - right) === undefined ? undefined : indices;
  const times = events.map(({ time }) => time).filter((time) => time !== undefined);
  const isTimed = times.length === events.length;
  if (isTimed) return firstDescent(times, compareTimes) === undefined ? undefined : toComparableTimes(times);
  const indexed = events.filter(({ index }) => index !== undefined);
  const indexDescent = firstDescent(indices, (left, right) => left - right);
  if (indexDescent !== undefined) throw outOfOrderError(indexed[indexDescent], "index");
  const timed = events.filter(({ time }) => time !== undefined);
  const timeDescent = firstDescent<Time>(times, compareTimes);
  if (timeDescent !== undefined) throw outOfOrderError(timed[timeDescent], "time");
  return undefined;
}

/** Returns the index of the first item that is smaller than its predecessor. */
function firstDescent<T>(list: readonly T[], compare: (left: T, right: T) => number): number | undefined {
  const found = list.findIndex((item, index) => index > 0 && compare(item, list[index - 1] ?? item) < 0);
  return found === -1 ? undefined : found;
}

function outOfOrderError(event: OrderFields | undefined, name: "index" | "time"): HistoryFormatError {
  const reason = `:${name} decreases here, and not every event has a :time; merge the client histories in time order`;
  return new HistoryFormatError(event?.line ?? 1, reason);
}
