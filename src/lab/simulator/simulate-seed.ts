// Runs one seed: a safety phase with faults and load, a liveness phase after the faults are healed, and a check of the
// clients' history.
//
// A World is the simulated cluster with its network and clients. A Decision is one random choice, such as a fault, and
// a schedule is a list of decisions to replay. Outsiders are the nodes that stay faulty during the liveness phase.

import { AssertionError, invariantOf } from "../../base/index.ts";
import type { TraceEvent } from "../trace/index.ts";
import type { Coverage } from "./coverage.ts";
import type { DatabaseObserver } from "./database/observer.ts";
import { perform } from "./faults/actions.ts";
import { Chaos } from "./faults/chaos.ts";
import { RandomChoices, ReplayedChoices } from "./faults/choices.ts";
import { type Decision, isAction, type Outsiders } from "./faults/decisions.ts";
import type { Reject, Rejection } from "./faults/rejection.ts";
import { generateSettings, type SystemName } from "./generate-settings.ts";
import { ModelOracle } from "./invariants/model-oracle.ts";
import { checkLiveness, pickOutsiders, type Recovery } from "./liveness.ts";
import { electionMs, type RunSettings } from "./settings.ts";
import type { SystemReport } from "./system-report.ts";
import { RuleBroken, type RuleViolation } from "./violation.ts";
import { World } from "./world.ts";

/** Options of `simulateSeed`. */
export interface SimulateOptions {
  /** Gets every event of the run. */
  readonly trace?: (event: TraceEvent) => void;
  /** Whether to record every decision in the report's `decisions`. */
  readonly record?: boolean;
  /** The system under test. The default is the Raft core alone. Ignored if `settings` are given. */
  readonly system?: SystemName | undefined;
  /** The number of initial voters. By default, it is derived from the seed. */
  readonly voters?: number | undefined;
  /** Fixed settings to use instead of deriving them from the seed. */
  readonly settings?: RunSettings;
  /** The decisions to replay instead of making random ones. Any subset of a recorded list is valid. */
  readonly schedule?: readonly Decision[];
  /** The length of a replayed safety phase in virtual ms. Take it from the report of the recorded run. */
  readonly safetyMs?: number;
  /** Whether to skip the liveness phase, and check the clients' history right after the safety phase. */
  readonly safetyOnly?: boolean;
}

/** The result of one seed. */
export interface SeedReport extends SystemReport {
  readonly seed: string;
  readonly violation?: RuleViolation;
  readonly coverage: Coverage;
  readonly answered: number;
  readonly settings: RunSettings;
  /** The decisions of the run, if the option `record` was set. */
  readonly decisions?: readonly Decision[];
}

/**
 * If too few operations have completed, the safety phase is extended up to this multiple of its length. The limit is
 * needed because the cluster may never regain a quorum.
 */
const SAFETY_STRETCH = 1.5;

/** Runs one seed. A violation is returned in the report, not thrown. */
export function simulateSeed(seed: string, options: SimulateOptions = {}): SeedReport {
  const settings = options.settings ?? generateSettings(seed, options);
  const record: Decision[] | undefined = options.record === true ? [] : undefined;
  const safety = options.schedule === undefined ? runRandomSafetyPhase : replaySafetyPhase;
  const oracle = settings.database === undefined ? undefined : new ModelOracle(settings);
  return simulate({ seed, settings, record, options, safety }, oracle);
}

/**
 * Replays a schedule like `simulateSeed`, but does not compare the store with its reference model. A bundle that calls
 * only this function can omit the model and the fault injector.
 */
export function replaySchedule(
  seed: string,
  options: SimulateOptions & Required<Pick<SimulateOptions, "settings" | "schedule">>,
): SeedReport {
  return simulate({ seed, settings: options.settings, record: undefined, options, safety: replaySafetyPhase });
}

function simulate(run: Run, observer?: DatabaseObserver): SeedReport {
  const { seed, settings, record, options } = run;
  const world = createWorld({ ...run, schedule: options.schedule, trace: options.trace, observer });
  const { violation, safetyMs, recovery } = runAndCatchViolation(world, run);
  return {
    seed,
    ...(violation && { violation }),
    coverage: world.coverage.counts(),
    virtualMs: world.queue.now,
    safetyMs: safetyMs ?? world.queue.now,
    events: world.queue.executedCount,
    operations: world.operations,
    answered: world.answered,
    traceHash: world.journal.hash,
    ...(recovery && { recovery }),
    settings,
    ...(record && { decisions: record }),
  };
}

