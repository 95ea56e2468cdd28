// The state that the workloads of one run share. It holds no promise: a crashed app would continue if another host resolved one.
import { type Client, type ConnectionOptions, RpcError } from "../../client/index.ts";
import type { SeedRun } from "../../testing/engine/index.ts";
import { RunEvidence } from "./evidence.ts";
import type { RunPlan } from "./plan.ts";
import { credentialsFor, type RunUser } from "./users.ts";

const SITUATIONS = [
  "calls answered",
  "calls denied",
  "calls refused or unanswered, and not applied",
  "writes of unknown outcome",
  "calls served on a lent role",
  "conflicts retried by update or transaction",
  "events delivered",
  "watches ended by a compaction",
  "leases kept",
  "locks acquired",
  "writes under a lock",
  "writes stopped by a fence",
  "campaigns won",
  "leaders observed",
  "leases reported lost",
  "trespassers refused",
  "token keys replaced",
  "leadership transfers",
  "clean restarts",
  "members joined",
  "members removed",
  "hung members left",
] as const;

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
  phase: "faults" | "recovery" | "end" = "faults";

  constructor(run: SeedRun, plan: RunPlan) {
    this.run = run;
    this.plan = plan;
    this.founders = [...run.members];
    this.joiners = Array.from({ length: plan.replacements }, (_, at) => `m${this.founders.length + at + 1}`);
  }

  /** A client of the calling host. By default it knows all members, also those that haven't joined yet. */
  connect(
    user: RunUser | undefined,
    {
      members = [...this.founders, ...this.joiners],
      ...options
    }: { members?: readonly string[] } & Partial<ConnectionOptions> = {},
  ): Client {
    const credentials = this.plan.hasAuth && user !== undefined ? credentialsFor(user) : undefined;
    return this.run.client({ endpoints: members.map((name) => `${name}:2379`), credentials, ...options });
  }

  /** Notes that a request which began at `beganAt` has succeeded. */
  served(activity: string, beganAt: number): void {
    const { servedAt } = this.evidence;
    servedAt.set(activity, Math.max(beganAt, servedAt.get(activity) ?? beganAt));
  }

  /** Runs an activity that the end of the run waits for. After a crash, its next life takes its place. */
  async awaited(activity: string, work: () => Promise<void>): Promise<void> {
    this.unfinished.add(activity);
    await work();
    this.unfinished.delete(activity);
  }
}

/** Resolves with undefined if the call fails with an RpcError, as any call may under faults. Other errors are bugs, and fail the seed. */
export async function unlessFailed<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof RpcError) return undefined;
    throw error;
  }
}
