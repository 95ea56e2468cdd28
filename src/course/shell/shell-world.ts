// The cluster behind the shell, as a pure state machine. It uses the same hosts, fleet and network as StepWorld. Unlike
// a step, it keeps running after a crash or an invalid message, and its memory use is bounded.
import { unreachable } from "../../base/index.ts";
import { type CourseAddress, type Envelope, NO_LEADER, replicaIds } from "../protocol.ts";
import type { ReceivedDatagram } from "../runner/world/effects.ts";
import { Fleet } from "../runner/world/fleet.ts";
import type { HostedWorld, WorldObservers } from "../runner/world/hosted-world.ts";
import { CourseNetwork, RELIABLE_NETWORK } from "../runner/world/network.ts";
import { Counts } from "../runner/world/statistics.ts";
import { type VerdictOccurrence, Verdicts } from "../runner/world/verdicts.ts";
import type { Script } from "../steps/attempt.ts";
import { StepClock, TICK_MS } from "../steps/step-clock.ts";
import { Traffic } from "../steps/traffic.ts";
import { ShellClient } from "./shell-client.ts";

/** The topic of the annotations that the shell adds to the trace. */
export const SHELL_TOPIC = "shell";

/** The outcome of a command, and the text to print. */
export interface CommandResult {
  readonly status: "ok" | "failed" | "quit";
  readonly text: string;
}

/** Thrown by a command that fails. The message is one line for the user. */
export class CommandError extends Error {
  override readonly name = "CommandError";
}

/** The options of a ShellWorld. Messages are not traced, because the trace would grow while the shell is idle. */
export interface ShellWorldOptions extends Pick<WorldObservers, "observe"> {
  readonly replicas: number;
  /** How long a command waits for a leader or a response. */
  readonly timeoutMs: number;
  /** Reports a crash or an invalid message as a failure, and the host's observations as warnings. */
  readonly onProblem: (problem: Pick<VerdictOccurrence, "severity" | "replica" | "text">) => void;
}

/** Relays the replicas' messages, and runs the commands. */
export class ShellWorld<Packet = unknown> implements HostedWorld<Packet> {
  readonly fleet: Fleet<Packet>;
  readonly counts = new Counts();
  readonly verdicts = new Verdicts();
  readonly clock = new StepClock();
  readonly client: ShellClient<Packet>;
  readonly timeoutMs: number;
  /** The `leader` field of each replica's latest message. */
  readonly namedLeaders = new Map<CourseAddress, CourseAddress>();
  readonly #options: ShellWorldOptions;
  readonly #network: Pick<CourseNetwork<Packet>, "route" | "connect" | "heal">;
  readonly #traffic: Traffic;
  /** The replicas with an invalid message since the last command began. Only the first such message is reported. */
  readonly #offenders = new Set<CourseAddress>();
  #sides: readonly (readonly CourseAddress[])[];
  /** The running scripts, with the callbacks for their results. */
  readonly #scripts = new Map<Script<CommandResult>, (result: CommandResult) => void>();
  /** Measures the wait for the first leader. Undefined once a leader has been seen. */
  #startupElapsedMs: (() => number) | undefined;
  #nextTick = 0;
  #isFinishing = false;

  constructor(options: ShellWorldOptions) {
    const ids = replicaIds(options.replicas);
    this.#options = options;
    this.timeoutMs = options.timeoutMs;
    this.fleet = new Fleet(ids, () => "held");
    const link = { fleet: this.fleet, counts: this.counts, numbers: { next: () => 0 }, observeMessage: undefined };
    this.#network = new CourseNetwork({ ...link, config: RELIABLE_NETWORK, seed: "shell", observe: options.observe });
    this.client = new ShellClient(link);
    this.#traffic = new Traffic(ids);
    this.#sides = [ids];
  }

  /**
   * The running replica that a majority names as the leader. Followers need not reply to heartbeats, so without such a
   * majority it is the replica that most recently began to send heartbeats, or NO_LEADER.
   */
  get leader(): CourseAddress {
    const running = this.fleet.running();
    const followersOf = (leader: CourseAddress) => running.filter((id) => this.namedLeaders.get(id) === leader);
    return running.find((id) => this.isMajority(followersOf(id))) ?? this.#traffic.latestLeader(running) ?? NO_LEADER;
  }

  /** The groups of replicas that can reach each other. There is one group unless the network is partitioned. */
  get sides(): readonly (readonly CourseAddress[])[] {
    return this.#sides;
  }

  /** Starts the timeout of the first election. */
  beginStartup(): void {
    this.#startupElapsedMs = this.clock.stopwatch();
  }

