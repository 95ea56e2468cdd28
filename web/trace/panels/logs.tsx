// The members' logs at the cursor, side by side: the same entry of all logs is in one column, so that differences can
// be seen.
import type { CSSProperties, JSX } from "preact";
import type { Recording } from "../../../src/lab/explain/index.ts";
import type { RunView, TracedReplica, TraceEntry, TraceNodeId } from "../../../src/lab/trace/index.ts";
import { entryStatusOf } from "../../shared/log-entry.ts";
import { Entry } from "../../shared/log-row.tsx";
import { termColour } from "../../shared/term-colour.ts";

export interface LogsProps {
  readonly recording: Recording;
  readonly members: readonly TraceNodeId[];
  readonly view: RunView;
  readonly onPick: (replica: TraceNodeId, index: number) => void;
}

const COLLAPSED_ENTRIES_MAX = 4;
/** More columns would leave no room for an entry's text. Folded older entries take up one of them. */
const COLUMNS_MAX = 4;

/** Whether any member has reported its log. */
export function hasLogs({ replicas }: RunView): boolean {
  return Object.values(replicas).some(({ log }) => log !== undefined);
}

export function Logs({ recording, members, view, onPick }: LogsProps): JSX.Element {
  const replicas = members.filter((member) => recording.programKindOf(member) === undefined);
  const last = Math.max(0, ...replicas.map((replica) => lastIndexOf(view.replicas[replica])));
  const columns = last > COLUMNS_MAX ? COLUMNS_MAX - 1 : COLUMNS_MAX;
  const first = Math.max(1, last - columns + 1);
  const indexes = Array.from({ length: Math.min(columns, last) }, (_, offset) => first + offset);
  const leader = newestLeader(view);
  const slots = { "--columns": columns, "--slivers": first > 1 ? "34px" : "0px" } as CSSProperties;
  return (
    <div class="logs" style={slots}>
      <div class="log indexes" aria-hidden="true">
        <b />
        <span>{hiddenIndexesText(first)}</span>
        {indexes.map((index) => (
          <span key={index}>{index}</span>
        ))}
      </div>
      {replicas.map((replica) => (
        <ReplicaLog
          key={replica}
          recording={recording}
          replica={replica}
          indexes={indexes}
          last={last}
          onPick={onPick}
          view={view.replicas[replica]}
          leader={leader}
        />
      ))}
    </div>
  );
}

function ReplicaLog({
  recording,
  replica,
  view,
  leader,
  indexes,
  last,
  onPick,
}: {
  readonly recording: Recording;
  readonly replica: TraceNodeId;
  readonly view: TracedReplica | undefined;
  readonly leader: TracedReplica | undefined;
  readonly indexes: readonly number[];
  readonly last: number;
  readonly onPick: LogsProps["onPick"];
}): JSX.Element {
  const end = lastIndexOf(view);
  const [first = 1] = indexes;
  const label = `Log of ${replica}`;
  if (view?.log === undefined) {
    return (
      <section class="log" aria-label={label}>
        <b>{replica}</b>
        <span class="remark">{view?.commitIndex === undefined ? "log unknown" : "empty"}</span>
      </section>
    );
  }
  if (end < first) {
    return (
      <section class="log" aria-label={label} data-status={view.status}>
        <b>{replica}</b>
        <span class="remark">{end === 0 ? "empty" : `ends at ${end}: ${last - end} entries behind`}</span>
      </section>
    );
  }
  return (
    <section class="log" aria-label={label} data-status={view.status}>
      <b>{replica}</b>
      <CollapsedEntries recording={recording} view={view} before={first} />
      {indexes.map((index) => {
        if (index > end) return <span key={index} />;
        const entry = entryAt(recording, view, index);
        if (entry === undefined) {
          return (
            <span key={index} class="entry in-snapshot" data-colour={0}>
              snapshot
            </span>
          );
        }
        return (
          <button type="button" key={index} class="plain" onClick={() => onPick(replica, index)}>
            <Entry entry={entry} status={entryStatusOf(entry, view, leader)} />
          </button>
        );
      })}
    </section>
  );
}

/** The entries before the first column, as thin stripes. */
function CollapsedEntries({
  recording,
  view,
  before,
}: {
  readonly recording: Recording;
  readonly view: TracedReplica;
  readonly before: number;
}): JSX.Element {
  const indexes = Array.from(
    { length: Math.min(COLLAPSED_ENTRIES_MAX, before - 1) },
    (_, offset) => before - 1 - offset,
  ).reverse();
  return (
    <span class="slivers" aria-hidden="true">
      {indexes.map((index) => (
        <i key={index} data-colour={termColour(entryAt(recording, view, index)?.term)} />
      ))}
    </span>
  );
}

/** An entry of a log. If it was compacted, it is looked up in the recording. */
function entryAt(recording: Recording, { log }: TracedReplica, index: number): TraceEntry | undefined {
  if (log !== undefined && index > log.snapshotIndex) return log.entries[index - log.snapshotIndex - 1];
  const commit = recording.entries.commitOf(index);
  return commit && recording.entries.origin(commit)?.entry;
}

function lastIndexOf(view: TracedReplica | undefined): number {
  return view?.log === undefined ? 0 : view.log.snapshotIndex + view.log.entries.length;
}

/** The leader with the highest term. */
function newestLeader({ replicas }: RunView): TracedReplica | undefined {
  const leaders = Object.values(replicas).filter(({ role, status }) => role === "leader" && status === "up");
  return leaders.toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0))[0];
}

/** The range of the indexes before the first column. */
function hiddenIndexesText(firstShown: number): string {
  if (firstShown > 2) return `1–${firstShown - 1}`;
  return firstShown === 2 ? "1" : "";
}
