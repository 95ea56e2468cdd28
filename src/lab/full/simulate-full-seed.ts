// Runs one seed of the simulated system `full`, and checks the results. The seed determines a plan of workloads and
// faults. A RunStage holds the state of the run, including the evidence: everything that the clients have observed.
import { runSeed, withoutStacks } from "../engine/index.ts";
import {
  replayCommand,
  type SystemOptions,
  type SystemReport,
  type SystemViolation,
  violationFromError,
} from "../simulator/index.ts";
import { checkEvidence } from "./judges/index.ts";
import { LivenessViolation, runPhases } from "./phases.ts";
import { generatePlan } from "./plan.ts";
import { emptyCoverage, RunStage } from "./stage.ts";

type Violation = Omit<SystemViolation, "at">;

/** The virtual time limit of a run. It exceeds the sum of all phase timeouts, and ends a hung setup or shutdown. */
const LIMIT_MS = 400_000;

/** Runs one seed. A violation is returned in the report, not thrown. */
export async function simulateFullSeed(seed: string, options: SystemOptions = {}): Promise<SystemReport> {
  if (options.trace !== undefined) return runAndCheck(seed, options);
  // Stack traces are costly, so run without them, and repeat the run only if an exception must be reported.
  const report = await runAndCheck(seed, options, withoutStacks);
  return report.violation?.oracle === "exception" ? runAndCheck(seed, options) : report;
}

async function runAndCheck(
  seed: string,
  { size, trace }: SystemOptions,
  guard?: () => Disposable,
): Promise<SystemReport> {
  const plan = generatePlan(seed, size);
  const replay = replayCommand("full", seed, size);
  let stage: RunStage | undefined;
  const { failure, virtualMs, events, hash } = await runSeed(
    { seed, ...plan.cluster, judgesTransport: true, limitMs: LIMIT_MS, guard, replay, ...(trace && { trace }) },
    (run) => {
      stage = new RunStage(run, plan);
      return runPhases(stage);
    },
  );
  let found: Violation | undefined;
  if (failure !== undefined) found = violationOf(failure.error);
  else if (stage !== undefined) found = findViolation(stage);
  const violation = found && { ...found, at: virtualMs };
  if (violation) trace?.({ type: "violation", ...violation });
  const coverage = stage?.counts ?? emptyCoverage();
  return {
    ...(violation && { violation }),
    virtualMs,
    safetyMs: plan.faultsMs,
    events,
    coverage,
    operations: coverage["calls answered"],
    traceHash: hash,
  };
}

function findViolation({ evidence }: RunStage): Violation | undefined {
  const broken = checkEvidence(evidence);
  return broken && { oracle: "clients", ...broken };
}

function violationOf(error: unknown): Violation {
  if (error instanceof LivenessViolation) return { oracle: "liveness", rule: error.rule, detail: error.message };
  return violationFromError(error, "exception");
}
