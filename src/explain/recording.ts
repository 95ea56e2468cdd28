// A whole run, to be looked at: every event, and the way to any moment. Events are added as they come, and what is there can be used at once.
import {
  type RunEvent,
  RunState,
  type RunView,
  type TraceEvent,
  type TraceNodeId,
  type ViolationEvent,
} from "../trace/index.ts";
import { Cuts } from "./cuts.ts";
import { Entries } from "./entries.ts";
import { Lane } from "./lanes.ts";
import { Memberships } from "./memberships.ts";
import { Messages } from "./messages.ts";
import { Operations } from "./operations.ts";
import { standingOf, Turns } from "./turns.ts";

/** A state is kept after so many events at least, and only when they are many times what it holds: so states take little room and time. */
const EVENTS_BETWEEN_STATES = 1000;
const EVENTS_PER_ITEM = 8;

/** What can change a replica's role, term or leader. */
const TURNING: ReadonlySet<string> = new Set(["state", "kill", "crash", "restart", "pause", "resume"]);

/** Events have numbers from 1 on, as in `keelson trace print`. */
export class Recording {
  readonly messages = new Messages();
  readonly operations = new Operations();
  readonly cuts = new Cuts();
  readonly memberships = new Memberships();
  readonly entries = new Entries();
  readonly turns = new Turns();
  /** The broken rules that the trace names, in order of time. */
  readonly violations: { readonly event: number; readonly violation: ViolationEvent }[] = [];
  readonly #events: TraceEvent[] = [];
  readonly #state = new RunState();
  readonly #kept: { readonly event: number; readonly view: RunView }[] = [];
  #nextKept = EVENTS_BETWEEN_STATES;
  readonly #lanes = new Map<TraceNodeId, Lane>();
  readonly #places = new Map<TraceNodeId, number>();
  #run: RunEvent | undefined;
  /** Where the last question about a state ended: the next one is often a step further. */
  #reached: { event: number; state: RunState } | undefined;

  /** Faults are the acts of the person who looks at the run, as in the playground: explanations say "you". */
  readonly isOfVisitor: boolean;

  constructor({ isOfVisitor = false }: { readonly isOfVisitor?: boolean } = {}) {
    this.isOfVisitor = isOfVisitor;
  }

  /** The run's first event; undefined before it. */
  get run(): RunEvent | undefined {
    return this.#run;
  }

  get eventCount(): number {
    return this.#events.length;
  }

  /** The time of the last event, in ms. */
  get endMs(): number {
    return this.#events.at(-1)?.at ?? 0;
  }

  /** Replicas in the order of the run event, then any that appeared later. */
  get replicas(): readonly TraceNodeId[] {
    return [...this.#lanes.keys()];
  }

  /** The event with this number. Throws RangeError when there is none. */
  event(number: number): TraceEvent {
    const event = this.#events[number - 1];
    if (event === undefined) throw new RangeError(`there is no event ${number} of ${this.eventCount}`);
    return event;
  }

  /** The last event at or before a time; 1 before all others. */
  eventAt(ms: number): number {
    let [low, high] = [0, this.#events.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#events[middle]?.at ?? 0) <= ms) low = middle + 1;
      else high = middle;
    }
    return Math.max(1, low);
  }

  lane(replica: TraceNodeId): Lane {
    const known = this.#lanes.get(replica);
    if (known !== undefined) return known;
    const lane = new Lane(replica);
    this.#lanes.set(replica, lane);
    return lane;
  }

  /** The number by which `messages` names a replica or client. */
  placeOf(name: TraceNodeId): number {
    const known = this.#places.get(name);
    if (known !== undefined) return known;
    this.#places.set(name, this.#places.size);
    return this.#places.size - 1;
  }

  /** Takes the next event. */
  add(event: TraceEvent): void {
    this.#events.push(event);
    const number = this.#events.length;
    const replica = TURNING.has(event.type) && "replica" in event ? event.replica : undefined;
    const before = replica === undefined ? undefined : standingOf(this.#state.replica(replica));
    this.#state.apply(event);
    if (replica !== undefined && before !== undefined) {
      const after = standingOf(this.#state.replica(replica));
      this.turns.look({ event: number, at: event.at, replica, before, after });
    }
    this.#note(event, number);
    if (number < this.#nextKept) return;
    const view = this.#state.view();
    this.#kept.push({ event: number, view });
    this.#nextKept = number + Math.max(EVENTS_BETWEEN_STATES, EVENTS_PER_ITEM * itemsIn(view));
  }

  /** All that is known right after an event. */
  stateAfter(number: number): RunView {
    const reached = this.#reached;
    const kept = this.#kept.findLast(({ event }) => event <= number);
    const from =
      reached !== undefined && reached.event <= number && reached.event >= (kept?.event ?? 0)
        ? reached
        : { event: kept?.event ?? 0, state: new RunState(kept?.view) };
    for (let next = from.event + 1; next <= number; next++) from.state.apply(this.event(next));
    this.#reached = { event: Math.max(from.event, number), state: from.state };
    return from.state.view();
  }

  #note(event: TraceEvent, number: number): void {
    switch (event.type) {
      case "run":
        this.#run = event;
        for (const name of [...event.replicas, ...event.clients]) this.placeOf(name);
        for (const replica of event.replicas) this.lane(replica).look(this.#state, { event: number, at: event.at });
        return;
      case "send":
        return this.messages.send(event, { number, from: this.placeOf(event.from), to: this.placeOf(event.to) });
      case "deliver":
      case "drop":
        return this.messages.end(event, number);
      case "client-invoke":
        return this.operations.begin(event, number);
      case "client-return":
        return this.operations.end(event, number);
      case "violation":
        this.violations.push({ event: number, violation: event });
        return;
      case "partition":
        return this.cuts.cut(event, number, this.memberships.at(event.at));
      case "heal":
        return this.cuts.heal(event.at);
      case "state":
        this.memberships.look(this.#state, event);
        this.entries.look(this.#state, { event, number });
        return this.lane(event.replica).look(this.#state, { event: number, at: event.at });
      case "kill":
      case "crash":
      case "restart":
      case "pause":
      case "resume":
        return this.lane(event.replica).look(this.#state, { event: number, at: event.at });
      default:
        return;
    }
  }
}

function itemsIn({ replicas, underway, operations }: RunView): number {
  const entries = Object.values(replicas).reduce((sum, { log }) => sum + 1 + (log?.entries.length ?? 0), 0);
  return entries + underway.length + operations.length;
}
