// One attempt at a step, as a pure state machine. It uses the same hosts, fleet and network as CourseWorld, which runs
// the test configs, but is driven by a script instead of a schedule.
import { assert, Prng, type Steps, unreachable } from "../../base/index.ts";
import { durationText } from "../../lab/explain/index.ts";
import { STEP_TOPICS, type TraceEvent } from "../../lab/trace/index.ts";
import { type CourseAddress, NO_LEADER } from "../protocol.ts";
import type { ReceivedDatagram } from "../runner/world/effects.ts";
import { Fleet, type SendInfo } from "../runner/world/fleet.ts";
import type { HostedWorld, WorldObservers } from "../runner/world/hosted-world.ts";
import { CourseNetwork, RELIABLE_NETWORK } from "../runner/world/network.ts";
import { Counts } from "../runner/world/statistics.ts";
import { type VerdictOccurrence, Verdicts } from "../runner/world/verdicts.ts";
import { type Attempt, AttemptEnded, assume, failedAfterSetup, type Script } from "./attempt.ts";
import { Cluster } from "./cluster.ts";
import { protocolOf } from "./protocols.ts";
import { needsLog, reviewAttempt } from "./review.ts";
import { adviceForAttempt, type Step, withholdsAdvice } from "./step.ts";
import { StepClient } from "./step-client.ts";
import { STALLED_SHARE_MAX, StepClock, TICK_MS } from "./step-clock.ts";
import type { StepProtocol } from "./step-protocol.ts";
import { Traffic } from "./traffic.ts";

/** Ten times the course's limit for a whole config. It bounds the trace of replicas that answer each other forever. */
const DATAGRAMS_MAX = 200_000;

/** The number of duplicate responses that triggers a note. A new leader may legitimately repeat a few. */
const DUPLICATES_NOTE_THRESHOLD = 200;

const HIDDEN_VALUES_NOTE =
  "The tester tracks a put by its value, but found no value in the messages between replicas. If your log entries " +
  "are binary or compressed, send them as plain JSON while you run the steps.";

/** The options of a StepWorld. */
export interface StepWorldOptions extends WorldObservers {
  readonly seed: string;
  /** The number of the attempt. Default: 1. */
  readonly attempt?: number;
  /** Called on every tick. A cancelled attempt ends as not staged. */
  readonly isCancelled?: () => boolean;
  /** Returns a reason if a leader may have gone undetected. A lack of progress then counts as not staged. */
  readonly caveat?: () => string | undefined;
}

/** Relays the replicas' messages and runs the step's script, for one attempt. */
export class StepWorld<Packet> implements HostedWorld<Packet> {
  readonly fleet: Fleet<Packet>;
  readonly counts = new Counts();
  readonly verdicts = new Verdicts();
  readonly #clock = new StepClock();
  readonly #protocol: StepProtocol;
  readonly #leaderCaveat: StepWorldOptions["caveat"];
  readonly #traffic: Traffic;
  readonly #network: CourseNetwork<Packet>;
  readonly #client: StepClient<Packet>;
  readonly #cluster: Cluster;
  readonly #step: Step;
  readonly #script: Script;
  readonly #observe: (event: TraceEvent) => void;
  readonly #isCancelled: (() => boolean) | undefined;
  #nextTick = 0;
  #datagrams = 0;
  #hasInvalidMessage = false;
  #result: Pick<Attempt, "outcome" | "observed"> | undefined;

