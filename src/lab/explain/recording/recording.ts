// The in-memory model of a trace: all its events, indexes over them, and the state at any moment. A "lane" is the
// timeline of one replica's roles and terms. A "dialect" is the way in which a student's replica names its messages and
// their fields, which is inferred from the trace.
//
// Events are added one by one, and everything can be queried at any time, so a page shows a trace while it is still
// being read. To find the state after event 2,500, `stateAfter` starts from the last checkpoint, say at event 2,000,
// and applies the 500 events since.
import { countWhile, runAllSteps, type Steps } from "../../../base/index.ts";
import {
  type RunEvent,
  RunState,
  type RunView,
  type SendEvent,
  type TraceEvent,
  type TraceMembership,
  type TraceNodeId,
  type VerdictEvent,
  type ViolationEvent,
} from "../../trace/index.ts";
import { learnDialect } from "./dialect.ts";
import { Disks, type EntryId } from "./disks.ts";
import { EntryHistory } from "./entries.ts";
import { inferLanes, type LifecycleEvent, transitionsOf } from "./inferred-lanes.ts";
import { Lane } from "./lanes.ts";
import { Memberships } from "./memberships.ts";
import { classifyMessage, fieldOf, type MessageMeaning } from "./message-meaning.ts";
import { Messages } from "./messages.ts";
import { Operations } from "./operations.ts";
import { PartitionSpans } from "./partition-spans.ts";
import { peerMessagesOf, type RecordedPeerMessage } from "./peer-messages.ts";
import { cutOffAmong } from "./reach.ts";
import { RoleTransitions, roleStateOf } from "./role-transitions.ts";

/**
 * Checkpoints are at least this many events apart, and further when the state is large. That bounds their memory and
 * time per event.
 */
const CHECKPOINT_INTERVAL_MIN = 1000;
const EVENTS_PER_ITEM = 8;

const EVENTS_PER_YIELD = 2000;

/** The event types that can change a replica's role, term or leader. */
const ROLE_EVENTS: ReadonlySet<string> = new Set(["state", "kill", "crash", "restart", "pause", "resume"]);

/** `skipsRetries` leaves out the messages of a redirect loop. Event numbers then differ from the trace's. */
type RecordingOptions = { readonly skipsRetries?: boolean };

