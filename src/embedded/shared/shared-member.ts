// A member that belongs to its directory. Every program runs the same loop: attach to the member, or start a candidate.
//
// Programs 1 and 2 are attached, and 3 has a newer package:
//
//   3        reads the version in the greeting, and asks for an upgrade
//   member   notifies 1 and 2, answers the calls in flight, and exits. New calls wait in their clients
//   3        starts its own member. 1 and 2 start none for a while, and attach to that
//   member   is killed. All three start a candidate, each from the newest package that it has seen running
import { existsSync, statSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assert, messageOf } from "../../base/index.ts";
import { cannotStart, MemberProcess } from "../member-process.ts";
import {
  type Fingerprint,
  type Greeting,
  type Launch,
  lostDirectory,
  type MemberProgram,
  type Refusal,
  type Report,
  STOP_MS_MAX,
} from "../protocol.ts";
import { hasRunningMember, ownIdentity, PinnedDirectory, runDirectoryOf } from "../run/index.ts";
import { ownProgram } from "../spawn.ts";
import { answerTo, isNewer, isSameFingerprint } from "./answer.ts";
import { Candidate } from "./candidate.ts";
import { ControlConnection } from "./control-connection.ts";

const POLL_MS = 10;
const FAILED_STARTS_MAX = 3;
/** The cause of a failed start may pass, as when the package is being installed. */
const RETRY_MS = 1000;
/** How long a program leaves the next start to one with a newer package, or with the options of the last member. */
const YIELD_MS = 3000;
/** A candidate can lose to a process that hasn't opened its sockets yet, or to a private member that is exiting. */
const IN_USE = { retryMs: 250, privateMs: 2000, silentMs: 10_000 };

/** The end of one attempt. `problem`: the member didn't start. `isFinal`: its options are wrong. */
interface Outcome {
  readonly problem?: string;
  readonly isFinal?: boolean;
  /** How long this program starts no candidate. */
  readonly pauseMs?: number;
}

export class SharedMember extends MemberProcess {
  readonly #fingerprint: Fingerprint;
  readonly #supervised: Promise<void>;
  readonly #launch: Launch;
  #connection: ControlConnection | undefined;
  /** Set once a member has started. Without it, a restart after a deletion would begin an empty database. */
  #data: PinnedDirectory | undefined;
  /** The program of the last member that has started. */
  #lastProgram: MemberProgram | undefined;
  #version: string;
  #isStopOverdue = false;
  #stopped: Promise<void> | undefined;

  /** Throws if the member's program is missing. */
  constructor(launch: Launch, fingerprint: Fingerprint) {
    super(launch);
    this.#version = ownProgram().version;
    this.#launch = launch;
    this.#fingerprint = fingerprint;
    this.#supervised = this.#supervise().finally(() => this.#data?.close());
  }

  stop(drained?: Promise<unknown>): Promise<void> {
    this.#stopped ??= this.#detach(drained);
    return this.#stopped;
  }

