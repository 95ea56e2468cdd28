// The cluster at one moment: a row for each member, with its links, its role and timer, its log and its stored values.
import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { GaugeReading } from "../../../src/lab/simulator/index.ts";
import type { TracedReplica, TraceEntry } from "../../../src/lab/trace/index.ts";
import { entryStatusOf } from "../../shared/log-entry.ts";
import { Entry } from "../../shared/log-row.tsx";
import { MemberLabel } from "../../shared/member-label.tsx";
import { termColour } from "../../shared/term-colour.ts";
import type { Anomaly } from "../bugs/anomalies.ts";
import type { Selection } from "../suggestions.ts";
import { columnsFor, formatIndexRange, isHousekeeping, type LogColumn } from "./log-columns.ts";
import { type MessageChip, type Moment, roleOf } from "./moment.ts";
import { NetworkView, type NetworkViewProps } from "./network.tsx";
import type { Request } from "./requests.ts";
import { type StatusNote, statusNoteFor } from "./status-notes.ts";

export interface StageProps {
  readonly moment: Moment;
  readonly chips: readonly MessageChip[];
  readonly requests: readonly Request[];
  /** The user-visible failures up to the displayed time. */
  readonly harms: readonly Anomaly[];
  /**
   * Set while a lesson asks a question. Hides the number of votes or copies needed, and which entries will be replaced.
   */
  readonly hidesVerdicts: boolean;
  readonly selection: Selection | undefined;
  readonly select: (selection: Selection | undefined) => void;
  readonly cutLink: NetworkViewProps["cutLink"];
}

/** The bounds on a row's height, in px. The minimum leaves space for seven members. */
const ROW_MAX = 99;
const ROW_MIN = 40;
/** The width of the remark after the newest entry: "1 of 3 copies". */
const REMARK_WIDTH = 108;
const STORE_WIDTH = 112;
const VALUE_HEIGHT = 16;

const NARROW_BELOW_PX = 560;
const WIDE_FROM_PX = 1000;

export function Stage(props: StageProps): JSX.Element {
  const { moment, chips, selection, select, cutLink } = props;
  const { members, view } = moment;
  const [stage, size] = useSize();
  const isNarrow = size.width < NARROW_BELOW_PX;
  const { network, member } = columnWidths(size.width);
  const rowHeight = Math.max(ROW_MIN, Math.min(ROW_MAX, Math.floor((size.height - 20) / Math.max(1, members.length))));
  const views = members.flatMap((id) => view.replicas[id] ?? []);
  const columns = columnsFor(views, {
    width: size.width - network - member - (isNarrow ? 0 : REMARK_WIDTH + STORE_WIDTH),
    isNarrow,
  });
  const valuesMax = isNarrow ? 2 : Math.floor((rowHeight - 4) / VALUE_HEIGHT);
  return (
    <section
      class="stage"
      aria-label="The members"
      ref={stage}
      data-is-narrow={isNarrow || undefined}
      style={{
        "--network": `${network}px`,
        "--member": `${member}px`,
        "--store": `${STORE_WIDTH}px`,
        "--row": `${rowHeight}px`,
      }}
    >
      <div class="heads" aria-hidden="true">
        <span>Network</span>
        <span>{isNarrow ? "Member" : "Member, election timer"}</span>
        <span class="log-head">Log</span>
        <Columns columns={columns}>{(column) => <span class="number">{formatIndexRange(column)}</span>}</Columns>
        <span class="store-head">Stored values</span>
      </div>
      <ul class="rows">
        {members.map((id) => (
          <Row key={id} {...props} id={id} columns={columns} isNarrow={isNarrow} valuesMax={valuesMax} />
        ))}
      </ul>
      <NetworkView
        moment={moment}
        chips={chips}
        selection={selection}
        select={select}
        cutLink={cutLink}
        rowHeight={rowHeight}
        width={network}
        isNarrow={isNarrow}
      />
    </section>
  );
}

interface RowProps extends StageProps {
  readonly id: string;
  readonly columns: readonly LogColumn[];
  readonly isNarrow: boolean;
  /** The number of lines that fit into the row. */
  readonly valuesMax: number;
}

function Row(props: RowProps): JSX.Element {
  const { id, moment, requests, selection, select, isNarrow, valuesMax } = props;
  const { view, cutOff, readings, at } = moment;
  const replica = view.replicas[id];
  const reading = readings.latestAt(id, at);
  const note = statusNoteFor(id, moment, props);
  const isSelected = selection?.kind === "member" && selection.member === id;
  const waiting = requests.filter(({ member, answer }) => member === id && answer === undefined);
  return (
    <li
      class={cutOff.has(id) ? "row hatched" : "row"}
      data-row={id}
      data-status={replica?.status}
      data-is-harm={note?.isHarm}
    >
      <button
        type="button"
        class="member-button"
        aria-pressed={isSelected}
        data-member={id}
        onClick={() => select(isSelected ? undefined : { kind: "member", member: id })}
      >
        <MemberLabel name={id} role={roleOf(replica)} term={replica?.term} isShort={isNarrow} />
        {reading?.timerDue !== undefined && <Timer ms={reading.timerDue - at} longestMs={reading.timeoutMaxMs} />}
        {waiting.length > 0 && (
          <span class="callers" aria-hidden="true">
            {waiting.map(({ operation }) => operation.invoked.client).join(" ")}
          </span>
        )}
        {cutOff.has(id) && <span class="for-readers">, cut off from the majority</span>}
      </button>
      <div class="holdings">
        <Log {...props} />
        {note !== undefined && <StatusNoteText {...note} />}
        <Store store={reading?.store} linesMax={valuesMax} />
      </div>
    </li>
  );
}