/** Creates a world without starting it. Its decisions come from `schedule` if given, and otherwise from the seed. */
export function createWorld({
  seed,
  settings,
  schedule,
  record,
  trace,
  observer,
}: {
  readonly seed: string;
  readonly settings: RunSettings;
  readonly schedule: readonly Decision[] | undefined;
  readonly record?: Decision[] | undefined;
  readonly trace?: SimulateOptions["trace"];
  readonly observer?: DatabaseObserver | undefined;
}): World {
  const names = [...settings.nodes, ...Array.from({ length: settings.clients.count }, (_, at) => `c${at + 1}`)];
  const makeChoices = () =>
    schedule === undefined
      ? new RandomChoices({ settings, seed, names, record })
      : new ReplayedChoices({ settings, names, schedule });
  return new World({ seed, settings, names, makeChoices, trace, observer });
}

interface Run {
  readonly seed: string;
  readonly settings: RunSettings;
  readonly record: Decision[] | undefined;
  readonly options: SimulateOptions;
  /** Runs the safety phase, and returns the nodes that stay faulty after it. */
  readonly safety: (world: World, run: Run) => Outsiders | undefined;
}

/** The results of a run so far. A violation ends it early. */
interface Outcome {
  safetyMs?: number;
  recovery?: Recovery;
  violation?: RuleViolation;
}

/** Runs both phases, and records their progress in `outcome`. Throws if a check fails. */
function runPhases(world: World, run: Run, outcome: Outcome): void {
  world.start();
  const outsiders = run.safety(world, run);
  outcome.safetyMs = world.queue.now;
  if (run.options.safetyOnly !== true) {
    outcome.recovery = checkLiveness(world, outsiders);
    world.end();
  }
  world.checkHistory();
}

function runRandomSafetyPhase(world: World, { seed, settings, record }: Run): Outsiders | undefined {
  const chaos = new Chaos(world, { seed, record });
  chaos.begin();
  world.run(settings.safetyMs);
  const limit = settings.safetyMs * SAFETY_STRETCH;
  const unit = electionMs(settings);
  while (world.answered < settings.operationsMin && world.queue.now < limit) world.run(unit);
  chaos.end();
  return pickOutsiders(world, { seed, record });
}

function replaySafetyPhase(world: World, { settings, options }: Run): Outsiders | undefined {
  const schedule = options.schedule ?? [];
  planActions(world, schedule);
  world.run(options.safetyMs ?? settings.safetyMs);
  return schedule.find((decision): decision is Outsiders => decision.type === "outsiders");
}

/** Schedules each action at its time, counted from now. */
export function planActions(
  world: World,
  schedule: readonly Decision[],
  onRejection?: (rejection: Rejection) => void,
): void {
  for (const [decision, action] of schedule.entries()) {
    if (!isAction(action)) continue;
    const reject: Reject = (reason) => onRejection?.({ decision, reason });
    world.queue.after(action.at, () => perform(world, action, reject));
  }
}

/** Runs both phases. A violation is recorded in the trace and in the outcome. */
function runAndCatchViolation(world: World, run: Run): Outcome {
  const outcome: Outcome = {};
  try {
    runPhases(world, run, outcome);
  } catch (error) {
    outcome.violation = recordViolation(world, error);
  }
  return outcome;
}

/**
 * Converts an oracle's error to a violation, and records that in the trace and the hash. Rethrows anything that is not
 * an Error.
 */
export function recordViolation(world: World, error: unknown): RuleViolation {
  const violation = { ...violationOf(error), at: world.journal.at };
  world.journal.addTextToHash(violation.rule);
  world.journal.emit(() => ({ type: "violation", ...violation }));
  return violation;
}

function violationOf(error: unknown): Omit<RuleViolation, "at"> {
  if (error instanceof RuleBroken) return { oracle: error.oracle, rule: error.rule, detail: error.message };
  if (error instanceof AssertionError) return { oracle: "assertion", rule: invariantOf(error), detail: error.message };
  if (error instanceof Error) {
    return { oracle: "assertion", rule: `no ${error.name}`, detail: `${error.message}\n${error.stack ?? ""}` };
  }
  throw error;
}