  async #detach(drained: Promise<unknown> | undefined): Promise<void> {
    this.stopped();
    const attached = this.#connection?.isGreeted ? this.#connection : undefined; // otherwise `#visit` leaves it
    const deadline = setTimeout(() => {
      this.#isStopOverdue = true;
      this.#connection?.destroy();
    }, STOP_MS_MAX);
    await Promise.race([drained, this.#supervised]);
    await attached?.send("stop");
    await this.#supervised;
    clearTimeout(deadline);
  }

  async #supervise(): Promise<void> {
    for (let failures = 0, pauseMs = 0; !this.ended.aborted; ) {
      const outcome = await this.#attempt(pauseMs).catch((error: unknown) => refusal(messageOf(error)));
      this.#connection?.destroy();
      const { problem, isFinal } = outcome;
      failures = problem === undefined ? 0 : failures + 1;
      pauseMs = outcome.pauseMs ?? (problem === undefined ? 0 : RETRY_MS);
      if (problem === undefined || this.ended.aborted) continue;
      if (isFinal && this.#data === undefined) this.fail(problem);
      else if (failures >= FAILED_STARTS_MAX) this.fail(`${problem} (${failures} starts have failed)`);
    }
  }

  /** Finds or starts one member, and resolves when this program's connection to it has ended. */
  async #attempt(pauseMs: number): Promise<Outcome> {
    const firstStartMs = performance.now() + pauseMs;
    let startMs = firstStartMs;
    let candidate: Candidate | undefined;
    for (; ; await delay(POLL_MS, undefined, { ref: false })) {
      if (this.#data?.isGone()) this.receive({ type: "failed", problem: lostDirectory(this.dir) });
      // A member that this program has started would otherwise outlast its `stop`.
      if (this.ended.aborted && (candidate?.hasExited !== false || this.#isStopOverdue)) return {};
      const outcome = await this.#visit();
      if (outcome !== undefined)
        return candidate?.refusal?.type === "refused" ? this.#refusedBy(candidate.refusal) : outcome;
      if (candidate?.hasExited) {
        const refused = candidate.refusal;
        if (refused === undefined) return { problem: this.exited("exited during its start") };
        const waitMs = (await hasRunningMember(this.dir)) ? IN_USE.privateMs : IN_USE.silentMs;
        if (refused.type === "refused" || performance.now() > firstStartMs + waitMs)
          return (await this.#visit()) ?? this.#refusedBy(refused);
        candidate = undefined;
        startMs = performance.now() + IN_USE.retryMs;
      }
      if (performance.now() >= startMs && !this.ended.aborted) candidate ??= this.#startCandidate();
    }
  }

  /** Undefined if no member greets. */
  async #visit(): Promise<Outcome | undefined> {
    if (this.#isStopOverdue || !existsSync(this.dir)) return undefined;
    assert(this.#connection?.isOpen !== true, "a program has one connection: a second would keep the member running");
    const connection = new ControlConnection(this.dir);
    this.#connection = connection;
    const greeting = await connection.greeting;
    if (greeting === undefined) return undefined;
    if (this.ended.aborted) return Promise.all([connection.send("attach"), connection.send("stop")]).then(() => ({}));
    const answer = answerTo(greeting, { ...this.#fingerprint, version: this.#version });
    if (answer === "attach") return await this.#attach(connection, greeting);
    if (answer === "refuse")
      return refusal(
        `process ${greeting.pid} runs in ${this.dir} with another \`cluster\`, \`name\` or \`secret\`; use the same, or stop all its programs first`,
      );
    this.#noteProgram(greeting);
    await connection.send(answer);
    await delay(POLL_MS); // another program may keep the member running
    return {};
  }

  async #attach(connection: ControlConnection, greeting: Greeting): Promise<Outcome> {
    const hasOwnOptions = isSameFingerprint(greeting.fingerprint, this.#fingerprint);
    if (!hasOwnOptions)
      console.error(
        `keelson: the member in ${this.dir} keeps the package, \`flags\`, \`heapMb\` and \`restoreFrom\` of the program that started it; to change them, stop all its programs`,
      );
    this.readsLists = greeting.readsLists === true;
    const restart = { pauseMs: hasOwnOptions ? 0 : YIELD_MS };
    let hasStarted = false;
    let outcome: Outcome | undefined;
    connection.receive = (report: Report): void => {
      if (outcome !== undefined && report.type !== "log") return;
      if (report.type === "upgrading") outcome = { pauseMs: YIELD_MS };
      if (report.type === "handing-over") outcome = restart;
      if (report.type === "refused") {
        outcome = { ...this.#refusedBy(report), isFinal: hasOwnOptions };
        return void connection.send("stop");
      }
      this.receive(report);
      if (report.type === "listening" && !hasStarted) this.#started(greeting);
      hasStarted ||= this.#launch.isAlone ? report.type === "ready" && report.isReady : report.type === "listening";
    };
    await connection.send("attach");
    const exit = this.exited(hasStarted ? "has exited" : "exited during its start");
    if (outcome === undefined && hasStarted && !this.ended.aborted)
      console.error(`keelson: restarting the embedded member, which ${exit}`);
    return outcome ?? (hasStarted ? restart : { problem: exit });
  }

  #refusedBy(report: Refusal): Outcome {
    return { problem: this.problemOf(report), isFinal: true };
  }

  #started(greeting: Greeting): void {
    try {
      this.#data ??= new PinnedDirectory(path.join(this.dir, "member"));
      this.#noteProgram(greeting);
    } catch (error) {
      this.fail(cannotStart(messageOf(error)));
    }
  }

  /** A script that runs as root must not start a file that another user's process has named. */
  #noteProgram({ program }: Greeting): void {
    if (statSync(runDirectoryOf(this.dir)).uid === process.getuid?.()) this.#lastProgram = program;
  }

  #startCandidate(): Candidate {
    const own = ownProgram();
    const last = this.#lastProgram;
    const program = last !== undefined && isNewer(last, own) && existsSync(last.file) ? last : own;
    this.#version = own.version;
    const restart = this.#data && { isRestart: true, restoreFrom: undefined };
    const launch = { ...this.#launch, dir: this.dir, starter: ownIdentity(), ...restart };
    return new Candidate(launch, program, (report) => this.print(report));
  }
}

function refusal(reason: string): Outcome {
  return { problem: cannotStart(reason), isFinal: true };
}