/** Shows the time left on an election timer. All bars share one scale, so the shortest expires first. */
function Timer({ ms, longestMs }: { readonly ms: number; readonly longestMs: number }): JSX.Element {
  const left = Math.max(0, ms);
  return (
    <span class="timer" aria-hidden="true">
      <span class="left">{Math.ceil(left)} ms</span>
      <span class="bar">
        <i style={{ width: `${Math.min(100, (100 * left) / longestMs)}%` }} />
      </span>
    </span>
  );
}

/** One cell for each column, in the same place in every row. */
function Columns({
  columns,
  children,
}: {
  readonly columns: readonly LogColumn[];
  readonly children: (column: LogColumn) => JSX.Element | null;
}): JSX.Element {
  return (
    <div class="log">
      {columns.map((column) => (
        <div key={column.to} class="cell" style={{ width: `${column.width}px` }}>
          {children(column)}
        </div>
      ))}
    </div>
  );
}

function Log({ id, columns, moment, harms, hidesVerdicts, select }: RowProps): JSX.Element {
  const { view, leader = "", readings, at } = moment;
  const replica = view.replicas[id];
  const leading = hidesVerdicts ? undefined : view.replicas[leader];
  const isLost = ({ operation }: TraceEntry) =>
    harms.some((anomaly) => anomaly.kind === "lost-write" && anomaly.operation.invoked.operation === operation);
  return (
    <Columns columns={columns}>
      {(column) => {
        const within = replica?.log?.entries.filter(({ index }) => index >= column.from && index <= column.to) ?? [];
        const [entry] = within;
        if (replica === undefined || entry === undefined) return null;
        if (column.isFolded) return <CollapsedEntries entries={within} replica={replica} />;
        const isIneffective = readings.isIneffective(entry, at);
        return (
          <button
            type="button"
            class="entry-button"
            tabIndex={-1}
            data-is-ineffective={isIneffective || undefined}
            data-is-harm={isLost(entry) || undefined}
            onClick={() => select({ kind: "entry", member: id, index: entry.index })}
          >
            <Entry
              entry={isHousekeeping(entry) ? { ...entry, text: "internal" } : entry}
              status={entryStatusOf(entry, replica, leading)}
            />
            {isIneffective && <span class="effect">no effect</span>}
          </button>
        );
      }}
    </Columns>
  );
}

/** Up to four thin bars for entries that are folded. */
function CollapsedEntries({
  entries,
  replica,
}: {
  readonly entries: readonly TraceEntry[];
  readonly replica: TracedReplica;
}): JSX.Element {
  const { length } = entries;
  const count = length === 1 ? "1 entry" : `${length} entries`;
  const shown =
    length <= 4 ? entries : [0, 1, 2, 3].flatMap((at) => entries[Math.floor((at * (length - 1)) / 3)] ?? []);
  return (
    <span class="slivers" title={entries.every(isHousekeeping) ? `${count} internal` : count}>
      {shown.map((entry) => (
        <i
          key={entry.index}
          data-colour={termColour(entry.term)}
          data-is-uncommitted={!entryStatusOf(entry, replica).isCommitted || undefined}
        />
      ))}
    </span>
  );
}

function StatusNoteText({ text, tally }: StatusNote): JSX.Element {
  return (
    <span class="remark">
      {tally !== undefined && (
        <span class="tally" aria-hidden="true" data-colour={termColour(tally.term)}>
          {Array.from({ length: tally.needed }, (_, at) => (
            <i key={at} data-is-there={at < tally.count || undefined} />
          ))}
        </span>
      )}
      {text}
    </span>
  );
}

/** Shows a member's stored values. `store` is undefined while the member is down. */
function Store({ store, linesMax }: { readonly store: GaugeReading["store"]; readonly linesMax: number }): JSX.Element {
  const { values = [], keyCount = 0 } = store ?? {};
  const shown = values.slice(0, keyCount > linesMax ? linesMax - 1 : linesMax);
  return (
    <div class="store">
      {store !== undefined && <span class="for-readers">Stored values: </span>}
      {shown.map(([key, value]) => (
        <code key={key} title={`${key}=${value}`}>
          {key}={value}
        </code>
      ))}
      {keyCount > shown.length && <span class="quiet">{keyCount - shown.length} more</span>}
      {store?.keyCount === 0 && <span class="quiet none">none</span>}
    </div>
  );
}

function useSize(): [{ current: HTMLElement | null }, { readonly width: number; readonly height: number }] {
  const element = useRef<HTMLElement>(null);
  const [size, setSize] = useState({ width: 1000, height: 500 });
  useLayoutEffect(() => {
    const { current } = element;
    if (current === null) return undefined;
    const measure = () => setSize({ width: current.clientWidth, height: current.clientHeight });
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(current);
    return () => observer.disconnect();
  }, []);
  return [element, size];
}

/** The widths of the two columns left of the logs, in px. */
function columnWidths(stageWidth: number): { readonly network: number; readonly member: number } {
  if (stageWidth < NARROW_BELOW_PX) return { network: 54, member: 108 };
  if (stageWidth < WIDE_FROM_PX) return { network: 156, member: 178 };
  return { network: 216, member: 186 };
}
