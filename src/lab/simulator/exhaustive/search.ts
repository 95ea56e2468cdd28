// Exhaustive search: every interleaving of a few timeouts, proposals, crashes and message deliveries among three
// replicas.
//
// The search visits states, not runs, so a state that several runs share is visited once. Messages are never consumed:
// each one that was sent may arrive at any time, repeatedly, or never. That covers all network faults, and it lets one
// state subsume another: if two differ only in their messages, everything that is possible with the smaller set is
// possible with the larger one.
import { assert, invariantOf } from "../../../base/index.ts";
import { membershipOf } from "../../../raft/index.ts";
import { RuleBroken, type RuleViolation } from "../violation.ts";
import { Automaton, type AutomatonInput, type LocalState, TIMEOUT_MS, type Transition } from "./automaton.ts";
import { MessageSets } from "./message-sets.ts";
import { type CommittedLine, requireRules } from "./rules.ts";

/** The maximum number of each kind of event in one run. */
export interface SearchBounds {
  readonly timeouts: number;
  readonly proposals: number;
  readonly crashes: number;
}

export interface ExhaustiveProgress {
  /** States of the cluster that were visited. */
  readonly states: number;
  /** Steps that were tried from them. */
  readonly steps: number;
  /** States that are not expanded yet. */
  readonly open: number;
}

export interface ExhaustiveResult extends ExhaustiveProgress {
  readonly violation?: Pick<RuleViolation, "oracle" | "rule" | "detail">;
  /** The steps that lead to the violation. */
  readonly path: readonly string[];
}

const NODES = ["n1", "n2", "n3"];
const STATES_PER_YIELD = 1000;
const TIMEOUT = { type: "timeout" } as const;
const PROPOSAL = { type: "proposal" } as const;
const RESTART = { type: "restart" } as const;

/** An event at one replica. */
interface Event {
  readonly nodeIndex: number;
  readonly input: AutomatonInput;
  /** Whether the process crashes before persisting the effects of this input. */
  readonly dies: boolean;
}

/** One state of the cluster, with the path that reached it. */
interface State {
  readonly replicas: readonly LocalState[];
  readonly messages: bigint;
  readonly budget: SearchBounds;
  readonly committed: readonly CommittedLine[];
  /** The time on all clocks. */
  readonly at: number;
  readonly before?: { readonly state: State; readonly event: Event };
}

/** The transitions of a replica from one state, at one time. */
interface Transitions {
  /** The messages that have been tried. */
  tried: bigint;
  /** The messages that change the replica's state. */
  readonly moves: { readonly bit: bigint; readonly input: AutomatonInput }[];
  /** The messages that only cause a response. */
  readonly answers: { readonly bit: bigint; readonly sent: bigint }[];
  readonly steps: Map<AutomatonInput, Transition>;
  readonly crashes: Map<AutomatonInput, Transition>;
}

/**
 * Searches until there is nothing new within the bounds, or a rule is broken. Yields regularly, so that the caller can
 * show progress or stop.
 */
export function* searchExhaustively(bounds: SearchBounds): Generator<ExhaustiveProgress, ExhaustiveResult, void> {
  const search = new Search(bounds);
  while (search.progress.open > 0) {
    const end = search.visitSome(STATES_PER_YIELD);
    if (end !== undefined) return { ...search.progress, ...end };
    yield search.progress;
  }
  return { ...search.progress, path: [] };
}

class Search {
  readonly #automaton = new Automaton(membershipOf(NODES));
  readonly #messageSets = new MessageSets();
  readonly #transitions = new Map<string, Transitions>();
  /** The maximal sets of messages with which each state was reached, keyed by the rest of the state. */
  readonly #reached = new Map<string, readonly bigint[]>();
  readonly #open: State[] = [];
  #states = 0;
  #steps = 0;

