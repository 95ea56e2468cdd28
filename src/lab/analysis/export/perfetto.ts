// The export of a trace in the Trace Event Format (JSON), for Perfetto and Chrome's tracing page. Its times are in µs.
import type { RunState, SendEvent, TraceEvent } from "../../trace/index.ts";
import { operationText, persistText, runWideText, stateText, timerText } from "../short-text.ts";
import type { Exporter, SelectedEvent } from "./exporter.ts";
import { RecentMessages } from "./recent-messages.ts";

/** The tracks of a replica's process. */
const TRACKS = { role: 1, messages: 2, events: 3 } as const;

/** A message's slices have the minimum length, because they only anchor its arrow. */
const MESSAGE_US = 1;

/** One line of the format. `ph` is its event type. */
type TraceLine = Readonly<Record<string, unknown>> & { readonly ph: string };

interface RoleSlice {
  readonly name: string;
  readonly since: number;
}

/**
 * Each replica becomes a process with three tracks: its role, its messages (with an arrow from sender to receiver), and
 * all other events. The commit index and the applied index become counters. Clients become the threads of a separate
 * process, with one slice per operation.
 */
export class PerfettoExporter implements Exporter {
  readonly #pids = new Map<string, number>();
  readonly #clients = new Set<string>();
  readonly #roles = new Map<string, RoleSlice>();
  /** The end time of the last message slice of each process. Slices of a track must not overlap. */
  readonly #messagesUntil = new Map<number, number>();
  /** The start times of recent send slices, by message ID. */
  readonly #sentAt = new RecentMessages<number>();
  readonly #lanes = new Map<string, Lane[]>();
  readonly #operations = new Map<number, { readonly lane: Lane; readonly name: string; readonly since: number }>();
  #laneCount = 0;
  #isFirst = true;
  #at = 0;

  add(selected: SelectedEvent): string {
    const { event, state } = selected;
    this.#at = micros(event.at);
    if (event.type === "run") return this.#begin(event);
    return this.#serialize([...this.#linesOf(selected), ...this.#roleLines(event, state)]);
  }

