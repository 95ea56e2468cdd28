// Models a Raft node as a state machine for the exhaustive search. Each transition is computed once, by running the
// real node.
import { assert } from "../../../base/index.ts";
import {
  type Entry,
  type HardState,
  type Membership,
  type Message,
  RaftNode,
  type Ready,
} from "../../../raft/index.ts";

/** An input of one replica. */
export type AutomatonInput =
  /** Advances the timer until the node starts an election or, if it is a leader without responses, steps down. */
  | { readonly type: "timeout" }
  | { readonly type: "message"; readonly message: Message }
  | { readonly type: "proposal" }
  /** The process crashes, and restarts from its disk. */
  | { readonly type: "restart" };

interface Disk {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
}

/** One state of one replica. States are equal if and only if they are the same object. */
export interface LocalState {
  readonly number: number;
  readonly id: string;
  readonly term: number;
  readonly isLeader: boolean;
  readonly commitIndex: number;
  /** The term and type of each log entry. */
  readonly log: readonly string[];
  /** The state that survives a crash. Between two steps, everything is on disk. */
  readonly disk: Disk;
  /** The earliest path to this state. */
  path: Path;
}

/** The disk and the clock when a process started, and its inputs since. */
interface Path {
  readonly start: { readonly disk: Disk; readonly at: number };
  readonly inputs: readonly TimedInput[];
}

interface TimedInput {
  readonly input: AutomatonInput;
  readonly at: number;
}

/** The result of an input: the next state, and the messages that were sent. */
export interface Transition {
  readonly next: LocalState;
  readonly sent: readonly Message[];
}

/** A timeout of two ticks, so that few heartbeats are sent in between. */
const RAFT = { tickMs: 1, electionTimeoutTicks: 2, heartbeatTicks: 1, resendTicks: 1, clockDriftMax: 0 } as const;
/** No timer runs longer than this. */
export const TIMEOUT_MS = 4;

export class Automaton {
  readonly #membership: Membership;
  readonly #states = new Map<string, LocalState>();

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  /** The number of states so far. */
  get size(): number {
    return this.#states.size;
  }

  /** A replica that starts for the first time. */
  initialState(id: string): LocalState {
    const disk = { hardState: undefined, entries: [] };
    return this.#stateAfterRestart(id, disk, 0);
  }

  /**
   * Computes a transition by running the node. If `dies` is set, the process crashes and restarts before persisting
   * anything from this step. Throws AssertionError if one of the node's invariants is violated.
   */
  step(state: LocalState, { input, at, dies = false }: TimedInput & { readonly dies?: boolean }): Transition {
    const { id } = state;
    const { start, inputs } = state.path;
    if (input.type === "restart") return { next: this.#stateAfterRestart(id, state.disk, at), sent: [] };
    const node = this.#nodeFrom(id, start.disk, start.at);
    let { disk } = start;
    for (const past of inputs) disk = applyInput(node, past, disk).disk;
    handle(node, { input, at });
    if (dies) {
      const sent = node.hasReady() ? node.ready().messages : [];
      return { next: this.#stateAfterRestart(id, state.disk, at), sent };
    }
    const done = drainReadys(node, disk);
    return {
      next: this.#internState(node, {
        id,
        disk: done.disk,
        path: { start, inputs: [...inputs, { input, at }] },
      }),
      sent: done.sent,
    };
  }

  #stateAfterRestart(id: string, disk: Disk, at: number): LocalState {
    return this.#internState(this.#nodeFrom(id, disk, at), { id, disk, path: { start: { disk, at }, inputs: [] } });
  }

  #nodeFrom(id: string, { hardState, entries }: Disk, now: number): RaftNode {
    const persisted = { membership: this.#membership, entries, ...(hardState && { hardState }) };
    return new RaftNode({ ...RAFT, id, seed: "exhaustive" }, persisted, now);
  }

  #internState(node: RaftNode, origin: Pick<LocalState, "id" | "disk" | "path">): LocalState {
    const text = JSON.stringify([origin.id, node, origin.disk]);
    const known = this.#states.get(text);
    if (known !== undefined) {
      if (lastInputTime(origin.path) < lastInputTime(known.path)) known.path = origin.path;
      return known;
    }
    const { term, role, commitIndex } = node;
    const log = origin.disk.entries.map((entry) => `${entry.term} ${entry.type}`);
    const state = { ...origin, number: this.#states.size, term, isLeader: role === "leader", commitIndex, log };
    this.#states.set(text, state);
    return state;
  }
}

function lastInputTime({ start, inputs }: Path): number {
  return inputs.at(-1)?.at ?? start.at;
}

function applyInput(
  node: RaftNode,
  input: TimedInput,
  disk: Disk,
): { readonly disk: Disk; readonly sent: readonly Message[] } {
  handle(node, input);
  return drainReadys(node, disk);
}

function handle(node: RaftNode, { input, at }: TimedInput): void {
  switch (input.type) {
    case "message":
      return node.step(input.message, at);
    case "proposal":
      node.propose(new Uint8Array(0), at);
      return;
    case "timeout": {
      const { role } = node;
      for (let left = TIMEOUT_MS; left > 0 && node.role === role; left--) node.tick(at - left + 1);
      return;
    }
    case "restart":
      assert(false, "a restart must be handled by creating a new node");
  }
}

/** Processes all pending Readys of the node. */
function drainReadys(node: RaftNode, before: Disk): { readonly disk: Disk; readonly sent: readonly Message[] } {
  const sent: Message[] = [];
  let disk = before;
  while (node.hasReady()) {
    const ready = node.ready();
    disk = persistReady(disk, ready);
    sent.push(...ready.messages, ...ready.messagesAfterPersist);
    node.advance(ready);
  }
  return { disk, sent };
}

function persistReady({ hardState, entries }: Disk, ready: Ready): Disk {
  const [first] = ready.entries;
  const kept = first === undefined ? entries : entries.slice(0, first.index - 1);
  return { hardState: ready.hardState ?? hardState, entries: [...kept, ...ready.entries] };
}