/** A trace with its indexes. Events are numbered from 1, as in `keelson trace print`. */
export class Recording {
  readonly messages = new Messages();
  readonly partitions = new PartitionSpans();
  readonly memberships = new Memberships();
  readonly #disks = new Disks();
  readonly entries = new EntryHistory(this.#disks);
  /** The violations that the trace reports, in order of time. */
  readonly violations: { readonly event: number; readonly violation: ViolationEvent }[] = [];
  readonly lifecycleEvents: LifecycleEvent[] = [];
  readonly #events: TraceEvent[] = [];
  readonly #reportedTransitions = new RoleTransitions();
  #transitions = this.#reportedTransitions;
  readonly #state = new RunState();
  /** The checkpoints for `stateAfter`. */
  readonly #checkpoints: { readonly event: number; readonly view: RunView }[] = [];
  #nextCheckpoint = CHECKPOINT_INTERVAL_MIN;
  readonly #lanes = new Map<TraceNodeId, Lane>();
  readonly #nodeIndexes = new Map<TraceNodeId, number>();
  readonly #skipsRetries: boolean;
  #operations = new Operations();
  #run: RunEvent | undefined;
  #verdict: VerdictEvent | undefined;
  #peers: readonly RecordedPeerMessage[] = [];
  #guessesFields = true;
  #guesses: readonly string[] = [];
  #inferredLanes: ReadonlyMap<TraceNodeId, Lane> = new Map();
  /** The number of events when `complete` last ran. */
  #completedEventCount = 0;
  /** The last result of `stateAfter`. The next call often asks for a slightly later event. */
  #cursor: { event: number; state: RunState } | undefined;

  constructor({ skipsRetries = false }: RecordingOptions = {}) {
    this.#skipsRetries = skipsRetries;
  }

  get operations(): Operations {
    return this.#operations;
  }

  /** The changes of role. Like `lane`, they are inferred from messages if a replica reported no term. */
  get transitions(): RoleTransitions {
    return this.#transitions;
  }

  /** The trace's header event, or undefined if it has not been added yet. */
  get run(): RunEvent | undefined {
    return this.#run;
  }

  /** The producer's verdict; undefined in a trace without one. */
  get verdict(): VerdictEvent | undefined {
    return this.#verdict;
  }

  /** All events. Event number n is at index n - 1. */
  get events(): readonly TraceEvent[] {
    return this.#events;
  }

  get eventCount(): number {
    return this.#events.length;
  }

  /** The time of the last event, in ms. */
  get endMs(): number {
    return this.#events.at(-1)?.at ?? 0;
  }

  /** The time at which the run ended, before any probes and the replicas' shutdown. */
  get endedAt(): number {
    return this.#verdict?.endedAt ?? this.endMs;
  }

  /** Replicas in the order of the run event, then any that appeared later. */
  get replicas(): readonly TraceNodeId[] {
    return [...this.#lanes.keys()];
  }

  /** Returns the kind of an application process, such as "app", or undefined for a Raft replica. */
  programKindOf(replica: TraceNodeId): string | undefined {
    return this.#run?.programs?.find(({ name }) => name === replica)?.kind;
  }

  /** The replicas that count towards a majority at a time: no learners, and no spare machines. */
  votersAt(ms: number): readonly TraceNodeId[] {
    return this.membershipAt(ms).voters;
  }

  /** The cluster's membership at a time. If the trace reports none, all replicas are voters. */
  membershipAt(ms: number): TraceMembership {
    return this.memberships.at(ms) ?? { voters: this.replicas };
  }

  /** The replicas that cannot exchange messages with a quorum at a time. */
  cutOffAt(ms: number): readonly TraceNodeId[] {
    return cutOffAmong(this.partitions.at(ms), this.replicas, this.membershipAt(ms));
  }

  /** The event with this number. Throws RangeError when there is none. */
  event(number: number): TraceEvent {
    const event = this.#events[number - 1];
    if (event === undefined) throw new RangeError(`there is no event ${number} of ${this.eventCount}`);
    return event;
  }

  /** The send event of a row of `messages`. */
  sendOf(row: number | undefined): SendEvent | undefined {
    const number = this.#sendEventNumber(row);
    if (number === undefined) return undefined;
    const event = this.#events[number - 1];
    return event?.type === "send" ? event : undefined;
  }

  /** Returns the number of the last event at or before `ms`, or 1 if there is no such event. */
  eventAt(ms: number): number {
    return Math.max(
      1,
      countWhile(this.#events, ({ at }) => at <= ms),
    );
  }

  /** Whether the run is a course step: a short test that sets up one situation. */
  get isCourseStep(): boolean {
    return typeof fieldOf(this.#run?.config, "step") === "string";
  }

  /** Whether the run is a course step or uses the course's protocol, according to its config or its first message. */
  get isCourseRun(): boolean {
    const first = this.messages.count === 0 ? undefined : this.event(this.messages.sent.values[0] ?? 0);
    if (this.isCourseStep) return true;
    if (first?.type !== "send") return fieldOf(this.#run?.config, "lifetimeMs") !== undefined;
    return ["src", "dst", "leader"].every((name) => fieldOf(first.body, name) !== undefined);
  }

  /** Learns the dialect of a course run, for `peers`, `meaningOf` and the lanes. Call it after the last event. */
  complete(): void {
    runAllSteps(this.completeInSteps());
  }

  *completeInSteps(): Steps<void> {
    if (this.#completedEventCount === this.eventCount || !this.isCourseRun) return;
    this.#peers = yield* peerMessagesOf(this);
    this.#guesses = yield* learnDialect(this.#peers, this.operations.all, { guessesFields: this.#guessesFields });
    this.#completedEventCount = this.eventCount;
    this.#inferredLanes = inferLanes(this);
    const changes = this.replicas.flatMap((replica) =>
      this.isInferred(replica) ? transitionsOf(replica, this.lane(replica)) : this.#reportedTransitions.of(replica),
    );
    this.#transitions = new RoleTransitions();
    for (const change of changes.toSorted((one, other) => one.event - other.event)) this.#transitions.observe(change);
  }

  /** The guesses about the fields of a completed course run, as clauses such as "the field “t” is the term". */
  get guesses(): readonly string[] {
    return this.#guesses;
  }

  /** Returns a completed copy in which the meaning of every guessed field is unknown. */
  *withoutGuesses(): Steps<Recording> {
    const copy = new Recording();
    copy.#guessesFields = false;
    for (const event of this.#events) {
      copy.add(event);
      if (copy.eventCount % EVENTS_PER_YIELD === 0) yield;
    }
    // The events may omit retries, without which a response cannot be matched to its operation.
    copy.#operations = this.#operations;
    yield* copy.completeInSteps();
    return copy;
  }

  /** The messages between the replicas of a completed course run, in the order of sending. */
  get peers(): readonly RecordedPeerMessage[] {
    return this.#peers;
  }

  /** The peer messages sent after one event and before another. */
  peersBetween(after: number, before: number): readonly RecordedPeerMessage[] {
    const until = (last: number): number => countWhile(this.#peers, ({ event }) => event <= last);
    return this.#peers.slice(until(after), until(before - 1));
  }

  /** Classifies a message by the run's dialect if that is known, and otherwise by its type and field names. */
  meaningOf(send: SendEvent): MessageMeaning {
    const sent = this.#sendEventNumber(this.messages.rowOf(send.id));
    if (sent === undefined) return classifyMessage(send);
    const peer = this.#peers[countWhile(this.#peers, ({ event }) => event < sent)];
    return peer?.event === sent ? peer : classifyMessage(send);
  }

  /**
   * Returns the roles and terms that a replica reported, or those inferred from its messages if it reported no term.
   */
  lane(replica: TraceNodeId): Lane {
    return this.isInferred(replica) ? this.inferredLane(replica) : this.#reportedLane(replica);
  }

  /** Whether `lane` is inferred from messages. If so, the roles in `stateAfter` are only the test runner's guesses. */
  isInferred(replica: TraceNodeId): boolean {
    const hasReportedTerm = this.#reportedTransitions.of(replica).some(({ after }) => after.term !== undefined);
    return this.#inferredLanes.has(replica) && !hasReportedTerm;
  }

  /** Returns a replica's roles and terms as inferred from its messages alone. */
  inferredLane(replica: TraceNodeId): Lane {
    return this.#inferredLanes.get(replica) ?? new Lane();
  }

  #sendEventNumber(row: number | undefined): number | undefined {
    return row === undefined ? undefined : this.messages.sent.values[row];
  }

  #reportedLane(replica: TraceNodeId): Lane {
    const known = this.#lanes.get(replica);
    if (known !== undefined) return known;
    const lane = new Lane();
    this.#lanes.set(replica, lane);
    return lane;
  }

  /** Returns the number that identifies a replica or client in `messages`, assigning a number on first use. */
  nodeIndexOf(name: TraceNodeId): number {
    const known = this.#nodeIndexes.get(name);
    if (known !== undefined) return known;
    this.#nodeIndexes.set(name, this.#nodeIndexes.size);
    return this.#nodeIndexes.size - 1;
  }

  /** Appends the next event, and updates the indexes. */
  add(event: TraceEvent): void {
    const number = this.#events.length + 1;
    const isRetry = event.type === "send" && this.operations.send(event, number) === "retry";
    const isOrphan = event.type === "deliver" && this.messages.rowOf(event.id) === undefined;
    if (this.#skipsRetries && (isRetry || isOrphan)) return;
    this.#events.push(event);
    const replica = ROLE_EVENTS.has(event.type) && "replica" in event ? event.replica : undefined;
    const before = replica === undefined ? undefined : roleStateOf(this.#state.replica(replica));
    this.#state.apply(event);
    if (replica !== undefined && before !== undefined) {
      const after = roleStateOf(this.#state.replica(replica));
      this.#reportedTransitions.observe({ event: number, at: event.at, replica, before, after });
    }
    this.#indexEvent(event, number);
    if (number < this.#nextCheckpoint) return;
    const view = this.#state.view();
    this.#checkpoints.push({ event: number, view });
    this.#nextCheckpoint = number + Math.max(CHECKPOINT_INTERVAL_MIN, EVENTS_PER_ITEM * stateSize(view));
  }

  /** The run's state right after an event. */
  stateAfter(number: number): RunView {
    const cursor = this.#cursor;
    const checkpoint = this.#checkpoints.findLast(({ event }) => event <= number);
    const checkpointEvent = checkpoint?.event ?? 0;
    const canResume = cursor !== undefined && cursor.event >= checkpointEvent && cursor.event <= number;
    const from = canResume ? cursor : { event: checkpointEvent, state: new RunState(checkpoint?.view) };
    for (let next = from.event + 1; next <= number; next++) from.state.apply(this.event(next));
    this.#cursor = { event: Math.max(from.event, number), state: from.state };
    return from.state.view();
  }

  /** The replicas that hold an entry after an event: on disk, or in their log if the trace has no disk events. */
  holdersOf({ index, term }: EntryId, event: number): readonly TraceNodeId[] {
    return Object.entries(this.stateAfter(event).replicas)
      .filter(([id, { log, durable }]) => {
        const isInLog =
          log?.entries[index - log.snapshotIndex - 1]?.term === term && (durable?.lastIndex ?? index) >= index;
        return this.#disks.holds(id, { index, term }, event) ?? isInLog;
      })
      .map(([id]) => id);
  }

  #observeRole(replica: TraceNodeId, event: number): void {
    const role = this.#state.roleOf(replica);
    const term = this.#state.termOf(replica);
    this.#reportedLane(replica).set({ event, at: this.event(event).at, role, term });
  }

  #indexEvent(event: TraceEvent, number: number): void {
    switch (event.type) {
      case "run":
        this.#run = event;
        for (const name of [...event.replicas, ...event.clients]) this.nodeIndexOf(name);
        for (const replica of event.replicas) this.#observeRole(replica, number);
        return;
      case "send":
        return this.messages.send(event, {
          number,
          from: this.nodeIndexOf(event.from),
          to: this.nodeIndexOf(event.to),
        });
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
      case "verdict":
        this.#verdict = event;
        return;
      case "partition":
        return this.partitions.cut(event, number);
      case "heal":
        return this.partitions.heal(event.at);
      case "state":
        this.memberships.observe(this.#state, event);
        this.#disks.append(event, number);
        this.entries.observe(this.#state, { event, number });
        return this.#observeRole(event.replica, number);
      case "persist":
        return this.#disks.persist(event, number);
      case "kill":
      case "crash":
      case "restart":
      case "pause":
      case "resume":
        if (event.type === "restart") this.#disks.restart(event.replica);
        this.lifecycleEvents.push({ event: number, at: event.at, replica: event.replica, type: event.type });
        return this.#observeRole(event.replica, number);
      default:
        return;
    }
  }
}

function stateSize({ replicas, underway, operations }: RunView): number {
  const entries = Object.values(replicas).reduce((sum, { log }) => sum + 1 + (log?.entries.length ?? 0), 0);
  return entries + underway.length + operations.length;
}
