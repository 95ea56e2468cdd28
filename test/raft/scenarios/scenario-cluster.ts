// The environment of a scenario: its nodes, a shared clock, and a network that delivers messages only on command.
import { assert } from "../../../src/base/index.ts";
import { type Membership, type Message, membershipOf, type RaftOptions } from "../../../src/raft/index.ts";
import { isHeartbeat, textOfMessage } from "./notation.ts";
import { type Past, ScenarioNode } from "./scenario-node.ts";

/** If one `deliver` command exceeds this many messages, the nodes are assumed to be in an endless loop. */
const DELIVERIES_MAX = 5000;

export class ScenarioCluster {
  readonly options: Omit<RaftOptions, "id">;
  readonly #membership: Membership;
  readonly #trace: (line: string) => void;
  readonly #nodes = new Map<string, ScenarioNode>();
  #now = 0;
  /** In-flight messages, in the order in which they were sent. */
  #messages: Message[] = [];
  /** Links are written as "from>to". Cut links drop messages; held links and paused nodes only delay them. */
  readonly #cut = new Set<string>();
  readonly #held = new Set<string>();
  readonly #paused = new Set<string>();
  /** The number of upcoming messages to drop, by message type. */
  readonly #toLose = new Map<string, number>();
  /** The last traced message for each link and type, which is used to omit repeated heartbeats. */
  readonly #lastShown = new Map<string, string>();

  constructor(ids: readonly string[], options: Omit<RaftOptions, "id">, trace: (line: string) => void) {
    this.options = options;
    this.#membership = membershipOf(ids);
    this.#trace = trace;
    for (const id of ids) this.addNode(id);
  }

  get nodes(): ScenarioNode[] {
    return [...this.#nodes.values()];
  }
  node(id: string): ScenarioNode {
    const node = this.#nodes.get(id);
    assert(node !== undefined, `there is no node ${id}`);
    return node;
  }

  /** Starts a node, optionally with persistent state. Replaces any existing node with the same ID. */
  addNode(id: string, past?: Past): void {
    const world = {
      now: () => this.#now,
      send: (message: Message) => {
        this.#messages.push(message);
      },
      trace: this.#trace,
    };
    const setup = { options: this.options, membership: this.#membership, world };
    this.#nodes.set(id, new ScenarioNode(id, past === undefined ? setup : { ...setup, past }));
  }

  /**
   * Advances the clock and ticks the nodes in `ids`, `count` times. With `deliver`, delivers messages after each tick.
   */
  tick(ids: readonly string[], { count, deliver }: { count: number; deliver: boolean }): void {
    for (let round = 0; round < count; round++) {
      this.#now += this.options.tickMs ?? 100;
      for (const id of ids) {
        const node = this.node(id);
        if (node.isRunning && !this.#paused.has(id)) node.input((raft, now) => raft.tick(now));
      }
      if (deliver) this.deliver();
    }
  }

  /** Advances the clock without ticking any node. */
  wait(ms: number): void {
    this.#now += ms;
  }

  /**
   * Delivers messages until none are left. If `link` is given, delivers only the messages that are on that link now.
   */
  deliver(link?: string): void {
    const only = link === undefined ? undefined : new Set(this.#messages.filter((message) => linkOf(message) === link));
    for (let count = 0; count < DELIVERIES_MAX; count++) {
      const at = this.#messages.findIndex((message) => (only?.has(message) ?? true) && this.#canArrive(message));
      const [message] = at === -1 ? [] : this.#messages.splice(at, 1);
      if (message === undefined) return;
      this.#arrive(message);
    }
    assert(false, `the network is not quiet after ${DELIVERIES_MAX} messages`);
  }

  /** Drops the in-flight messages on `link`, or on all links. */
  drop(link?: string): void {
    for (const message of this.#messages.filter((each) => link === undefined || linkOf(each) === link))
      this.#lose(message);
    this.#messages = this.#messages.filter((each) => link !== undefined && linkOf(each) !== link);
  }

  /** Moves the newest message on a link to the front of the queue. */
  overtake(link: string): void {
    const newest = this.#messages.findLast((message) => linkOf(message) === link);
    assert(newest !== undefined, `there is nothing on ${link}`);
    this.#messages = [newest, ...this.#messages.filter((message) => message !== newest)];
  }

  loseNext(type: string, count: number): void {
    this.#toLose.set(type, count);
  }
  cut(links: readonly string[]): void {
    for (const link of links) this.#cut.add(link);
  }
  heal(): void {
    this.#cut.clear();
  }
  hold(link: string): void {
    this.#held.add(link);
  }
  release(link: string): void {
    this.#held.delete(link);
  }
  pause(id: string): void {
    this.#paused.add(id);
  }
  resume(id: string): void {
    this.#paused.delete(id);
  }

  /** Every link between the node and the others, both ways. */
  linksOf(id: string): string[] {
    const others = [...this.#nodes.keys()].filter((other) => other !== id);
    return others.flatMap((other) => [`${id}>${other}`, `${other}>${id}`]);
  }

  #canArrive(message: Message): boolean {
    return !this.#held.has(linkOf(message)) && !this.#paused.has(message.to);
  }

  #arrive(message: Message): void {
    const toLose = this.#toLose.get(message.type) ?? 0;
    const target = this.#nodes.get(message.to);
    if (toLose > 0) this.#toLose.set(message.type, toLose - 1);
    if (toLose > 0 || this.#cut.has(linkOf(message)) || target === undefined || !target.isRunning) {
      this.#lose(message);
      return;
    }
    this.#show(message, "->");
    target.input((node, now) => node.step(message, now));
  }

  #lose(message: Message): void {
    this.#show(message, "-x");
  }

  #show(message: Message, arrow: string): void {
    const text = `${message.from} ${arrow} ${message.to} ${textOfMessage(message)}`;
    const key = `${linkOf(message)} ${message.type}`;
    if (isHeartbeat(message) && this.#lastShown.get(key) === text) return;
    this.#lastShown.set(key, text);
    this.#trace(text);
  }
}

function linkOf({ from, to }: Message): string {
  return `${from}>${to}`;
}
