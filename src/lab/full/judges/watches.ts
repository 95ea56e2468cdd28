// The judges of watches: the witness's history has no gaps, and every other watcher received its part of it.
import type { RunEvidence } from "../evidence.ts";
import { eventsDifferFrom, eventsOutOfOrder } from "./events.ts";

/** Every revision after the first changes a key, so a watcher of all keys receives each of them. */
export function brokenHistory({ log }: RunEvidence): readonly string[] {
  const gaps = log.flatMap(({ revision }, at) => {
    const before = log[at - 1]?.revision ?? 1;
    return revision > before + 1 ? [`the history has revision ${revision} right after ${before}`] : [];
  });
  return [...eventsOutOfOrder(log), ...gaps];
}

/** A watcher may end at any time, but only between revisions. */
export function wrongEvents({ watches, log }: RunEvidence): readonly string[] {
  return watches.flatMap(({ app, area, startRevision, batches }) => {
    const events = batches.flat();
    const reached = events.reduce((newest, { revision }) => Math.max(newest, revision), 0);
    const due = log.filter(
      ({ key, revision }) => key.startsWith(area) && startRevision <= revision && revision <= reached,
    );
    const splits = batches.flatMap(([first], at) =>
      first && first.revision === batches[at - 1]?.at(-1)?.revision ? [`revision ${first.revision} came in parts`] : [],
    );
    const name = `${app}, watching ${area} from revision ${startRevision}`;
    return [...eventsDifferFrom(due, events), ...splits].map((line) => `${name}: ${line}`);
  });
}

export function falseCompactions({ watches, compactedAtMost }: RunEvidence): readonly string[] {
  return watches.flatMap(({ app, startRevision, batches, compactRevision }) => {
    const next = (batches.at(-1)?.at(-1)?.revision ?? startRevision - 1) + 1;
    if (compactRevision === undefined || (next < compactRevision && compactRevision <= compactedAtMost)) return [];
    const limit = `at most ${compactedAtMost} was compacted`;
    return [`${app} needed revision ${next}, and its watch ended with a compaction at ${compactRevision}; ${limit}`];
  });
}
