// The order of a file's events. Usually it is the order of the lines. If the files of several clients were
// concatenated, `:index` or `:time` determines it.

import { HistoryFormatError } from "./format-error.ts";
import type { HistoryEvent } from "./history-event.ts";
import { clockOf, compareTimes, type Time } from "./times.ts";

/** The fields that order an event. */
export type Stamp = Pick<HistoryEvent, "index" | "time" | "line">;

/**
 * Returns a logical time for each event, or undefined if the events are already in order. Indices take precedence over
 * timestamps, because the clocks of different machines are slightly skewed. Throws HistoryFormatError if the events are
 * out of order and lack the fields needed to sort them.
 */
export function clockOfEvents(stamps: readonly Stamp[]): readonly number[] | undefined {
  const indices = stamps.map(({ index }) => index).filter((index) => index !== undefined);
  const isIndexed = indices.length === stamps.length && new Set(indices).size === indices.length;
  if (isIndexed) return firstDescent(indices, (left, right) => left - right) === undefined ? undefined : indices;
  const times = stamps.map(({ time }) => time).filter((time) => time !== undefined);
  const isTimed = times.length === stamps.length;
  if (isTimed) return firstDescent(times, compareTimes) === undefined ? undefined : clockOf(times);
  const indexed = stamps.filter(({ index }) => index !== undefined);
  const backwards = firstDescent(indices, (left, right) => left - right);
  if (backwards !== undefined) throw disorder(indexed[backwards], "index");
  const timed = stamps.filter(({ time }) => time !== undefined);
  const earlier = firstDescent<Time>(times, compareTimes);
  if (earlier !== undefined) throw disorder(timed[earlier], "time");
  return undefined;
}

/** Returns the index of the first item that is smaller than its predecessor. */
function firstDescent<T>(list: readonly T[], compare: (left: T, right: T) => number): number | undefined {
  const found = list.findIndex((item, place) => place > 0 && compare(item, list[place - 1] ?? item) < 0);
  return found === -1 ? undefined : found;
}

function disorder(stamp: Stamp | undefined, name: "index" | "time"): HistoryFormatError {
  const reason = `:${name} decreases here, and not every event has a :time; merge the client histories in time order`;
  return new HistoryFormatError(stamp?.line ?? 1, reason);
}