  constructor(step: Step, { seed, attempt = 1, isCancelled, caveat, observe, observeMessage }: StepWorldOptions) {
    const protocol = protocolOf(step);
    this.#protocol = protocol;
    this.#leaderCaveat = caveat;
    this.fleet = new Fleet(protocol.replicas, (sending) => this.#holdUntilHello(sending));
    this.#traffic = new Traffic(protocol.replicas);
    const { fleet, counts } = this;
    const clock = this.#clock;
    const random = new Prng(`${seed}/step`);
    let lastNumber = 0;
    const link = { fleet, counts, numbers: { next: () => ++lastNumber }, observeMessage };
    const network = new CourseNetwork({ ...link, config: RELIABLE_NETWORK, seed, observe });
    const client = new StepClient(link, { random, now: () => clock.now, protocol });
    this.#observe = observe ?? (() => {});
    this.#network = network;
    this.#client = client;
    this.#cluster = new Cluster({
      fleet,
      network,
      client,
      traffic: this.#traffic,
      clock,
      random,
      attempt,
      observe: this.#observe,
    });
    this.#cluster.timeoutMs = protocol.progressMs;
    this.#isCancelled = isCancelled;
    this.#step = step;
    this.#script = step.run(this.#cluster);
  }

  get leader(): CourseAddress {
    return this.#traffic.latestLeader(this.fleet.running()) ?? NO_LEADER;
  }

  receive(from: CourseAddress, received: ReceivedDatagram<Packet>): void {
    if (this.fleet.isRunning(from)) this.#resumeAfter(received.now, () => this.#handle(from, received));
  }

  receiveNotUtf8(from: CourseAddress, now: number): void {
    if (this.fleet.isRunning(from))
      this.#resumeAfter(now, () => this.#rejectMessage(`${from} sent bytes that are not UTF-8.`));
  }

  exited(replica: CourseAddress, how: string, now: number): void {
    if (!this.fleet.isRunning(replica)) return;
    this.#resumeAfter(now, () => {
      this.fleet.markStopped(replica, "died");
      this.#observe({ type: "crash", at: now, replica, detail: how });
      throw new AttemptEnded("exited", `${replica} exited unexpectedly: ${how}`);
    });
  }

  nextDeadline(): number {
    return this.#result === undefined ? this.#nextTick : Number.POSITIVE_INFINITY;
  }

  advance(now: number): void {
    this.#resumeAfter(now, () => {
      this.#nextTick = now + TICK_MS;
      assume(!this.#isCancelled?.(), "The attempt was cancelled.");
    });
  }

  addVerdict(occurrence: VerdictOccurrence): void {
    this.verdicts.add(occurrence);
  }

  /** Returns the script's result, before the trace is reviewed. The attempt must have finished. */
  attempt(): Attempt {
    assert(this.#result !== undefined, "the attempt has finished");
    const { reachedTest, staged } = this.#cluster;
    const notes = [...this.#cluster.notes];
    const { duplicates } = this.counts;
    const duplicatesNote = `The replicas sent ${duplicates} duplicate responses. This is allowed, but the grader counts duplicates.`;
    if (this.#protocol.isGraded && duplicates >= DUPLICATES_NOTE_THRESHOLD) notes.push(duplicatesNote);
    if (this.#result.outcome === "not-staged" && this.#traffic.hidesValues && needsLog(this.#step))
      notes.push(HIDDEN_VALUES_NOTE);
    return {
      ...this.#result,
      ...(this.#hasInvalidMessage && { hasInvalidMessage: true }),
      reachedTest,
      staged,
      notes,
    };
  }

  /**
   * Reviews the finished attempt against its trace, and returns the result. Findings are traced at the time `now()`.
   */
  *review(trace: readonly TraceEvent[], now: () => number, exception?: string): Steps<Attempt> {
    const unreviewed = { ...this.attempt(), ...(exception !== undefined && { exception }) };
    const attempt = yield* reviewAttempt(this.#step, unreviewed, trace);
    const { proof, otherAdvice } = attempt;
    const at = now();
    if (proof !== undefined) {
      const hasViolation = unreviewed.outcome !== "passed" && unreviewed.outcome !== "not-staged";
      if (!hasViolation) this.#observe({ type: "violation", at, rule: this.#step.name, detail: proof });
      this.#observe({ type: "annotation", at, topic: STEP_TOPICS.proof, text: proof });
    }
    if (withholdsAdvice(this.#step, attempt)) return attempt;
    const ownAdvice = failedAfterSetup(attempt)
      ? `${this.#step.rule} ${adviceForAttempt(this.#step, attempt)}`
      : undefined;
    const text = otherAdvice ?? ownAdvice;
    if (text !== undefined) this.#observe({ type: "annotation", at, topic: STEP_TOPICS.advice, text });
    return attempt;
  }

  /** Handles an event, and then runs the script up to its next wait. Either can end the attempt. */
  #resumeAfter(now: number, handleEvent: () => void): void {
    if (this.#result !== undefined) return;
    this.#clock.advanceTo(now);
    try {
      handleEvent();
      if (this.#script.next().done !== true) return;
      assert(this.#cluster.reachedTest, "a step that passes has called beginTest");
      this.#finish({ outcome: "passed" });
    } catch (error) {
      if (!(error instanceof AttemptEnded)) throw error;
      this.#finish(this.#outcomeOf(error));
    }
  }

  #handle(from: CourseAddress, { parsed, packet, bytes, now }: ReceivedDatagram<Packet>): void {
    if (++this.#datagrams > DATAGRAMS_MAX) {
      const flood = `The replicas sent ${DATAGRAMS_MAX} datagrams in ${durationText(now)}`;
      assume(this.#protocol.isGraded, `${flood}, which is more than a step can record.`);
      failAsProtocolViolation(`${flood}; the course's message limit is much lower.`);
    }
    switch (parsed.kind) {
      case "hello":
        return this.fleet.markReady(from);
      case "incorrect":
        return this.#rejectMessage(`${from} sent a message that breaks the protocol: ${parsed.reason}.`);
      case "answer":
        this.#traffic.recordReportedLeader(from, parsed.message.leader);
        return this.#client.receive(from, parsed.message, bytes);
      case "peer":
        this.#traffic.recordReportedLeader(from, parsed.message.leader);
        this.#traffic.recordPeerMessage(from, { message: parsed.message, bytes }, now);
        return this.#network.route(from, { message: parsed.message, packet, bytes }, now);
      default:
        return unreachable(parsed);
    }
  }

  #rejectMessage(observed: string): never {
    this.#hasInvalidMessage = true;
    failAsProtocolViolation(observed);
  }

  #holdUntilHello({ from, to, now }: SendInfo): "held" {
    const text = `was sent a message by ${from} before it had said hello; steps allow that, but the grader treats it as a crash`;
    this.addVerdict({ severity: "warning", code: "message-before-hello", replica: to, at: now, text });
    return "held";
  }

  /** Changes the outcome to "not-staged" if something other than a bug in the replicas can explain it. */
  #outcomeOf({ outcome, message }: AttemptEnded): Pick<Attempt, "outcome" | "observed"> {
    const assumption = outcome === "wrong" ? this.#cluster.brokenAssumption?.() : undefined;
    if (assumption !== undefined) return { outcome: "not-staged", observed: `${assumption} ${message}` };
    const { stalledMs, now } = this.#clock;
    const dependsOnTiming = outcome === "stuck" || outcome === "not-staged";
    if (dependsOnTiming && this.verdicts.list().some(({ code }) => code === "send-failed"))
      return { outcome: "not-staged", observed: `The runner itself failed to send a message. ${message}` };
    const caveat = dependsOnTiming ? this.#leaderCaveat?.() : undefined;
    if (caveat !== undefined) return { outcome: "not-staged", observed: `${caveat} ${message}` };
    if (!dependsOnTiming || stalledMs <= now * STALLED_SHARE_MAX) return { outcome, observed: message };
    const stalls = `the runner itself was stalled for ${durationText(stalledMs)} of ${durationText(now)}`;
    return { outcome: "not-staged", observed: `The machine was busy: ${stalls}. ${message}` };
  }

  #finish(end: Pick<Attempt, "outcome" | "observed">): void {
    this.#result = end;
    this.fleet.emit({ type: "finish" });
    const at = this.#clock.now;
    const { outcome, observed: detail } = end;
    if (detail === undefined) return;
    if (outcome === "not-staged") return this.#observe({ type: "annotation", at, text: `Not staged: ${detail}` });
    this.#observe({ type: "violation", at, rule: this.#step.name, detail });
  }
}

function failAsProtocolViolation(observed: string): never {
  throw new AttemptEnded("protocol", observed);
}