  constructor(bounds: SearchBounds) {
    const replicas = NODES.map((id) => this.#automaton.initialState(id));
    this.#add({ replicas, messages: 0n, budget: bounds, committed: [], at: 0 });
  }

  get progress(): ExhaustiveProgress {
    return { states: this.#states, steps: this.#steps, open: this.#open.length };
  }

  visitSome(count: number): Pick<ExhaustiveResult, "violation" | "path"> | undefined {
    for (let left = count; left > 0; left--) {
      const state = this.#next();
      if (state === undefined) return undefined;
      this.#states++;
      for (const event of this.#eventsAfter(state)) {
        try {
          this.#add(this.#successor(state, event));
        } catch (error) {
          return { violation: violationOf(error), path: pathTo({ ...state, before: { state, event } }) };
        }
      }
    }
    return undefined;
  }

  /** Pops the newest unexpanded state, skipping states that have since been reached with a superset of messages. */
  #next(): State | undefined {
    for (let state = this.#open.pop(); state !== undefined; state = this.#open.pop()) {
      if (this.#reached.get(keyWithoutMessages(state))?.includes(state.messages) === true) return state;
    }
    return undefined;
  }

  *#eventsAfter(state: State): Generator<Event> {
    const { budget, messages, at } = state;
    for (const [nodeIndex, replica] of state.replicas.entries()) {
      const inputs: AutomatonInput[] = [];
      for (const { bit, input } of this.#transitionsOf(replica, state).moves)
        if ((bit & messages) !== 0n) inputs.push(input);
      // The replicas are symmetric until the first timeout.
      if (budget.timeouts > 0 && (at > 0 || nodeIndex === 0)) inputs.push(TIMEOUT);
      if (budget.proposals > 0 && replica.isLeader) inputs.push(PROPOSAL);
      for (const input of inputs) yield { nodeIndex, input, dies: false };
      if (budget.crashes === 0) continue;
      yield { nodeIndex, input: RESTART, dies: false };
      for (const input of inputs) yield { nodeIndex, input, dies: true };
    }
  }

  #successor(state: State, event: Event): State {
    this.#steps++;
    const { nodeIndex, input, dies } = event;
    const replica = state.replicas[nodeIndex];
    assert(replica !== undefined, "the event's replica exists");
    const at = input === TIMEOUT ? state.at + TIMEOUT_MS : state.at;
    const transitions = this.#transitionsOf(replica, { messages: 0n, at });
    const steps = dies ? transitions.crashes : transitions.steps;
    const step = steps.get(input) ?? this.#automaton.step(replica, { input, at, dies });
    steps.set(input, step);
    const replicas = state.replicas.with(nodeIndex, step.next);
    const messages = this.#withAnswers({ replicas, at, messages: state.messages | this.#messageSets.setOf(step.sent) });
    const committed = requireRules({ replicas, messages, committed: state.committed }, step.next, this.#messageSets);
    return {
      replicas,
      messages,
      committed,
      at,
      budget: remainingBudget(state.budget, event),
      before: { state, event },
    };
  }

  #add(state: State): void {
    const key = keyWithoutMessages(state);
    const known = this.#reached.get(key) ?? [];
    if (known.some((messages) => (state.messages & ~messages) === 0n)) return;
    this.#reached.set(key, [...known.filter((messages) => (messages & ~state.messages) !== 0n), state.messages]);
    this.#open.push(state);
  }

  /** Adds the responses to all messages that do not change their receiver's state, until a fixed point is reached. */
  #withAnswers({ replicas, at, messages }: Pick<State, "replicas" | "at" | "messages">): bigint {
    let all = messages;
    for (let before = -1n; before !== all;) {
      before = all;
      for (const replica of replicas) {
        for (const { bit, sent } of this.#transitionsOf(replica, { messages: all, at }).answers)
          if ((all & bit) !== 0n) all |= sent;
      }
    }
    return all;
  }

  #transitionsOf(replica: LocalState, { messages, at }: Pick<State, "messages" | "at">): Transitions {
    const key = `${replica.number} ${at}`;
    let transitions = this.#transitions.get(key);
    if (transitions === undefined) {
      transitions = { tried: 0n, moves: [], answers: [], steps: new Map(), crashes: new Map() };
      this.#transitions.set(key, transitions);
    }
    const untried = messages & this.#messageSets.addressedTo(replica.id) & ~transitions.tried;
    if (untried === 0n) return transitions;
    transitions.tried |= untried;
    for (const { message, bit } of [...this.#messageSets.entriesOf(untried)]) {
      const input = { type: "message", message } as const;
      const step = this.#automaton.step(replica, { input, at });
      if (step.next !== replica) {
        transitions.moves.push({ bit, input });
        transitions.steps.set(input, step);
      } else if (step.sent.length > 0) transitions.answers.push({ bit, sent: this.#messageSets.setOf(step.sent) });
    }
    return transitions;
  }
}

function remainingBudget({ timeouts, proposals, crashes }: SearchBounds, { input, dies }: Event): SearchBounds {
  return {
    timeouts: timeouts - (input === TIMEOUT ? 1 : 0),
    proposals: proposals - (input === PROPOSAL ? 1 : 0),
    crashes: crashes - (dies || input === RESTART ? 1 : 0),
  };
}

/** Returns a key for the state without its messages. The number of remaining timeouts follows from the time. */
function keyWithoutMessages({ replicas, budget, committed, at }: State): string {
  const numbers = replicas.map(({ number }) => number);
  return `${numbers.join()} ${at} ${budget.proposals} ${budget.crashes} ${committed.map(({ entry, term }) => `${entry} ${term}`).join()}`;
}

function pathTo(state: State): readonly string[] {
  const path: string[] = [];
  for (let { before } = state; before !== undefined; before = before.state.before)
    path.unshift(describeEvent(before.event));
  return path;
}

function describeEvent({ nodeIndex, input, dies }: Event): string {
  const end = dies ? ", and crashes before persisting the result" : "";
  const id = NODES[nodeIndex];
  switch (input.type) {
    case "timeout":
      return `${id} times out${end}`;
    case "proposal":
      return `${id} appends a command${end}`;
    case "restart":
      return `${id} crashes and restarts`;
    case "message":
      return `${id} receives ${input.message.type} from ${input.message.from}, term ${input.message.term}${end}`;
  }
}

/** A bug in the node may also surface as a TypeError or similar. */
function violationOf(error: unknown): NonNullable<ExhaustiveResult["violation"]> {
  if (error instanceof RuleBroken) return { oracle: error.oracle, rule: error.rule, detail: error.message };
  if (!(error instanceof Error)) throw error;
  return { oracle: "assertion", rule: invariantOf(error), detail: `${error.name}: ${error.message}` };
}
