// A sitting: measures the parts whose code has changed, and stores each result with its origin.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { stackOf } from "../../src/base/index.ts";
import { writeReportFile } from "../../src/lab/shards/index.ts";
import { type Origin, type Page, readMeasurement, resultsPath, writePages } from "./blocks.ts";
import { digestCode } from "./measured-code.ts";
import { isRefusal, type Part, type PartName, type Parts, type Sitting } from "./part.ts";

const MINUTE_MS = 60_000;

export interface SittingPlan<Results> {
  readonly page: Page<Results>;
  readonly parts: Parts<Results>;
  /** The parts to consider, in order. All others keep their results. */
  readonly names: readonly PartName<Results>[];
  /** The checkout in which the parts run. */
  readonly codeRoot: string;
  readonly commit: string;
  /** The directory whose docs/ receives the results. */
  readonly pagesRoot: string;
  readonly isTrial: boolean;
  /** Measure from the beginning, even if the code is unchanged. */
  readonly restart: boolean;
  readonly minutes: number;
  readonly seeds: number | undefined;
  readonly jobs: number | undefined;
  /** Aborted by Ctrl-C. */
  readonly interrupted: AbortSignal;
}

/** The parts without a result for this code, each with the origin that its new result would have. */
export async function outdatedParts<Results>(plan: SittingPlan<Results>): Promise<Map<PartName<Results>, Origin>> {
  const { origins } = readMeasurement(plan.pagesRoot, plan.page);
  const outdated = new Map<PartName<Results>, Origin>();
  for (const name of plan.names) {
    const part = plan.parts[name];
    const digest = await digestCode(plan.codeRoot, part.code);
    const seeds = part.takesSeeds ? plan.seeds : undefined;
    const hasSeeds = seeds === undefined || seeds === origins[name]?.seeds;
    if (digest === origins[name]?.digest && hasSeeds) continue;
    outdated.set(name, { commit: plan.commit, machine: describeMachine(plan.page), digest, seeds });
  }
  return outdated;
}

/** Resolves with false if a part broke off, or a result shows a mistake of the product. */
export async function measureOutdated<Results>(plan: SittingPlan<Results>): Promise<boolean> {
  if (plan.restart) invalidate(plan);
  const outdated = await outdatedParts(plan);
  const timeUp = AbortSignal.any([AbortSignal.timeout(Math.ceil(plan.minutes * MINUTE_MS)), plan.interrupted]);
  const endMs = performance.now() + plan.minutes * MINUTE_MS;
  const scale: Sitting["scale"] = (real, tiny) => (plan.isTrial ? tiny : real);
  let hasBrokenOff = false;
  for (const [name, origin] of outdated) {
    const part = plan.parts[name];
    const neededMs = part.canPause || plan.isTrial ? 0 : part.minutes * MINUTE_MS;
    if (timeUp.aborted || performance.now() + neededMs > endMs) continue;
    console.error(`${name}:`);
    try {
      const unfinished = openProgress(progressDirectory(plan, name), origin);
      const result = await measurePart(part, { scale, timeUp, unfinished, seeds: plan.seeds, jobs: plan.jobs });
      // Ctrl-C also reaches the part's program, which may then print a verdict on half a run.
      if (result === undefined || plan.interrupted.aborted) continue;
      saveResult(plan, name, result, origin);
      outdated.delete(name);
    } catch (error) {
      // The sitting continues, because it may run unattended for hours.
      console.error(`  NO RESULT: ${isRefusal(error) ? error.message : stackOf(error)}`);
      hasBrokenOff = true;
    }
  }
  console.log(describeOutdated(plan, [...outdated.keys()]));
  const failed = failedParts(plan).filter((name) => !outdated.has(name));
  if (failed.length > 0) console.log(`FAILED: ${failed.join(", ")}; the results have the details`);
  return failed.length === 0 && !hasBrokenOff;
}

export function describeOutdated<Results>(plan: SittingPlan<Results>, outdated: readonly PartName<Results>[]): string {
  if (outdated.length === 0) return `up to date: ${plan.names.join(", ")}`;
  return `still to measure: ${outdated.map((name) => `${name} (${plan.parts[name].minutes} min)`).join(", ")}`;
}

async function measurePart<Result>(part: Part<Result>, sitting: Sitting): Promise<Result | undefined> {
  const beganMs = performance.now();
  const result = await part.measure(sitting);
  const minutes = ((performance.now() - beganMs) / MINUTE_MS).toFixed(1);
  console.error(`  ${result === undefined ? "paused" : "done"} after ${minutes} min`);
  return result;
}

/** Drops the parts' digests and progress. Their figures stay on the page until new ones replace them. */
function invalidate<Results>(plan: SittingPlan<Results>): void {
  const file = resultsPath(plan.pagesRoot, plan.page);
  const measurement = readMeasurement(plan.pagesRoot, plan.page);
  for (const name of plan.names) {
    const origin = measurement.origins[name];
    if (origin !== undefined) measurement.origins[name] = { commit: origin.commit, machine: origin.machine };
    rmSync(progressDirectory(plan, name), { recursive: true, force: true });
  }
  if (existsSync(file)) writeReportFile(file, measurement);
}

function progressDirectory<Results>({ pagesRoot, page }: SittingPlan<Results>, name: string): string {
  return path.join(pagesRoot, "docs", "evidence", page.name, "unfinished", name);
}

/** Returns the directory for a part's own files. Earlier progress is kept only if it is of the same measurement. */
function openProgress(directory: string, origin: Origin): string {
  const file = path.join(directory, "origin.json");
  const earlier: Origin = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : origin;
  const difference = (["digest", "machine", "seeds"] as const).find((field) => earlier[field] !== origin[field]);
  if (difference !== undefined) {
    console.error(`  discarding the progress of commit ${earlier.commit.slice(0, 7)}: different ${difference}`);
    rmSync(directory, { recursive: true });
  }
  const progress = path.join(directory, "progress");
  mkdirSync(progress, { recursive: true });
  writeReportFile(file, origin);
  return progress;
}

function saveResult<Results, Name extends PartName<Results>>(
  plan: SittingPlan<Results>,
  name: Name,
  result: Results[Name],
  origin: Origin,
): void {
  const { pagesRoot, page } = plan;
  const measurement = readMeasurement(pagesRoot, page); // a second command may have measured other parts meanwhile
  measurement.origins[name] = origin;
  measurement.results[name] = result;
  writeReportFile(resultsPath(pagesRoot, page), measurement);
  writePages(pagesRoot, page);
  const directory = progressDirectory(plan, name);
  rmSync(directory, { recursive: true });
  if (readdirSync(path.dirname(directory)).length === 0) rmdirSync(path.dirname(directory));
}

function failedParts<Results>({ pagesRoot, page, parts, names }: SittingPlan<Results>): PartName<Results>[] {
  const { results } = readMeasurement(pagesRoot, page);
  return names.filter((name) => {
    const result: Results[typeof name] | undefined = results[name];
    return result !== undefined && parts[name].hasFailed?.(result);
  });
}

function describeMachine({ isTimed }: { readonly isTimed: boolean }): string {
  const node = `Node ${process.versions.node}`;
  return isTimed ? `${os.availableParallelism()} cores of ${os.cpus()[0]?.model.trim()} with ${node}` : node;
}
