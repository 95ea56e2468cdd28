// The statistics of a trace, counted in one pass.
import { quantile } from "../../base/index.ts";
import { Heartbeats, type RunEvent, RunState, type SendEvent, type TraceEvent } from "../trace/index.ts";

/** Message counts. A message that the network duplicates is sent once, but delivered several times. */
export interface MessageCounts {
  sent: number;
  delivered: number;
  dropped: number;
}

/** A continuous period in which a replica was the leader. Pausing the process does not end the period. */
export interface LeaderPeriod {
  readonly replica: string;
  /** Undefined when the trace reports no terms. */
  readonly term: number | undefined;
  readonly fromMs: number;
  /** Undefined if the replica was still the leader at the end of the trace. */
  toMs: number | undefined;
}

/** The outcomes of the operations with one name. */
export interface OperationStatistics {
  readonly ok: number;
  readonly fail: number;
  readonly unknown: number;
  /** Operations without a return in the trace. Their outcome is unknown, too. */
  readonly open: number;
  /** The latency of the successful operations; undefined if there are none. */
  readonly latencyMs: LatencySummary | undefined;
}

/** How long operations took, in ms. */
export interface LatencySummary {
  readonly median: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
}

/** The output of `keelson trace stats`. */
export interface TraceStatistics {
  readonly run: Omit<RunEvent, "type" | "at" | "config"> | undefined;
  readonly events: number;
  readonly durationMs: number;
  /** The number of events per second of trace time. */
  readonly eventsPerSecond: number;
  readonly types: Readonly<Record<string, number>>;
  readonly messages: MessageCounts & { readonly heartbeats: number; readonly bytes: number };
  readonly messageTypes: Readonly<Record<string, MessageCounts>>;
  /** The message counts of each link, keyed by "from/to". */
  readonly links: Readonly<Record<string, MessageCounts>>;
  readonly drops: Readonly<Record<string, number>>;
  /** The number of times that a replica became a candidate. Pre-votes are not counted. */
  readonly elections: number;
  readonly preElections: number;
  readonly highestTerm: number | undefined;
  readonly leaders: readonly LeaderPeriod[];
  readonly operations: Readonly<Record<string, OperationStatistics>>;
  readonly violations: readonly { readonly atMs: number; readonly rule: string; readonly detail: string }[];
}

interface OperationCounts {
  ok: number;
  fail: number;
  unknown: number;
  begun: number;
  readonly latencies: number[];
}

/** Accumulates the statistics of a trace, one event at a time. */
export class StatisticsCounter {
  readonly #state = new RunState();
  readonly #heartbeats = new Heartbeats();
  readonly #types = new Map<string, number>();
  readonly #messageTypes = new Map<string, MessageCounts>();
  readonly #links = new Map<string, MessageCounts>();
  readonly #drops = new Map<string, number>();
  readonly #operations = new Map<string, OperationCounts>();
  readonly #leaderPeriods: LeaderPeriod[] = [];
  readonly #violations: TraceStatistics["violations"][number][] = [];
  readonly #messages = { sent: 0, delivered: 0, dropped: 0, heartbeats: 0, bytes: 0 };
  #run: RunEvent | undefined;
  #elections = 0;
  #preElections = 0;
  #highestTerm: number | undefined;
  #at = 0;
  #events = 0;

