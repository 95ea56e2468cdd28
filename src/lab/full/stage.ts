// The state shared by the workloads of one run. It must not hold promises, because a crashed app would resume if
// another process resolved a promise that the app was awaiting.
import { type Client, type RpcCode, RpcError } from "../../client/index.ts";
import { CONNECTION_FAULTS, type SeedRun } from "../engine/index.ts";
import { CALL_ERROR_NAMES, type CallErrorName, findCallError } from "./call-errors.ts";
import { type FailedCall, RunEvidence } from "./evidence.ts";
import type { RunPlan, Shortage } from "./plan.ts";
import { ClientTraffic, type TrafficOptions } from "./traffic.ts";
import { credentialsFor, type RunUser } from "./users.ts";

/**
 * The coverage counters. Their names appear in JSON reports and cannot change; cli/lab/simulate/counter-labels.ts has
 * the labels that users see. A "lent role" is a temporarily granted role, a "trespasser" is an unauthorized caller, a
 * "tour" is a fixed sequence of calls, a "turn" is an acquired lock or leadership, and a "fence" is a fencing token.
 */
const COVERAGE_COUNTERS = [
  "calls answered",
  "calls denied",
  "calls refused or unanswered, and not applied",
  "writes of unknown outcome",
  "calls served on a lent role",
  "conflicts retried by update or transaction",
  "overlapping programs finished",
  "jobs finished",
  "jobs finished during a shutdown",
  "reads that raced a write",
  "events delivered",
  "watches ended by a compaction",
  "progress notifications",
  "histories read",
  "batches deleted",
  "batches with large values",
  "leases kept",
  "locks acquired",
  "nested locks acquired",
  "locks with a late copy of a request",
  "failed releases of long-lived locks",
  "queues disturbed",
  "writes under a lock",
  "writes stopped by a fence",
  "campaigns won",
  "leaders observed",
  "leases reported lost",
  "trespassers refused",
  "expired tokens refused",
  "token keys replaced",
  "administrative tours finished",
  "connections reset",
  "leadership transfers",
  "clean restarts",
  "members joined",
  "members removed",
  "hung members left",
  "connections stalled",
  "faults aimed at a pending request",
  "requests of unknown outcome, of any service",
  "contended calls of other services",
  "turns granted by Lock or Election",
  "watchers on shared streams",
  "streams checked after the faults",
  "alarms disarmed",
  "contenders evicted",
  "live maps followed",
  "live maps synchronized",
  "wide batches deleted",
  "streams stranded without a leader",
  "lists of several pages",
  "lists ended by a compaction",
  "writes of keys that expire",
  "recipes toured",
  "jumps of a member's clock",
  "jumps that a member had no time to note",
  "restarts of all members",
  "automatic compactions",
  ...CONNECTION_FAULTS,
  ...CALL_ERROR_NAMES.map((name) => `failed: ${name}` as const),
  "failed: another error",
] as const;

/** Longer than any run. */
export const LONG_TTL_SECONDS = 1000;

/** A status code, which matches all errors with that code, or the name of one specific error. */
export type ExpectedError = RpcCode | CallErrorName;

const SHORTAGE_ERRORS: Readonly<Record<Shortage, CallErrorName>> = {
  proposals: "too many requests",
  quota: "no space",
  NOSPACE: "no space",
  CORRUPT: "corrupt cluster",
};

/**
 * The status codes that faults can cause. A client re-authenticates only once per call, so two token key rotations can
 * make the call fail as "unauthenticated".
 */
const FAULT_CODES: readonly RpcCode[] = ["unavailable", "deadline-exceeded", "unauthenticated"];

type CoverageCounter = (typeof COVERAGE_COUNTERS)[number];

/** Returns all coverage counters, set to zero. */
export function emptyCoverage(): Record<CoverageCounter, number> {
  return Object.fromEntries(COVERAGE_COUNTERS.map((name) => [name, 0])) as Record<CoverageCounter, number>;
}

export class RunStage {
  readonly run: SeedRun;
  readonly plan: RunPlan;
  readonly evidence = new RunEvidence();
  readonly counts = emptyCoverage();
  /** The initial members, and the members that will replace some of them. */
  readonly initialMembers: readonly string[];
  readonly joiners: readonly string[];
  /** The activities that the end of the run waits for. */
  readonly unfinished = new Set<string>();
  /** For each actor whose stream has not passed its final check, what the actor is waiting for. See raw-stream.ts. */
  readonly awaitedResponses = new Map<string, string>();
  /** The operator's loops stop when "recovery" starts, and the apps' loops stop when "end" starts. */
  phase: "setup" | "faults" | "recovery" | "end" = "setup";
  readonly traffic: ClientTraffic;

