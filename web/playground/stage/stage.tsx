// The cluster at one moment: a row for each member, with its links, its role and timer, its log and its stored values.
import type { JSX } from "preact";
import type { GaugeReading } from "../../../src/lab/simulator/index.ts";
import type { TracedReplica, TraceEntry } from "../../../src/lab/trace/index.ts";
import { entryStatusOf } from "../../shared/log-entry.ts";
import { Entry } from "../../shared/log-row.tsx";
import { MemberLabel } from "../../shared/member-label.tsx";
import { termColour } from "../../shared/term-colour.ts";
import type { Anomaly } from "../bugs/anomalies.ts";
import type { Selection } from "../suggestions.ts";
import { rem, useSize } from "../use-size.ts";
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

/** The bounds on a row's height, in px. The page scrolls if the rows don't fit. */
const ROW_MAX = 99;
const ROW_MIN = 52;
const HEADS_HEIGHT = 20;
/** The width of the remark after the newest entry: "1 of 3 copies". */
const REMARK_WIDTH = 108;
const STORE_WIDTH = 112;
const VALUE_HEIGHT = 16;

/** Below this width, the remark and the stored values move under the log, to leave it room for three entries. */
const STACKED_BELOW_PX = 880;
/** Below this width, the roles are abbreviated. */
const NARROW_BELOW_PX = 560;

export function Stage(props: StageProps): JSX.Element {
  const { moment, chips, selection, select, cutLink } = props;
  const { members, view } = moment;
  const [stage, size] = useSize<HTMLElement>();
  const isStacked = size.width < STACKED_BELOW_PX;
  const isNarrow = size.width < NARROW_BELOW_PX;
  const [network, member] = isNarrow ? [54, 108] : [Math.min(216, Math.floor(size.width * 0.19)), 178];
  const rowHeight = Math.min(ROW_MAX, Math.floor((size.height - HEADS_HEIGHT) / Math.max(1, members.length)));
  const views = members.flatMap((id) => view.replicas[id] ?? []);
  const columns = columnsFor(views, size.width - network - member - (isStacked ? 0 : REMARK_WIDTH + STORE_WIDTH));
  const valuesMax = isStacked ? (isNarrow ? 2 : 3) : Math.floor((rowHeight - 4) / VALUE_HEIGHT);
  return (
    <section
      class="stage"
      aria-label="The members"
      ref={stage}
      data-is-stacked={isStacked || undefined}
      data-is-narrow={isNarrow || undefined}
      style={{
        minHeight: rem(HEADS_HEIGHT + members.length * ROW_MIN),
        "--network": rem(network),
        "--member": rem(member),
        "--store": rem(STORE_WIDTH),
        "--row": rem(rowHeight),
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
      />
    </section>
  );
}

interface RowProps extends StageProps {
  readonly id: string;
  readonly columns: readonly LogColumn[];
  readonly isNarrow: boolean;
  /** The number of stored values that fit into the row. */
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
        <Store member={id} store={reading?.store} valuesMax={valuesMax} />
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
        <div key={column.to} class="cell" style={{ width: rem(column.width) }}>
          {children(column)}
        </div>
      ))}
    </div>
  );
}

function Log({ id, columns, moment, harms, hidesVerdicts, selection, select }: RowProps): JSX.Element {
  const { view, leader = "", readings, at } = moment;
  const replica = view.replicas[id];
  const leading = hidesVerdicts ? undefined : view.replicas[leader];
  // Tab stops only at the entries of the selected member.
  const isSelected = selection !== undefined && "member" in selection && selection.member === id;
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
            tabIndex={isSelected ? 0 : -1}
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

/** Shows a member's first stored values, and opens a list of them in full. `store` is undefined while it is down. */
function Store({
  member,
  store,
  valuesMax,
}: {
  readonly member: string;
  readonly store: GaugeReading["store"];
  readonly valuesMax: number;
}): JSX.Element {
  const { values = [], keyCount = 0 } = store ?? {};
  const texts = values.map(([key, value]) => `${key}=${value}`);
  const shown = texts.slice(0, keyCount > valuesMax ? valuesMax - 1 : valuesMax);
  const id = `store-${member}`;
  return (
    <>
      <button type="button" class="store" popovertarget={id} disabled={keyCount === 0}>
        <span class="for-readers">Stored values of {member}: </span>
        {shown.map((text) => (
          <code key={text}>{text}</code>
        ))}
        {keyCount > shown.length && <span class="quiet">{keyCount - shown.length} more</span>}
        {store?.keyCount === 0 && <span class="quiet none">none</span>}
      </button>
      <div id={id} class="panel store-list" popover="auto">
        <h2>Stored values of {member}</h2>
        <pre>{texts.join("\n")}</pre>
        {keyCount > texts.length && (
          <p class="quiet">
            These are the first {texts.length} of {keyCount} keys.
          </p>
        )}
      </div>
    </>
  );
}
