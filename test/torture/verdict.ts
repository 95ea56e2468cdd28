// Checks the observations of clients and watchers: the history must be linearizable, no acknowledged write may be lost
// or applied twice, and watchers must not miss events.
import { checkHistory, keyValueModel } from "../../src/lab/checker/index.ts";
import {
  eventsDifferFrom,
  eventsOutOfOrder,
  revisionsByValue,
  type SeenEvent,
  valuesDifferFrom,
} from "../../src/lab/full/judges/events.ts";
import { KEY_PREFIX, MARKER_PREFIX, type RecordedOperation } from "./clients.ts";
import type { Gap } from "./watchers.ts";

export interface Evidence {
  readonly history: readonly RecordedOperation[];
  /** The unique value that identifies each write among the events. */
  readonly marks: ReadonlyMap<RecordedOperation, string>;
  /** The events that each watcher received, from the first revision to the last. */
  readonly watchers: readonly (readonly SeenEvent[])[];
  /** Each member's final keys and values. */
  readonly stores: readonly ReadonlyMap<string, string>[];
}

/** Returns a description of each violation. The list is empty if all checks pass. */
export function violations(evidence: Evidence): readonly string[] {
  const log = [...evidence.watchers].sort((left, right) => right.length - left.length)[0] ?? [];
  return [
    ...eventsOutOfOrder(log),
    ...evidence.watchers.flatMap((events, index) =>
      eventsDifferFrom(log, events).map((what) => `watcher ${index}: ${what}`),
    ),
    ...lostOrTwice(evidence, log),
    ...evidence.stores.flatMap((store, index) =>
      differsFromReplay(log, store).map((what) => `member ${index}: ${what}`),
    ),
    ...notLinearizable(evidence, log),
  ];
}

/** The observations of a watcher that pauses, and therefore sometimes falls behind the compacted revision. */
export interface LaggingWatcher {
  readonly events: readonly SeenEvent[];
  readonly gaps: readonly Gap[];
}

/**
 * Checks that a lagging watcher missed only the revisions that the server reported as compacted, and that each such
 * report was justified. `compacted` is the highest revision for which any client requested a compaction.
 */
export function laggingWatcherViolations(
  { events, gaps }: LaggingWatcher,
  log: readonly SeenEvent[],
  compacted: number,
): readonly string[] {
  const wrong = gaps.filter(({ from, to }) => from >= to || to > compacted);
  const isLost = (revision: number): boolean => gaps.some(({ from, to }) => from <= revision && revision <= to);
  const due = log.filter(({ revision }) => !isLost(revision));
  return [
    ...wrong.map(
      ({ from, to }) =>
        `a watch from revision ${from} was cancelled as compacted at ${to} (highest compaction: ${compacted})`,
    ),
    ...eventsDifferFrom(due, events),
  ].slice(0, 5);
}

/**
 * Checks that every acknowledged write is in the history at its acknowledged revision, and that no write appears twice.
 */
function lostOrTwice({ marks }: Evidence, log: readonly SeenEvent[]): readonly string[] {
  const found: string[] = [];
  const revisions = revisionsByMark(log);
  for (const [mark, list] of revisions) {
    if (list.length > 1) found.push(`${mark} was written at revisions ${list.join(", ")}`);
  }
  for (const [{ returned, process, input }, mark] of marks) {
    if (returned === undefined || revisions.get(mark)?.includes(returned.revision ?? 0) === true) continue;
    const where = revisions.get(mark)?.join() ?? "none";
    found.push(
      `lost: ${input.kind} ${mark} by ${process} was acknowledged at revision ${returned.revision} ` +
        `(in the history: ${where})`,
    );
  }
  return found.slice(0, 10);
}

function revisionsByMark(log: readonly SeenEvent[]): ReadonlyMap<string, readonly number[]> {
  return revisionsByValue(log.filter(({ key }) => isOurs(key)));
}

function differsFromReplay(log: readonly SeenEvent[], store: ReadonlyMap<string, string>): readonly string[] {
  const ours = new Map([...store].filter(([key]) => isOurs(key)));
  return valuesDifferFrom(
    log.filter(({ key }) => isOurs(key)),
    ours,
  );
}

function isOurs(key: string): boolean {
  return key.startsWith(KEY_PREFIX) || key.startsWith(MARKER_PREFIX);
}

function notLinearizable({ history, marks }: Evidence, log: readonly SeenEvent[]): readonly string[] {
  const revisions = revisionsByMark(log);
  const result = checkHistory({
    model: keyValueModel({ absent: null }),
    history,
    // The store's history gives the revision of a write with an unknown outcome. The checker verifies this hint.
    placeOf: (operation) => operation.returned?.revision ?? revisions.get(marks.get(operation) ?? "")?.[0],
  });
  if (result.verdict === "linearizable") return [];
  if (result.verdict === "unknown") return [`linearizability is unknown: ${result.reason}`];
  return result.violations.map(({ explanation }) => `not linearizable:\n${explanation}`);
}