  end(): string {
    const roles = [...this.#roles].map(([replica, slice]) => this.#roleSlice(replica, slice));
    const open = [...this.#operations.keys()].flatMap((operation) => this.#endOperation(operation, "open"));
    return `${this.#serialize([...roles, ...open])}\n]}\n`;
  }

  #begin({ replicas, clients, name, seed, producer }: Extract<TraceEvent, { type: "run" }>): string {
    for (const id of clients) this.#clients.add(id);
    const processes = replicas.flatMap((id) => this.#declareProcess(id));
    if (clients.length > 0) processes.push(metadata("process_name", { pid: this.#clientsPid }, "clients"));
    const other = JSON.stringify({ name, seed, producer });
    return `{"displayTimeUnit":"ms","otherData":${other},"traceEvents":[${this.#serialize(processes)}`;
  }

  get #clientsPid(): number {
    return 1_000_000;
  }

  #declareProcess(id: string): TraceLine[] {
    const pid = this.#pids.size + 1;
    this.#pids.set(id, pid);
    const tracks = Object.entries(TRACKS).map(([track, tid]) => metadata("thread_name", { pid, tid }, track));
    const order = { ph: "M", name: "process_sort_index", pid, args: { sort_index: pid } };
    return [metadata("process_name", { pid }, id), order, ...tracks];
  }

  #linesOf({ event, invocation }: SelectedEvent): readonly TraceLine[] {
    switch (event.type) {
      case "send":
        return this.#message(event, event.from, `${event.message} →${event.to}`);
      case "deliver":
        return this.#message(event, event.to, `← ${event.message} ${event.from}`);
      case "drop":
        return this.#instant(event.to, `✗ ${event.message} ${event.from} (${event.reason})`);
      case "client-invoke":
        return this.#beginOperation(event);
      case "client-return":
        return invocation === undefined ? [] : this.#endOperation(event.operation, event.outcome);
      case "state":
        return [...this.#instant(event.replica, stateText(event)), ...this.#counters(event)];
      case "timer":
        return this.#instant(event.replica, timerText(event));
      case "persist":
        return this.#instant(event.replica, persistText(event));
      case "partition":
      case "heal":
      case "violation":
      case "probe":
      case "verdict":
        return [this.#globalInstant(runWideText(event))];
      case "annotation":
      case "replica-output":
        return event.replica === undefined
          ? [this.#globalInstant(event.text)]
          : this.#instant(event.replica, event.text);
      case "run":
        return [];
      default:
        return this.#instant(event.replica, event.type);
    }
  }

  /** A short slice for a message's sending or arrival, with that end of its arrow inside. */
  #message(event: SendEvent | Extract<TraceEvent, { type: "deliver" }>, node: string, name: string): TraceLine[] {
    const pid = this.#pids.get(node);
    if (pid === undefined) return [];
    // Slices on a crowded track are delayed by a few µs. That must not put an arrival before its sending.
    const ts = Math.max(this.#at, this.#messagesUntil.get(pid) ?? 0, this.#sentAt.get(event.id) ?? 0);
    this.#messagesUntil.set(pid, ts + MESSAGE_US);
    if (event.type === "send") this.#sentAt.set(event.id, ts);
    const position = { pid, tid: TRACKS.messages, ts, cat: "message" };
    const summary = event.type === "send" && event.summary !== undefined ? { summary: event.summary } : {};
    const slice = { ph: "X", name, dur: MESSAGE_US, ...position, args: { id: event.id, ...summary } };
    const arrow = { name: event.message, id: event.id, ...position };
    return [slice, event.type === "send" ? { ph: "s", ...arrow } : { ph: "f", bp: "e", ...arrow }];
  }

  #instant(replica: string, name: string): TraceLine[] {
    const pid = this.#pids.get(replica);
    return pid === undefined ? [] : [{ ph: "i", s: "t", name, pid, tid: TRACKS.events, ts: this.#at }];
  }

  #globalInstant(name: string): TraceLine {
    return { ph: "i", s: "g", name, pid: this.#pids.values().next().value ?? 1, tid: TRACKS.events, ts: this.#at };
  }

  #counters({ replica, commitIndex, lastApplied }: Extract<TraceEvent, { type: "state" }>): TraceLine[] {
    const pid = this.#pids.get(replica);
    if (pid === undefined) return [];
    return Object.entries({ commitIndex, lastApplied }).flatMap(([name, value]) =>
      value === undefined ? [] : [{ ph: "C", name, pid, tid: TRACKS.events, ts: this.#at, args: { [name]: value } }],
    );
  }

  /** Closes a replica's role slice when its role or term changes. */
  #roleLines(event: TraceEvent, state: RunState): readonly TraceLine[] {
    if (!("replica" in event) || event.replica === undefined || !this.#pids.has(event.replica)) return [];
    const { replica } = event;
    const [role, term] = [state.roleOf(replica), state.termOf(replica)];
    if (role === undefined) return [];
    const name = term === undefined ? role : `${role} t${term}`;
    const current = this.#roles.get(replica);
    if (current?.name === name) return [];
    this.#roles.set(replica, { name, since: this.#at });
    return current === undefined ? [] : [this.#roleSlice(replica, current)];
  }

  #roleSlice(replica: string, { name, since }: RoleSlice): TraceLine {
    const pid = this.#pids.get(replica) ?? 0;
    return { ph: "X", cat: "role", name, pid, tid: TRACKS.role, ts: since, dur: this.#at - since };
  }

  #beginOperation(event: Extract<TraceEvent, { type: "client-invoke" }>): readonly TraceLine[] {
    const { client, operation } = event;
    const lanes = this.#lanes.get(client) ?? [];
    this.#lanes.set(client, lanes);
    const free = lanes.find((lane) => !lane.isBusy);
    const lane = free ?? { tid: ++this.#laneCount, isBusy: true };
    lane.isBusy = true;
    this.#operations.set(operation, { lane, name: operationText(event), since: this.#at });
    if (free !== undefined) return [];
    lanes.push(lane);
    return [metadata("thread_name", { pid: this.#clientsPid, tid: lane.tid }, client)];
  }

  #endOperation(operation: number, outcome: string): TraceLine[] {
    const pending = this.#operations.get(operation);
    if (pending === undefined) return [];
    this.#operations.delete(operation);
    const { lane, name, since } = pending;
    lane.isBusy = false;
    const position = { pid: this.#clientsPid, tid: lane.tid, ts: since, dur: this.#at - since };
    return [{ ph: "X", cat: "operation", name, ...position, args: { operation, outcome } }];
  }

  #serialize(lines: readonly TraceLine[]): string {
    return lines
      .map((line) => {
        const separator = this.#isFirst ? "\n" : ",\n";
        this.#isFirst = false;
        return separator + JSON.stringify(line);
      })
      .join("");
  }
}

/** A track on which a client's operations do not overlap. */
interface Lane {
  readonly tid: number;
  isBusy: boolean;
}

function metadata(kind: string, track: { readonly pid: number; readonly tid?: number }, name: string): TraceLine {
  return { ph: "M", name: kind, ...track, args: { name } };
}

/** Converts to whole microseconds, the time unit of the format. */
function micros(ms: number): number {
  return Math.round(ms * 1000);
}
