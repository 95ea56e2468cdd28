// Runs the parts of a page, and stores their results. All results of a page come from one commit and one machine.
//
// A measurement can span several invocations. Each continues with the parts that have no result, and a paused part
// keeps its progress in unfinished/.
import { mkdirSync, readdirSync, rmdirSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { stackOf } from "../../src/base/index.ts";
import { writeReportFile } from "../../src/lab/shards/index.ts";
import { describeOrigin, type Measurement, type Page, readMeasurement, resultsPath, writePages } from "./blocks.ts";
import { isRefusal, type PartContext, type PartName, type Parts, partNames, Refusal } from "./part.ts";

const MINUTE_MS = 60_000;

/** A page, and the parts that measure it. */
export interface Evidence<Results> {
  readonly page: Page<Results>;
  readonly parts: Parts<Results>;
  /** The directory whose docs/ has the results. */
  readonly pagesRoot: string;
}

export interface MeasurementPlan<Results> extends Evidence<Results> {
  /** The parts to measure, in order, even if they have a result. If empty, all parts that have none. */
  readonly named: readonly PartName<Results>[];
  readonly commit: string;
  /** The version in the commit's package.json. */
  readonly release: string;
  readonly isTrial: boolean;
  /** Discard all results of the page first. */
  readonly restart: boolean;
  readonly minutes: number;
  readonly seeds: number | undefined;
  readonly jobs: number | undefined;
  /** Aborted by Ctrl-C. */
  readonly interrupted: AbortSignal;
}

/** Names the origin of the results, and lists the parts that remain to be measured. */
export function describeStatus<Results>(evidence: Evidence<Results>): string {
  const { origin } = readMeasurement(evidence.pagesRoot, evidence.page);
  const left = missingParts(evidence).map((name) => `${name} (${evidence.parts[name].minutes} min)`);
  const lines = [origin && describeOrigin(origin), left.length > 0 && `Still to measure: ${left.join(", ")}`];
  return lines.filter(Boolean).join("\n");
}

/**
 * Measures the parts of the plan. Resolves with false if a part aborted, or if a result shows a product bug. Throws
 * Refusal if the page has results of another commit or machine.
 */
export async function measureParts<Results>(plan: MeasurementPlan<Results>): Promise<boolean> {
  beginOrContinue(plan);
  const timeUp = AbortSignal.any([AbortSignal.timeout(Math.ceil(plan.minutes * MINUTE_MS)), plan.interrupted]);
  const endMs = performance.now() + plan.minutes * MINUTE_MS;
  const scale: PartContext["scale"] = (real, tiny) => (plan.isTrial ? tiny : real);
  let hasAborted = false;
  for (const name of plan.named.length > 0 ? plan.named : missingParts(plan)) {
    const part = plan.parts[name];
    const neededMs = part.canPause || plan.isTrial ? 0 : part.minutes * MINUTE_MS;
    if (timeUp.aborted || performance.now() + neededMs > endMs) continue;
    console.error(`${name}:`);
    try {
      // Progress counts only for the same number of seeds.
      const unfinished = path.join(unfinishedRoot(plan), name, String(plan.seeds ?? "default"));
      mkdirSync(unfinished, { recursive: true });
      const beganMs = performance.now();
      const result = await part.measure({ scale, timeUp, unfinished, seeds: plan.seeds, jobs: plan.jobs });
      const minutes = (performance.now() - beganMs) / MINUTE_MS;
      console.error(`  ${result === undefined ? "paused" : "done"} after ${minutes.toFixed(1)} min`);
      // Ctrl-C also reaches the part's program, which may then print the result of an incomplete run.
      if (result === undefined || plan.interrupted.aborted) continue;
      saveResult(plan, name, result, minutes);
    } catch (error) {
      // Continue with the next part, because the command may run unattended for hours.
      console.error(`  NO RESULT: ${isRefusal(error) ? error.message : stackOf(error)}`);
      hasAborted = true;
    }
  }
  console.log(describeStatus(plan));
  const failed = failedParts(plan);
  if (failed.length > 0) console.log(`FAILED: ${failed.join(", ")}; the results have the details`);
  return failed.length === 0 && !hasAborted;
}

function beginOrContinue<Results>(plan: MeasurementPlan<Results>): void {
  const origin = { release: plan.release, commit: plan.commit, machine: describeMachine() };
  const stored = readMeasurement(plan.pagesRoot, plan.page).origin;
  if (plan.restart || stored === undefined) {
    rmSync(unfinishedRoot(plan), { recursive: true, force: true });
    store(plan, { origin, minutes: {}, results: {} });
    return;
  }
  for (const field of ["commit", "machine"] as const) {
    if (stored[field] !== origin[field])
      throw new Refusal(`the page has results of another ${field} (${stored[field]}); --restart discards them`);
  }
}

function missingParts<Results>({ pagesRoot, page, parts }: Evidence<Results>): PartName<Results>[] {
  const { results } = readMeasurement(pagesRoot, page);
  return partNames(parts).filter((name) => results[name] === undefined);
}

function unfinishedRoot<Results>({ pagesRoot, page }: Evidence<Results>): string {
  return path.join(pagesRoot, "docs", "evidence", page.name, "unfinished");
}

function saveResult<Results, Name extends PartName<Results>>(
  plan: MeasurementPlan<Results>,
  name: Name,
  result: Results[Name],
  minutes: number,
): void {
  const measurement = readMeasurement(plan.pagesRoot, plan.page); // a second command may have added parts meanwhile
  measurement.minutes[name] = minutes;
  measurement.results[name] = result;
  store(plan, measurement);
  const root = unfinishedRoot(plan);
  rmSync(path.join(root, name), { recursive: true });
  if (readdirSync(root).length === 0) rmdirSync(root);
}

function store<Results>({ pagesRoot, page }: Evidence<Results>, measurement: Measurement<Results>): void {
  const file = resultsPath(pagesRoot, page);
  mkdirSync(path.dirname(file), { recursive: true });
  writeReportFile(file, measurement);
  writePages(pagesRoot, page);
}

function failedParts<Results>({ pagesRoot, page, parts }: Evidence<Results>): PartName<Results>[] {
  const { results } = readMeasurement(pagesRoot, page);
  return partNames(parts).filter((name) => {
    const result: Results[typeof name] | undefined = results[name];
    return result !== undefined && parts[name].hasFailed?.(result);
  });
}

function describeMachine(): string {
  const processor = `${os.availableParallelism()} cores of ${os.cpus()[0]?.model.trim()}`;
  const memory = `${Math.round(os.totalmem() / 2 ** 30)} GiB of memory`;
  return `${processor} with ${memory}, ${os.type()} and Node ${process.versions.node}`;
}
