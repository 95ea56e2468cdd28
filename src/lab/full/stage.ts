// The state that the workloads of one run share. It holds no promise: a crashed app would continue if another
// incarnation resolved one.
import { type Client, type RpcCode, RpcError } from "../../client/index.ts";
import { CONNECTION_FAULTS, type SeedRun } from "../engine/index.ts";
import { ENDING_NAMES, type EndingName, findEnding } from "./endings.ts";
import { type FailedCall, RunEvidence } from "./evidence.ts";
import type { RunPlan, Shortage } from "./plan.ts";
import { ClientTraffic, type TrafficOptions } from "./traffic.ts";
import { credentialsFor, type RunUser } from "./users.ts";

const SITUATIONS = [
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
  "alarms disarmed",
  "contenders evicted",
  "live maps followed",
  "wide batches deleted",
  "streams stranded without a leader",
  "lists of several pages",
  "lists ended by a compaction",
  "writes of keys that expire",
  "recipes toured",
  "jumps of a member's clock",
  "jumps that a member had no time to note",
  "restarts of all members",
  ...CONNECTION_FAULTS,
  ...ENDING_NAMES.map((name) => `failed: ${name}` as const),
  "failed: another error",
] as const;

/** Longer than any run. */
export const LONG_TTL_SECONDS = 1000;

/** All errors with a code, or one of them. */
export type ExpectedError = RpcCode | EndingName;

const SHORTAGE_ERRORS: Readonly<Record<Shortage, EndingName>> = {
  proposals: "too many requests",
  quota: "no space",
  NOSPACE: "no space",
  CORRUPT: "corrupt cluster",
};

/** The codes of calls that faults have hit. A client signs in again only once, so a second new token key refuses it. */
const FAULT_CODES: readonly RpcCode[] = ["unavailable", "deadline-exceeded", "unauthenticated"];

type FullSituation = (typeof SITUATIONS)[number];

/** Counters for all situations, at zero. */
export function noSituations(): Record<FullSituation, number> {
  return Object.fromEntries(SITUATIONS.map((name) => [name, 0])) as Record<FullSituation, number>;
}

export class RunStage {
  readonly run: SeedRun;
  readonly plan: RunPlan;
  readonly evidence = new RunEvidence();
  readonly counts = noSituations();
  /** The members that the cluster begins with, and those that will replace some of them. */
  readonly founders: readonly string[];
  readonly joiners: readonly string[];
  /** The activities that the end of the run waits for. */
  readonly unfinished = new Set<string>();
  /** Each phase ends the loops of the one before: those of the operator, then those of the apps. */
  phase: "setup" | "faults" | "recovery" | "end" = "setup";
  readonly traffic: ClientTraffic;

  constructor(run: SeedRun, plan: RunPlan) {
    this.run = run;
    this.plan = plan;
    this.traffic = new ClientTraffic(run, {
      failed: (call) => this.#noteFailure(call),
      reset: () => this.counts["connections reset"]++,
    });
    this.founders = [...run.members];
    this.joiners = Array.from({ length: plan.replacements }, (_, at) => `m${this.founders.length + at + 1}`);
  }

  /** A client of the calling incarnation. By default it knows all members, also those that haven't joined yet. */
  connect(
    user: RunUser | undefined,
    {
      members = [...this.founders, ...this.joiners],
      ...options
    }: { members?: readonly string[] } & TrafficOptions = {},
  ): Client {
    const credentials = this.plan.hasAuth && user !== undefined ? credentialsFor(user) : undefined;
    const endpoints = members.map((name) => `${name}:2379`);
    return this.traffic.connect({ endpoints, credentials, ...options });
  }

  #noteFailure(call: FailedCall): void {
    this.evidence.failures.push(call);
    this.counts[`failed: ${findEnding(call) ?? "another error"}`]++;
    if (call.isIndeterminate) this.counts["requests of unknown outcome, of any service"]++;
  }

  /** The errors of a stream that a workload opens itself. Unlike a call, it isn't repeated with a new token. */
  get streamRefusals(): readonly ExpectedError[] {
    return this.plan.tokenTtlMs === undefined ? [] : ["invalid token"];
  }

  /** Resolves with true if the call gets this refusal, and with false if it is answered. Rejects with other errors. */
  async isRefused(call: Promise<unknown>, refusal: EndingName): Promise<boolean> {
    try {
      await call;
      return false;
    } catch (error) {
      if (error instanceof RpcError && findEnding(error) === refusal) return true;
      throw error;
    }
  }

  /** Predicts that a call gets this refusal, unless a fault ends it. */
  async expectRefusal(subject: string, call: Promise<unknown>, refusal: EndingName): Promise<void> {
    const isRefused = await this.unlessFailed(this.isRefused(call, refusal));
    if (isRefused !== undefined) this.predict(`whether ${subject} is refused`, isRefused, true);
  }

  /** Resolves with undefined if the call fails. See `noteError`. */
  async unlessFailed<T>(call: Promise<T>, ...expected: readonly ExpectedError[]): Promise<T | undefined> {
    try {
      return await call;
    } catch (error) {
      this.noteError(error, ...expected);
      return undefined;
    }
  }

  /**
   * Records an RpcError for the judges, unless it is expected or faults explain it. Other errors are bugs, and are
   * thrown.
   */
  noteError(error: unknown, ...expected: readonly ExpectedError[]): void {
    if (!(error instanceof RpcError)) throw error;
    const { isCalm, shortage } = this.plan;
    const explained = [...expected];
    if (!isCalm) explained.push(...FAULT_CODES);
    if (shortage !== undefined) explained.push(SHORTAGE_ERRORS[shortage]);
    const ending = findEnding(error);
    if (explained.some((each) => each === error.code || each === ending)) return;
    const text = `${error.call ?? "a call"} failed with ${error.code}: ${error.message}`;
    this.evidence.strayErrors.push({ text, at: this.run.nowMs });
  }

  /** Records a result, and the one that its caller predicts. */
  predict<T>(subject: string, actual: T, expected: T): void {
    this.evidence.predictions.push({ subject, actual, expected, at: this.run.nowMs });
  }

  /** Requires of an activity that it is served after the faults. */
  expectService(activity: string): void {
    if (!this.evidence.servedAt.has(activity)) this.evidence.servedAt.set(activity, 0);
  }

  /** Notes that a request which began at `beganAt` has succeeded. */
  served(activity: string, beganAt: number): void {
    const { servedAt } = this.evidence;
    const before = servedAt.get(activity);
    if (before !== undefined) servedAt.set(activity, Math.max(beganAt, before));
  }

  /** Like `awaited`, in the background. An error fails the run. */
  start(activity: string, work: () => Promise<unknown>): void {
    this.awaited(activity, work).catch((error) => this.run.fail(error));
  }

  /** Runs an activity that the end of the run waits for. After a crash, its next life takes its place. */
  async awaited(activity: string, work: () => Promise<unknown>): Promise<void> {
    this.unfinished.add(activity);
    await work();
    this.unfinished.delete(activity);
  }
}
