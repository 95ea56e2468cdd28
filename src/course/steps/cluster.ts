// The interface through which a step controls its five replicas: faults, the network, requests and waiting.
import type { Prng } from "../../base/index.ts";
import { STEP_TOPICS, type TraceEvent } from "../../lab/trace/index.ts";
import type { CourseAddress } from "../protocol.ts";
import type { Fleet } from "../runner/world/fleet.ts";
import type { CourseNetwork, Interceptor } from "../runner/world/network.ts";
import type { Script } from "./attempt.ts";
import type { StepClient } from "./step-client.ts";
import type { StepClock } from "./step-clock.ts";
import type { Traffic } from "./traffic.ts";

/** Some of the replicas. */
export type Group = readonly CourseAddress[];

/** The components of StepWorld that a step uses. */
export interface ClusterDependencies {
  readonly fleet: Fleet<unknown>;
  readonly network: Pick<CourseNetwork<unknown>, "connect" | "heal" | "interceptor" | "release">;
  readonly client: StepClient<unknown>;
  readonly traffic: Traffic;
  readonly clock: StepClock;
  readonly random: Prng;
  readonly attempt: number;
  readonly observe: (event: TraceEvent) => void;
}

/** The options of `Cluster.until`. */
export interface WaitOptions {
  /** Default: `Cluster.timeoutMs`. */
  readonly timeoutMs?: number;
  /**
   * Replicas to poll with requests while waiting. Some implementations report their leader, or detect its failure, only
   * when a client sends a request.
   */
  readonly polling?: Group;
  /** The delay before the first poll. */
  readonly pollAfterMs?: number;
  /** The interval between polls. */
  readonly pollMs?: number;
}

/** Approximately the request interval of the course's test configs. */
const POLL_MS = 60;

/** The cluster of one attempt. */
export class Cluster {
  readonly client: StepClient<unknown>;
  readonly traffic: Traffic;
  readonly clock: StepClock;
  readonly random: Prng;
  /** The descriptions recorded by `describe`. */
  readonly staged: string[] = [];
  /** Observations for the report that don't change the outcome. */
  readonly notes: string[] = [];
  /** How long a connected majority may take to make progress. */
  timeoutMs = 10_000;
  /** The key that polls read. If undefined, polls are puts, because the course never reads an unwritten key. */
  pollKey: string | undefined;
  /** Describes an assumption of the step that no longer holds, if any. A wrong result then counts as not staged. */
  brokenAssumption: (() => string | undefined) | undefined;
  readonly #deps: ClusterDependencies;
  #reachedTest = false;
  #polls = 0;

  constructor(deps: ClusterDependencies) {
    this.#deps = deps;
    this.client = deps.client;
    this.traffic = deps.traffic;
    this.clock = deps.clock;
    this.random = deps.random;
  }

  /** The number of this attempt, from 1. A retry may stage the situation in another way. */
  get attempt(): number {
    return this.#deps.attempt;
  }

  /** The replicas that have not been killed. */
  get running(): Group {
    return this.#deps.fleet.running();
  }

  /** The running replicas that have said hello. */
  get listening(): Group {
    return this.#deps.fleet.listening();
  }

  get reachedTest(): boolean {
    return this.#reachedTest;
  }

  /** The other running replicas. */
  except(...ids: Group): Group {
    return this.running.filter((id) => !ids.includes(id));
  }

  /** Records what the step has just done or seen, for the report and the trace. */
  describe(text: string): void {
    this.staged.push(text);
    this.#deps.observe({ type: "annotation", at: this.clock.now, topic: STEP_TOPICS.staged, text });
  }

  /** Marks the end of the setup. Any later failure is reported with this step's rule. */
  beginTest(): void {
    this.#reachedTest = true;
  }

  kill(...ids: Group): void {
    const { fleet, observe } = this.#deps;
    for (const replica of ids) {
      fleet.kill(replica);
      observe({ type: "kill", at: this.clock.now, replica });
    }
  }

  /** Suspends processes. Their clocks keep running, and incoming messages queue in their sockets. */
  pause(ids: Group): void {
    this.#setPaused(ids, true);
  }

  resume(ids: Group): void {
    this.#setPaused(ids, false);
  }

  /** Sets the network topology: two replicas are connected only if they share a group. Groups may overlap. */
  connect(...groups: readonly Group[]): void {
    this.#deps.network.connect(groups, this.clock.now);
  }

  /** Splits the network between `ids` and the others. */
  cutOff(...ids: Group): void {
    this.connect(this.except(...ids), ids);
  }

  heal(): void {
    this.#deps.network.heal(this.clock.now);
  }

  /** Lets `interceptor` delay or drop each message between connected replicas, until `stopIntercepting`. */
  intercept(interceptor: Interceptor): void {
    this.#deps.network.interceptor = interceptor;
  }

  /**
   * Delivers the messages that have been held for `heldMs`, unless their link has since been cut. Call `repeatFrom` on
   * the result to deliver duplicates.
   */
  release(heldMs = 0): { repeatFrom(sender: CourseAddress): void } {
    const { now } = this.clock;
    const deliverAgain = this.#deps.network.release({ sentBy: now - heldMs }, now);
    return { repeatFrom: (sender) => deliverAgain(sender, this.clock.now) };
  }

  /** Lets messages pass again, and releases the held ones. */
  stopIntercepting(): void {
    this.#deps.network.interceptor = undefined;
    this.release();
  }

  /** Waits until `condition` gives a truthy value, and returns that. Returns undefined after the timeout. */
  *until<T>(condition: () => T | false | undefined, options: WaitOptions = {}): Script<T | undefined> {
    const { timeoutMs = this.timeoutMs, polling = [], pollAfterMs = POLL_MS, pollMs = POLL_MS } = options;
    const elapsedMs = this.clock.stopwatch();
    for (let pollAt = pollAfterMs; ; yield) {
      const result = condition();
      if (result) return result;
      if (elapsedMs() >= timeoutMs) return undefined;
      if (elapsedMs() < pollAt) continue;
      pollAt = elapsedMs() + pollMs;
      this.#poll(polling);
    }
  }

  *sleep(ms: number): Script {
    yield* this.until(() => false, { timeoutMs: ms });
  }

  /** Sends a request to the leader, if any, and to one of the replicas that don't follow it, in round-robin order. */
  #poll(among: Group): void {
    const { traffic, client, pollKey } = this;
    const leader = traffic.latestLeader(among);
    const nonFollowers = among.filter(
      (id) => leader === undefined || (id !== leader && traffic.leaderReportedBy(id) !== leader),
    );
    for (const id of [leader, nonFollowers[this.#polls++ % nonFollowers.length]]) {
      if (id === undefined) continue;
      if (pollKey === undefined) client.put(id);
      // Don't check the value: a later step tests stale reads, and this step's advice would not apply.
      else client.get(id, pollKey, { checksValue: false });
    }
  }

  #setPaused(ids: Group, paused: boolean): void {
    const { fleet, observe } = this.#deps;
    for (const replica of ids) {
      fleet.setPaused(replica, paused);
      observe({ type: paused ? "pause" : "resume", at: this.clock.now, replica });
    }
  }
}
