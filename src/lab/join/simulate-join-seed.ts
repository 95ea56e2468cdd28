// Runs one seed of the simulated system `join`. Random faults are injected first. Then they are healed, the cluster
// must recover, and a few episodes (longer, scripted fault scenarios) follow. A JoinStage holds the machines, the
// network and the safety checker (judge.ts).
//
//   faults.ts ──> machine.ts ──> the engine's VirtualServer: the production startup, transport and member
//                     │                  │
//               directory.ts          probe.ts ──> watched-disk.ts ──> cluster-history.ts: Raft's invariants
//                     └──> judge.ts <────┘

import { catchUncaught, Patches, RunTimeline, runExclusively, runUntilDone, withoutStacks } from "../engine/index.ts";
import { replayCommand, type SystemOptions, type SystemReport, violationFromError } from "../simulator/index.ts";
import { TRACE_FORMAT, TRACE_VERSION } from "../trace/index.ts";
import { BadDisks } from "./bad-disks.ts";
import { countsByMode } from "./coverage-counters.ts";
import { playEpisodes } from "./episodes.ts";
import { JoinFaults } from "./faults.ts";
import { playLastEpisode } from "./last-episode.ts";
import { recoveryWithOperator } from "./operator.ts";
import { generateJoinPlan, type JoinPlan } from "./plan.ts";
import { scheduleSpaceFaults } from "./space-faults.ts";
import { JoinStage } from "./stage.ts";
import { STRANGER } from "./stranger.ts";

/** The polling interval at which `afterFaults` is resumed, in virtual time. */
const POLL_INTERVAL_MS = 110;
/** The virtual time limit of a run. It exceeds the sum of all phase timeouts. */
const LIMIT_MS = 1_800_000;

export interface JoinOptions extends SystemOptions {
  /**
   * A fixed plan instead of a random one, to test a specific situation. The seed still picks fault targets and delays.
   */
  readonly plan?: JoinPlan;
}

/** Runs one seed. A violation is returned in the report, not thrown. */
export async function simulateJoinSeed(seed: string, options: JoinOptions = {}): Promise<SystemReport> {
  const withStacks = () => runAndCheck(seed, options);
  if (options.trace !== undefined) return runExclusively(withStacks);
  // Stack traces are costly, so run without them, and repeat the run only if an exception must be reported.
  const report = await runExclusively(() => runAndCheck(seed, options, withoutStacks));
  return report.violation?.oracle === "assertion" ? runExclusively(withStacks) : report;
}

async function runAndCheck(
  seed: string,
  { size, trace, plan: fixedPlan }: JoinOptions,
  guard?: () => Disposable,
): Promise<SystemReport> {
  using _guard = guard?.();
  using patches = new Patches();
  catchUncaught(patches);
  const timeline = new RunTimeline(seed, trace);
  const { queue, journal } = timeline;
  const plan = fixedPlan ?? generateJoinPlan(timeline.random("plan"), size);
  const stage = new JoinStage(timeline, plan);
  trace?.({
    type: "run",
    at: 0,
    format: TRACE_FORMAT,
    version: TRACE_VERSION,
    producer: "keelson",
    name: "join",
    seed,
    replicas: stage.machines.map(({ name }) => name),
    clients: [STRANGER],
    replay: replayCommand("join", seed, size),
  });
  const faults = new JoinFaults(stage);
  scheduleSpaceFaults(stage);
  const phases = afterFaults(stage, faults, new BadDisks(stage));
  let isOver = false;
  const poll = (): void => {
    isOver = phases.next().done === true;
    queue.after(POLL_INTERVAL_MS, poll);
  };
  queue.at(plan.faultsMs, poll);
  await runUntilDone(timeline, { isDone: () => isOver, limitMs: LIMIT_MS, subject: "the run" });
  await stage.end();
  const violation = timeline.failure && { ...violationFromError(timeline.failure.error, "assertion"), at: journal.at };
  if (violation) trace?.({ type: "violation", ...violation });
  return {
    ...(violation && { violation }),
    virtualMs: queue.now,
    safetyMs: plan.faultsMs,
    events: queue.executedCount,
    coverage: { ...stage.counts, ...countsByMode(stage.counts, plan) },
    operations: stage.writes.begun,
    answered: stage.writes.acknowledged,
    traceHash: journal.hash,
  };
}

/** Runs the phases after the random faults. Yields to let virtual time pass. Throws RuleBroken on a violation. */
function* afterFaults(stage: JoinStage, faults: JoinFaults, disks: BadDisks): Generator<void, void> {
  faults.heal();
  yield* recoveryWithOperator(stage);
  if (!stage.plan.isAuto) yield* playEpisodes(stage);
  yield* disks.playEpisode();
  yield* playLastEpisode(stage);
}
