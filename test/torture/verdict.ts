// The verdict on clients and watchers: the history is linearizable, no acknowledged write is lost or applied twice, and
// watchers miss nothing.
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
  /** By which text each write is found among the events. */
  readonly marks: ReadonlyMap<RecordedOperation, string>;
  /** What each watcher was told, from the first revision to the last. */
  readonly watchers: readonly (readonly SeenEvent[])[];
  /** The store at the end, as each member gives it: values by key. */
  readonly stores: readonly ReadonlyMap<string, string>[];
}

/** Everything that is wrong, one line each; none: all is well. */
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

/** What a watcher saw that now and then fell behind the compacted revision. */
export interface Napper {
  readonly events: readonly SeenEvent[];
  readonly gaps: readonly Gap[];
}

/**
 * It may miss what it was told to be lost, up to the compacted revision, and nothing else. It is told so only when it
 * asked for what was compacted: `compacted` is the newest revision that any client asked to compact.
 */
export function laggingWatcherViolations(
  { events, gaps }: Napper,
  log: readonly SeenEvent[],
  compacted: number,
): readonly string[] {
  const wrong = gaps.filter(({ from, to }) => from >= to || to > compacted);
  const isLost = (revision: number): boolean => gaps.some(({ from, to }) => from <= revision && revision <= to);
  const due = log.filter(({ revision }) => !isLost(revision));
  return [
    ...wrong.map(
      ({ from, to }) => `asked from ${from} on, it was told that ${to} is compacted; at most ${compacted} is`,
    ),
    ...eventsDifferFrom(due, events),
  ].slice(0, 5);
}

/** Every acknowledged write is in the history at just the revision that was answered, and no write is there twice. */
function lostOrTwice({ marks }: Evidence, log: readonly SeenEvent[]): readonly string[] {
  const found: string[] = [];
  const revisions = revisionsByMark(log);
  for (const [mark, list] of revisions) {
    if (list.length > 1) found.push(`${mark} was written at revisions ${list.join(", ")}`);
  }
  for (const [{ returned, process, input }, mark] of marks) {
    if (returned === undefined || revisions.get(mark)?.includes(returned.revision ?? 0) === true) continue;
    const where = revisions.get(mark)?.join() ?? "nowhere";
    found.push(
      `lost: ${process} was told that ${input.kind} ${mark} is at revision ${returned.revision}; it is ${where}`,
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
    // Where a write of unknown outcome took effect, if it did, the store's history tells; it is checked, not believed.
    placeOf: (operation) => operation.returned?.revision ?? revisions.get(marks.get(operation) ?? "")?.[0],
  });
  if (result.verdict === "linearizable") return [];
  if (result.verdict === "unknown") return [`linearizability is unknown: ${result.reason}`];
  return result.violations.map(({ explanation }) => `not linearizable:\n${explanation}`);
}
