// The steps of a program under `keelson/testing`, as the rows of a table with a column for each app.
import type { Recording } from "../../../src/lab/explain/index.ts";
import { type ProgramStep, STEP_TOPICS } from "../../../src/lab/trace/index.ts";

export interface Row extends Omit<ProgramStep, "kind"> {
  readonly kind: ProgramStep["kind"] | "output";
  readonly index: number;
  readonly at: number;
  readonly column: string;
  readonly text: string;
  /** The locks that each app believes it holds after this step. */
  readonly locks: ReadonlyMap<string, readonly string[]>;
  /** When the last fault of each column ends. */
  readonly faultEnds: ReadonlyMap<string, number>;
}

/** Consecutive rows that aren't shown. */
export interface Gap {
  readonly first: Row;
  count: number;
}

/** The name of the column for members, services and the test body. It is not a valid process name. */
export const SHARED_COLUMN = "test and cluster";

/** Empty if the trace has no steps. */
export function rowsOf({ events, run }: Recording): readonly Row[] {
  if (run?.programs === undefined) return [];
  const kinds = new Map(run.programs.map(({ name, kind }) => [name, kind]));
  const rows: Row[] = [];
  let locks: Row["locks"] = new Map();
  let faultEnds: Row["faultEnds"] = new Map();
  for (const event of events) {
    if (event.type === "kill") locks = new Map(locks).set(event.replica, []);
    if (event.type !== "annotation" && event.type !== "replica-output") continue;
    const { at, replica = "" } = event;
    const step = event.type === "annotation" ? event.step : undefined;
    if (step === undefined && (event.type === "annotation" || !kinds.has(replica))) continue;
    const column = kinds.get(replica) === "app" ? replica : SHARED_COLUMN;
    if (step?.lock !== undefined) {
      const others = locks.get(column)?.filter((name) => name !== step.lock) ?? [];
      locks = new Map(locks).set(column, step.kind === "acquire" ? [...others, step.lock] : others);
    }
    if (step?.kind === "fault" && column !== SHARED_COLUMN)
      faultEnds = new Map(faultEnds).set(column, Math.max(step.endedAt ?? at, faultEnds.get(column) ?? at));
    const text = column === SHARED_COLUMN ? `${replica} ${event.text}` : event.text;
    rows.push({ kind: "output", ...step, index: rows.length, at, column, text, locks, faultEnds });
  }
  return rows.some(({ kind }) => kind !== "output") ? rows : [];
}

/** Returns the failure report's caveat, which says that its steps are a guess or that none were found. */
export function caveatOf({ events }: Recording): string | undefined {
  const annotations = events.filter((event) => event.type === "annotation");
  return annotations.find(({ topic }) => topic === STEP_TOPICS.advice)?.text;
}

export function withGaps(rows: readonly Row[], isShown: (row: Row) => boolean): readonly (Row | Gap)[] {
  const parts: (Row | Gap)[] = [];
  for (const row of rows) {
    const last = parts.at(-1);
    if (isShown(row)) parts.push(row);
    else if (last !== undefined && "count" in last) last.count++;
    else parts.push({ first: row, count: 1 });
  }
  return parts;
}
