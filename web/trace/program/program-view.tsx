// The application view of a `keelson/testing` run: a table with one column per app, in which time runs downwards. It
// initially shows only the steps from the failure report. A button switches to the members' timeline.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { seconds } from "../../../src/lab/explain/index.ts";
import { useEnteredLink } from "../link.ts";
import type { LoadedTrace } from "../use-reading.ts";
import { VerdictBadge } from "../verdict-badge.tsx";
import { caveatOf, type Gap, type Row, rowsOf, SHARED_COLUMN, withGaps } from "./rows.ts";

interface ProgramViewProps {
  readonly reading: LoadedTrace;
  readonly query: string;
  readonly runs: JSX.Element | undefined;
  /** Renders the members' timeline with `controls` in its headline. Traces without apps have only this view. */
  readonly children: (controls: JSX.Element | undefined) => JSX.Element;
}

/** The number of rows that a click expands at each end of a collapsed range. */
const ROWS_PER_EXPANSION = 10;
const INITIAL_ROWS_MAX = 200;
/** Calls that take at least this long also show their end time. */
const SLOW_MS = 100;

export function ProgramView({
  reading: { recording, progress },
  query,
  runs,
  children,
}: ProgramViewProps): JSX.Element {
  const isFullyLoaded = progress.state !== "reading" && progress.state !== "stopped" && progress.damage === undefined;
  const rows = useMemo(() => (isFullyLoaded ? rowsOf(recording) : []), [recording, isFullyLoaded]);
  const caveat = useMemo(() => (isFullyLoaded ? caveatOf(recording) : undefined), [recording, isFullyLoaded]);
  const [showsMembers, setShowsMembers] = useState(location.hash !== "");
  useEnteredLink(() => setShowsMembers(location.hash !== ""));
  if (rows.length === 0) return children(runs);
  const controls = (
    <>
      <button type="button" class="button" onClick={() => setShowsMembers(!showsMembers)}>
        {showsMembers ? "Show the apps" : "Show members and messages"}
      </button>
      {runs}
    </>
  );
  if (showsMembers) return children(controls);
  const error = rows.find(({ kind }) => kind === "error");
  return (
    <main class="viewer">
      <div class="headline">
        <div>
          {error && (
            <p class="failures">
              <VerdictBadge verdict="failed" />
            </p>
          )}
          <h1>{error?.text.replace(/^.*?throws /, "") ?? "Application calls"}</h1>
          {caveat !== undefined && <p class="second">{caveat}</p>}
          <p class="second">A bar shows that an app believes it holds a lock. Hatching marks an active fault.</p>
        </div>
        <div class="verdict">{controls}</div>
      </div>
      <StepTable rows={rows} query={query.trim().toLowerCase()} />
    </main>
  );
}

function StepTable({ rows, query }: { readonly rows: readonly Row[]; readonly query: string }): JSX.Element {
  const [unfolded, setUnfolded] = useState<ReadonlySet<Row>>(new Set());
  const chosen = useMemo(() => new Set(chosenRows(rows, query).slice(0, INITIAL_ROWS_MAX)), [rows, query]);
  const parts = withGaps(rows, (row) => chosen.has(row) || unfolded.has(row));
  const apps = new Set([...chosen, ...unfolded].flatMap(({ column }) => (column === SHARED_COLUMN ? [] : column)));
  const columns = [...[...apps].sort(), SHARED_COLUMN];
  const unfold = ({ first: { index }, count }: Gap): void => {
    const hidden = rows.slice(index, index + count);
    setUnfolded(new Set([...unfolded, ...hidden.slice(0, ROWS_PER_EXPANSION), ...hidden.slice(-ROWS_PER_EXPANSION)]));
  };
  return (
    <table class="program-steps">
      <thead>
        <tr>
          {["time", ...columns].map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {parts.map((part) =>
          "count" in part ? (
            <tr key={part.first.index} class="gap">
              <th scope="row">
                <button type="button" class="link" onClick={() => unfold(part)}>
                  {part.count.toLocaleString("en")} more
                </button>
              </th>
              {columns.map((column) => (
                <td
                  key={column}
                  {...cellAttributes(rows.slice(part.first.index, part.first.index + part.count), column)}
                />
              ))}
            </tr>
          ) : (
            <tr key={part.index} data-reported={part.isReported}>
              <th scope="row">{seconds(part.at)}</th>
              {columns.map((column) => (
                <td key={column} {...cellAttributes([part], column)}>
                  {column === part.column && <StepCard {...part} />}
                </td>
              ))}
            </tr>
          ),
        )}
      </tbody>
    </table>
  );
}

function chosenRows(rows: readonly Row[], query: string): readonly Row[] {
  if (query !== "")
    return rows.filter(({ column, text, result, site }) =>
      [column, text, result, site].join(" ").toLowerCase().includes(query),
    );
  const reported = rows.filter(({ isReported }) => isReported);
  return reported.length > 0 ? reported : rows;
}

/** Returns a cell's lock and fault markers. A marker is set only if it applies to all the given rows. */
function cellAttributes(rows: readonly Row[], column: string): Record<string, string | true | undefined> {
  const holds = rows.every(({ locks }) => locks.get(column)?.length);
  return {
    "data-holds": holds || undefined,
    "data-faulty": rows.every(({ at, faultEnds }) => at < (faultEnds.get(column) ?? 0)) || undefined,
    title: holds ? `${column} holds ${rows[0]?.locks.get(column)?.join(", ")}` : undefined,
  };
}

function StepCard({ kind, text, result, isFailed, site, at, endedAt = at }: Row): JSX.Element {
  return (
    <p data-kind={kind} data-failed={isFailed}>
      <span>
        {text}
        {kind === "call" && <b> → {result ?? "no result"}</b>}
        {kind === "call" && endedAt - at >= SLOW_MS && `, at ${seconds(endedAt)}`}
      </span>
      {site !== undefined && <small title={site}>{site.replace(/^.*[\\/]/, "")}</small>}
    </p>
  );
}
