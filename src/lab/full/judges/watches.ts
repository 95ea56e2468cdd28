// Checks watches. The history recorded by the witness (a watcher on all keys) must have no gaps, and every other
// watcher must have received the matching events of that history.
import type { RunEvidence } from "../evidence.ts";
import { formatValue } from "./calls.ts";
import { eventsDifferFrom, eventsOutOfOrder } from "./events.ts";
import { isSelected } from "./readings.ts";

/** Every revision after the first changes a key, so a watcher of all keys receives each of them. */
export function brokenHistory({ log }: RunEvidence): readonly string[] {
  const gaps = log.flatMap(({ revision }, at) => {
    const before = log[at - 1]?.revision ?? 1;
    return revision > before + 1 ? [`the history has revision ${revision} right after ${before}`] : [];
  });
  return [...eventsOutOfOrder(log), ...gaps];
}

/** Reports missing, extra and reordered events. A watcher may stop at any time, but never within a revision. */
export function wrongEvents(evidence: RunEvidence): readonly string[] {
  return evidence.watches.flatMap((watch) => {
    const { app, query, batches, progress = 0 } = watch;
    const events = batches.flat();
    const start =
      watch.startRevision ??
      Math.min(events[0]?.revision ?? Number.POSITIVE_INFINITY, firstWriteAfter(evidence, watch.readyAt));
    const reached = events.reduce((newest, { revision }) => Math.max(newest, revision), progress);
    const expected = evidence.log.filter(
      ({ type, key, revision }) =>
        isSelected(key, query) && query.without !== `${type}s` && start <= revision && revision <= reached,
    );
    const splits = batches.flatMap(([first], at) =>
      first && first.revision === batches[at - 1]?.at(-1)?.revision
        ? [`revision ${first.revision} was split across responses`]
        : [],
    );
    const name = `${app}, watching ${formatValue(query)} from revision ${start}`;
    return [...eventsDifferFrom(expected, events), ...splits].map((line) => `${name}: ${line}`);
  });
}

/** The revision of the first write that was invoked after a time. */
function firstWriteAfter({ log, calls }: RunEvidence, ms: number): number {
  return log.find(({ value }) => (calls.get(value)?.invokedAt ?? 0) > ms)?.revision ?? Number.POSITIVE_INFINITY;
}

export function falseCompactions({ watches, compactedAtMost }: RunEvidence): readonly string[] {
  return watches.flatMap(({ app, startRevision = 1, batches, progress = 0, compactRevision }) => {
    const next = Math.max(batches.at(-1)?.at(-1)?.revision ?? startRevision - 1, progress) + 1;
    if (compactRevision === undefined || (next < compactRevision && compactRevision <= compactedAtMost)) return [];
    const limit = `at most ${compactedAtMost} was compacted`;
    return [`${app} needed revision ${next}, and its watch ended with a compaction at ${compactRevision}; ${limit}`];
  });
}