  constructor(run: SeedRun, plan: RunPlan) {
    this.run = run;
    this.plan = plan;
    this.traffic = new ClientTraffic(run, {
      failed: (call) => this.#noteFailure(call),
      reset: () => this.counts["connections reset"]++,
    });
    this.initialMembers = [...run.members];
    this.joiners = Array.from({ length: plan.replacements }, (_, at) => `m${this.initialMembers.length + at + 1}`);
  }

  /** Creates a client in the calling process. By default, its endpoints include the members that haven't joined yet. */
  connect(
    user: RunUser | undefined,
    {
      members = [...this.initialMembers, ...this.joiners],
      ...options
    }: { members?: readonly string[] } & TrafficOptions = {},
  ): Client {
    const credentials = this.plan.hasAuth && user !== undefined ? credentialsFor(user) : undefined;
    const endpoints = members.map((name) => `${name}:2379`);
    return this.traffic.connect({ endpoints, credentials, ...options });
  }

  #noteFailure(call: FailedCall): void {
    this.evidence.failures.push(call);
    this.counts[`failed: ${findCallError(call) ?? "another error"}`]++;
    if (call.isIndeterminate) this.counts["requests of unknown outcome, of any service"]++;
  }

  /**
   * The expected errors of a stream that a workload opens directly. Unlike a call, it is not retried with a new token.
   */
  get expectedStreamErrors(): readonly ExpectedError[] {
    return this.plan.tokenTtlMs === undefined ? [] : ["invalid token"];
  }

  /** Returns true if the call fails with the given error, and false if it succeeds. Other errors are rethrown. */
  async isRefused(call: Promise<unknown>, refusal: CallErrorName): Promise<boolean> {
    try {
      await call;
      return false;
    } catch (error) {
      if (error instanceof RpcError && findCallError(error) === refusal) return true;
      throw error;
    }
  }

  /** Expects a call to fail with the given error, unless a fault makes it fail first. */
  async expectRejection(subject: string, call: Promise<unknown>, refusal: CallErrorName): Promise<void> {
    const isRefused = await this.tryCall(this.isRefused(call, refusal));
    if (isRefused !== undefined) this.expectEqual(`whether ${subject} is rejected`, isRefused, true);
  }

  /** Awaits a call. If it fails, passes the error to `noteError` and returns undefined. */
  async tryCall<T>(call: Promise<T>, ...expected: readonly ExpectedError[]): Promise<T | undefined> {
    try {
      return await call;
    } catch (error) {
      this.noteError(error, ...expected);
      return undefined;
    }
  }

  /**
   * Records an RpcError as a violation, unless it is expected or faults explain it. Other errors are bugs, and are
   * thrown.
   */
  noteError(error: unknown, ...expected: readonly ExpectedError[]): void {
    if (!(error instanceof RpcError)) throw error;
    const { isFaultFree, shortage } = this.plan;
    const explained = [...expected];
    if (!isFaultFree) explained.push(...FAULT_CODES);
    if (shortage !== undefined) explained.push(SHORTAGE_ERRORS[shortage]);
    const errorName = findCallError(error);
    if (explained.some((each) => each === error.code || each === errorName)) return;
    const text = `${error.call ?? "a call"} failed with ${error.code}: ${error.message}`;
    this.evidence.unexplainedErrors.push({ text, at: this.run.nowMs });
  }

  /** Records an actual and an expected value, which are compared after the run. */
  expectEqual<T>(subject: string, actual: T, expected: T): void {
    this.evidence.expectations.push({ subject, actual, expected, at: this.run.nowMs });
  }

  /** Registers an activity that must complete a request after the faults have ended. */
  expectRecovery(activity: string): void {
    if (!this.evidence.lastSuccessAt.has(activity)) this.evidence.lastSuccessAt.set(activity, 0);
  }

  /** Notes that a request which began at `beganAt` has succeeded. */
  noteSuccess(activity: string, beganAt: number): void {
    const { lastSuccessAt } = this.evidence;
    const before = lastSuccessAt.get(activity);
    if (before !== undefined) lastSuccessAt.set(activity, Math.max(beganAt, before));
  }

  /** Starts an activity in the background. The run waits for it to finish, and fails if it throws. */
  start(activity: string, work: () => Promise<unknown>): void {
    this.runToCompletion(activity, work).catch((error) => this.run.fail(error));
  }

  /**
   * Runs an activity that must finish before the run ends. If its app crashes, the restarted app resumes it under the
   * same name.
   */
  async runToCompletion(activity: string, work: () => Promise<unknown>): Promise<void> {
    this.unfinished.add(activity);
    await work();
    this.unfinished.delete(activity);
  }
}
