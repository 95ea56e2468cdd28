// The verdict on clients and watchers: the history is linearizable, no acknowledged write is lost or applied twice, and watchers miss nothing.
import { checkHistory, keyValueModel } from "../../src/lab/checker/index.ts";
import { KEY_PREFIX, MARKER_PREFIX, type RecordedOperation } from "./clients.ts";
import type { Gap, SeenEvent } from "./watchers.ts";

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
    ...outOfOrder(log),
    ...evidence.watchers.flatMap((events, index) =>
      differsFrom(log, events).map((what) => `watcher ${index}: ${what}`),
    ),
    ...lostOrTwice(evidence, log),
    ...evidence.stores.flatMap((store, index) =>
      differsFromReplay(log, store).map((what) => `member ${index}: ${what}`),
    ),
    ...notLinearizable(evidence, log),
  ];
}

/** Revisions never go back, and a key changes once in a revision at most. */
function outOfOrder(log: readonly SeenEvent[]): readonly string[] {
  const found: string[] = [];
  let newest = 0;
  let keys = new Set<string>();
  for (const { revision, key } of log) {
    if (revision > newest) keys = new Set();
    if (revision < newest || keys.has(key))
      found.push(`the history has ${key} of revision ${revision} after ${newest}`);
    keys.add(key);
    newest = Math.max(newest, revision);
  }
  return found.slice(0, 5);
}

function differsFrom(log: readonly SeenEvent[], events: readonly SeenEvent[]): readonly string[] {
  const at = Array.from({ length: Math.max(log.length, events.length) }).findIndex(
    (_, index) => show(log[index]) !== show(events[index]),
  );
  return at === -1 ? [] : [`event ${at} should be ${show(log[at])}, is ${show(events[at])}`];
}

function show(event: SeenEvent | undefined): string {
  return event === undefined ? "missing" : `${event.revision} ${event.type} ${event.key} ${event.value}`;
}

/** What a watcher saw that now and then fell behind the compacted revision. */
export interface Napper {
  readonly events: readonly SeenEvent[];
  readonly gaps: readonly Gap[];
}

/**
 * It may miss what it was told to be lost, up to the compacted revision, and nothing else. It is told so only when it asked for what was
 * compacted: `compacted` is the newest revision that any client asked to compact.
 */
export function napperViolations(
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
    ...differsFrom(due, events),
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
  const revisions = new Map<string, number[]>();
  for (const { type, key, value, revision } of log) {
    if (type !== "put" || !isOurs(key)) continue;
    const list = revisions.get(value);
    if (list === undefined) revisions.set(value, [revision]);
    else list.push(revision);
  }
  return revisions;
}

function differsFromReplay(log: readonly SeenEvent[], store: ReadonlyMap<string, string>): readonly string[] {
  const replayed = new Map<string, string>();
  for (const { type, key, value } of log) {
    if (type === "put") replayed.set(key, value);
    else replayed.delete(key);
  }
  const keys = [...new Set([...replayed.keys(), ...store.keys()])].filter(isOurs);
  return keys
    .filter((key) => replayed.get(key) !== store.get(key))
    .map((key) => `${key} is ${store.get(key) ?? "absent"}, should be ${replayed.get(key) ?? "absent"}`);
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
