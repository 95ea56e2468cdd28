// One replica's visible state, reconstructed from a trace's events.
import type { TracedReplica } from "./keyframe.ts";
import { LogState } from "./log-state.ts";
import type { DiskFields, PersistEvent, StateEvent, StateFields, TimerEvent, TraceRole } from "./replica-events.ts";

/** The fields that a state event replaces. `progress` and `extra` have their own rules. */
const REPLACED_FIELDS = [
  "role",
  "leader",
  "term",
  "votedFor",
  "commitIndex",
  "lastApplied",
  "lastIndex",
  "membership",
] as const satisfies readonly (keyof StateFields)[];

/** The fields that survive a restart. */
const KEPT_BY_RESTART = ["term", "votedFor", "lastIndex", "membership"] as const;

type KnownFields = { -readonly [Name in (typeof REPLACED_FIELDS)[number]]?: NonNullable<StateFields[Name]> | null };

/** Follows one replica. */
export class ReplicaState {
  #status: TracedReplica["status"];
  #fields: KnownFields = {};
  #progress: TracedReplica["progress"];
  #extra: TracedReplica["extra"];
  #log: LogState | undefined;
  #durable: DiskFields | undefined;
  readonly #timers: Map<string, number>;

  /** Starts from a keyframe's view or, by default, from an unknown state. */
  constructor(view: TracedReplica = { status: "up" }) {
    const { status, progress, extra, log, durable, timers = {} } = view;
    this.#status = status;
    this.#progress = progress;
    this.#extra = extra;
    this.#durable = durable;
    this.#log = log === undefined ? undefined : new LogState(log);
    this.#timers = new Map(Object.entries(timers));
    this.#replace(view);
  }

  /** Its role, or "paused" or "dead". */
  get role(): TraceRole | undefined {
    return this.#status === "up" ? (this.#fields.role ?? undefined) : this.#status;
  }

  get term(): number | undefined {
    return this.#fields.term ?? undefined;
  }

  /** The leader that it follows, if one is known. */
  get leader(): string | undefined {
    return this.#fields.leader ?? undefined;
  }

  get commitIndex(): number | undefined {
    return this.#fields.commitIndex ?? undefined;
  }

  /** Its log, as far as it was reported. */
  get log(): Pick<LogState, "entryAt" | "snapshotIndex" | "lastIndex"> | undefined {
    return this.#log;
  }

  /** Its last durable entry; undefined until the trace reports one. */
  get durableIndex(): number | undefined {
    return this.#durable?.lastIndex;
  }

  /** Marks the replica as dead, and cancels its timers. */
  die(): void {
    this.#status = "dead";
    this.#timers.clear();
  }

  /** Suspends or resumes it. Ignored if it is dead: the producer may not have noticed that yet. */
  setPaused(paused: boolean): void {
    if (this.#status !== "dead") this.#status = paused ? "paused" : "up";
  }

  /** Applies a state event. */
  update(event: StateEvent): void {
    const { role, progress, extra, log = [] } = event;
    // A replica that reports its state is alive: a producer may omit the restart.
    if (this.#status === "dead" && role !== "dead") this.restart({});
    if (role === "paused" || role === "dead") this.#status = role;
    this.#replace(event);
    for (const change of log) {
      this.#log ??= new LogState();
      this.#log.apply(change);
    }
    if (this.#log !== undefined && log.length > 0) this.#fields.lastIndex = this.#log.lastIndex;
    if (progress === null || (role !== undefined && role !== "leader")) this.#progress = undefined;
    if (progress !== undefined && progress !== null) this.#progress = progress;
    if (extra !== undefined) {
      const merged = Object.entries({ ...this.#extra, ...extra }).filter(([, value]) => value !== null);
      this.#extra = Object.fromEntries(merged);
    }
  }

  timer({ timer, action, due }: TimerEvent): void {
    if (action === "set" && due !== undefined) this.#timers.set(timer, due);
    else this.#timers.delete(timer);
  }

  persist({ phase, term, votedFor, lastIndex, snapshotIndex }: PersistEvent): void {
    if (phase !== "done" && phase !== "lost") return;
    this.#durable = {
      ...this.#durable,
      ...(term !== undefined && { term }),
      ...(votedFor !== undefined && { votedFor }),
      ...(lastIndex !== undefined && { lastIndex }),
      ...(snapshotIndex !== undefined && { snapshotIndex }),
    };
  }

  restart({ wiped = false }: { readonly wiped?: boolean }): void {
    const before = this.#fields;
    this.#status = "up";
    this.#fields = {};
    this.#progress = undefined;
    this.#extra = undefined;
    this.#timers.clear();
    if (wiped) {
      this.#log = undefined;
      this.#durable = undefined;
    } else {
      this.#replace(Object.fromEntries(KEPT_BY_RESTART.map((name) => [name, before[name]])));
    }
  }

  /** A copy of the replica's known state. */
  view(): TracedReplica {
    return {
      status: this.#status,
      ...(this.#fields as Omit<TracedReplica, "status">),
      ...(this.#progress && { progress: this.#progress }),
      ...(this.#extra && { extra: this.#extra }),
      ...(this.#log && { log: this.#log.view() }),
      ...(this.#durable && { durable: this.#durable }),
      ...(this.#timers.size > 0 && { timers: Object.fromEntries(this.#timers) }),
    };
  }

  #replace(changes: StateFields): void {
    const fields: Record<string, unknown> = this.#fields;
    for (const name of REPLACED_FIELDS) if (changes[name] !== undefined) fields[name] = changes[name];
  }
}