  /** The time that remains for the first election, or 0 if it is over. A command's timeout is extended by this time. */
  get startupMsLeft(): number {
    return Math.max(0, this.timeoutMs - (this.#startupElapsedMs?.() ?? this.timeoutMs));
  }

  isMajority(ids: readonly CourseAddress[]): boolean {
    return ids.length > this.fleet.ids.length / 2;
  }

  kill(replica: CourseAddress): void {
    this.fleet.kill(replica);
    this.#options.observe?.({ type: "kill", at: this.clock.now, replica });
  }

  /** Separates `ids` from the other replicas, and replaces any earlier partition. */
  partition(ids: readonly CourseAddress[]): void {
    this.#sides = [ids, this.fleet.ids.filter((id) => !ids.includes(id))];
    this.#network.connect(this.#sides, this.clock.now);
  }

  heal(): void {
    this.#sides = [this.fleet.ids];
    this.#network.heal(this.clock.now);
  }

  /** Adds a line to the merged log. */
  annotate(text: string): void {
    this.#options.observe?.({ type: "annotation", at: this.clock.now, topic: SHELL_TOPIC, text });
  }

  /** Starts a script at the next event, and calls `done` with its result. */
  run(script: Script<CommandResult>, done: (result: CommandResult) => void): void {
    this.#offenders.clear();
    this.#scripts.set(script, done);
  }

  /** Waits until `condition` holds, and returns false after the timeout. */
  *until(condition: () => boolean, timeoutMs = this.timeoutMs): Script<boolean> {
    const elapsedMs = this.clock.stopwatch();
    while (!condition() && elapsedMs() < timeoutMs) yield;
    return condition();
  }

  /** Ends the host's run at the next event. */
  finish(): void {
    this.#isFinishing = true;
    this.fleet.emit({ type: "finish" });
  }

  receive(from: CourseAddress, received: ReceivedDatagram<Packet>): void {
    if (!this.fleet.isRunning(from) || this.#isFinishing) return;
    this.#handle(from, received);
    this.#resume(received.now);
  }

  receiveNotUtf8(from: CourseAddress): void {
    this.#reject(from, "its bytes are not UTF-8");
  }

  exited(replica: CourseAddress, how: string, now: number): void {
    if (!this.fleet.isRunning(replica)) return;
    this.fleet.markStopped(replica, "died");
    this.#options.observe?.({ type: "crash", at: now, replica, detail: how });
    this.#options.onProblem({ severity: "failure", replica, text: `crashed (${how})` });
  }

  addVerdict(occurrence: VerdictOccurrence): void {
    if (this.verdicts.add(occurrence)) this.#options.onProblem({ ...occurrence, severity: "warning" });
  }

  nextDeadline(): number {
    return this.#isFinishing ? Number.POSITIVE_INFINITY : this.#nextTick;
  }

  advance(now: number): void {
    this.#nextTick = now + TICK_MS;
    this.#resume(now);
  }

  #resume(now: number): void {
    this.clock.advanceTo(now);
    for (const [script, done] of [...this.#scripts]) {
      const step = script.next();
      if (step.done !== true) continue;
      this.#scripts.delete(script);
      done(step.value);
    }
    if (this.#startupElapsedMs !== undefined && this.leader !== NO_LEADER) this.#startupElapsedMs = undefined;
  }

  #handle(from: CourseAddress, { parsed, packet, bytes, now }: ReceivedDatagram<Packet>): void {
    switch (parsed.kind) {
      case "hello":
        return this.fleet.markReady(from);
      case "incorrect":
        return this.#reject(from, parsed.reason);
      case "answer": {
        this.#noteLeader(from, parsed.message);
        const violation = this.client.receive({ ...parsed.message, src: from });
        if (violation !== undefined) this.#reject(from, `it ${violation}`);
        return;
      }
      case "peer":
        this.#noteLeader(from, parsed.message);
        this.#traffic.recordPeerMessage(from, { message: parsed.message, bytes }, now);
        return this.#network.route(from, { message: parsed.message, packet, bytes }, now);
      default:
        return unreachable(parsed);
    }
  }

  #noteLeader(from: CourseAddress, { leader }: Envelope): void {
    this.namedLeaders.set(from, leader);
    this.#traffic.recordReportedLeader(from, leader);
  }

  #reject(replica: CourseAddress, reason: string): void {
    if (this.#offenders.has(replica)) return;
    this.#offenders.add(replica);
    const text = `sent an invalid message: ${reason}`;
    this.annotate(`${replica} ${text}`);
    this.#options.onProblem({ severity: "failure", replica, text });
  }
}