  /** Counts the next event. `number` is its position in the trace, where skipped events of unknown types count too. */
  add(event: TraceEvent, number: number): void {
    this.#at = event.at;
    this.#events = number;
    increase(this.#types, event.type);
    const invocation = event.type === "client-return" ? this.#state.openOperation(event.operation) : undefined;
    this.#state.apply(event);
    switch (event.type) {
      case "run":
        this.#run = event;
        return;
      case "send":
        return this.#send(event);
      case "deliver":
        return this.#count(event, "delivered");
      case "drop":
        increase(this.#drops, event.reason);
        return this.#count(event, "dropped");
      case "client-invoke":
        this.#operationsOf(event.name).begun += 1;
        return;
      case "client-return": {
        const operations = this.#operationsOf(invocation?.name ?? "?");
        operations[event.outcome] += 1;
        if (invocation !== undefined && event.outcome === "ok")
          operations.latencies.push(event.at - invocation.invokedAt);
        return;
      }
      case "violation":
        this.#violations.push({ atMs: event.at, rule: event.rule, detail: event.detail });
        return;
      case "state":
        if (event.role === "candidate") this.#elections += 1;
        if (event.role === "pre-candidate") this.#preElections += 1;
        if (event.term !== undefined) this.#highestTerm = Math.max(this.#highestTerm ?? 0, event.term);
        return this.#trackLeadership(event.replica);
      default:
        if ("replica" in event && event.replica !== undefined) this.#trackLeadership(event.replica);
    }
  }

  /** The statistics so far. */
  summarize(): TraceStatistics {
    const seconds = this.#at / 1000;
    return {
      run: this.#run === undefined ? undefined : summarizeRun(this.#run),
      events: this.#events,
      durationMs: this.#at,
      eventsPerSecond: seconds === 0 ? 0 : Math.round((this.#events / seconds) * 10) / 10,
      types: sorted(this.#types),
      messages: this.#messages,
      messageTypes: sorted(this.#messageTypes),
      links: sorted(this.#links),
      drops: sorted(this.#drops),
      elections: this.#elections,
      preElections: this.#preElections,
      highestTerm: this.#highestTerm,
      leaders: this.#leaderPeriods,
      operations: Object.fromEntries(
        [...this.#operations].map(([name, counts]) => [name, summarizeOperations(counts)]),
      ),
      violations: this.#violations,
    };
  }

  #send(event: SendEvent): void {
    const { from, to, message, bytes = 0 } = event;
    this.#messages.sent += 1;
    this.#messages.bytes += bytes;
    if (this.#heartbeats.isQuiet(event)) this.#messages.heartbeats += 1;
    countsOf(this.#messageTypes, message).sent += 1;
    countsOf(this.#links, `${from}/${to}`).sent += 1;
  }

  #count({ from, to, message }: { from: string; to: string; message: string }, outcome: "delivered" | "dropped"): void {
    this.#messages[outcome] += 1;
    countsOf(this.#messageTypes, message)[outcome] += 1;
    countsOf(this.#links, `${from}/${to}`)[outcome] += 1;
  }

  /** Opens and closes a replica's leader period as its role changes. */
  #trackLeadership(replica: string): void {
    // A paused leader still considers itself the leader.
    if (this.#state.roleOf(replica) === "paused") return;
    const current = this.#leaderPeriods.findLast((period) => period.replica === replica && period.toMs === undefined);
    const isLeader = this.#state.roleOf(replica) === "leader";
    const term = this.#state.termOf(replica);
    if (current !== undefined && (!isLeader || current.term !== term)) current.toMs = this.#at;
    if (isLeader && (current === undefined || current.toMs !== undefined)) {
      this.#leaderPeriods.push({ replica, term, fromMs: this.#at, toMs: undefined });
    }
  }

  #operationsOf(name: string): OperationCounts {
    const known = this.#operations.get(name);
    if (known !== undefined) return known;
    const counts: OperationCounts = { ok: 0, fail: 0, unknown: 0, begun: 0, latencies: [] };
    this.#operations.set(name, counts);
    return counts;
  }
}

function summarizeRun({ type: _type, at: _at, config: _config, ...run }: RunEvent): TraceStatistics["run"] {
  return run;
}

function summarizeOperations({ ok, fail, unknown, begun, latencies }: OperationCounts): OperationStatistics {
  const latencyAt = (share: number): number => round(quantile(latencies, share) ?? 0);
  const latencyMs =
    latencies.length === 0
      ? undefined
      : { median: latencyAt(0.5), p95: latencyAt(0.95), p99: latencyAt(0.99), max: latencyAt(1) };
  return { ok, fail, unknown, open: Math.max(0, begun - ok - fail - unknown), latencyMs };
}

function round(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

function increase(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

function countsOf(counts: Map<string, MessageCounts>, name: string): MessageCounts {
  const known = counts.get(name);
  if (known !== undefined) return known;
  const created = { sent: 0, delivered: 0, dropped: 0 };
  counts.set(name, created);
  return created;
}

function sorted<Value>(counts: ReadonlyMap<string, Value>): Readonly<Record<string, Value>> {
  return Object.fromEntries([...counts].sort(([left], [right]) => (left < right ? -1 : 1)));
}
