// Runs the measurement parts for a release, and stores each result with its commit and machine.
//
// A measurement can span several invocations. Each invocation first creates a directory in unfinished/ for every
// pending part, which records the commit. The directory is removed when the part's result is saved. A later invocation
// can therefore find the remaining parts, and measure them at the same commit.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { stackOf } from "../../src/base/index.ts";
import { writeReportFile } from "../../src/lab/shards/index.ts";
import { describeReleases, type Origin, type Page, readMeasurement, resultsPath, writePages } from "./blocks.ts";
import { isRefusal, type PartContext, type PartName, type Parts, Refusal } from "./part.ts";

const MINUTE_MS = 60_000;

/** The parts of a page that were selected on the command line. */
export interface Selection<Results> {
  readonly page: Page<Results>;
  readonly parts: Parts<Results>;
  /** The parts to consider, in order. All others keep their results. */
  readonly names: readonly PartName<Results>[];
  /** The directory whose docs/ has the results. */
  readonly pagesRoot: string;
}

export interface MeasurementPlan<Results> extends Selection<Results> {
  readonly commit: string;
  /** The version in the commit's package.json. */
  readonly release: string;
  readonly isTrial: boolean;
  /** Measure from the beginning, even if the release has a result. */
  readonly restart: boolean;
  readonly minutes: number;
  readonly seeds: number | undefined;
  readonly jobs: number | undefined;
  /** Aborted by Ctrl-C. */
  readonly interrupted: AbortSignal;
}

/** Returns the commit of the unfinished parts, if there are any. Throws Refusal if their commits differ. */
export function unfinishedCommit<Results>(selection: Selection<Results>): string | undefined {
  const [commit, other] = new Set(selection.names.flatMap((name) => unfinishedOrigin(selection, name)?.commit ?? []));
  if (other === undefined) return commit;
  throw new Refusal("these parts are unfinished at different commits (see --status): select fewer, or pass --commit");
}

/** Lists the parts that remain to be measured or, if none remain, the release that the results belong to. */
export function describeStatus<Results>(selection: Selection<Results>): string {
  const { pagesRoot, page, parts, names } = selection;
  const { origins } = readMeasurement(pagesRoot, page);
  const left = names.filter((name) => origins[name] === undefined || unfinishedOrigin(selection, name) !== undefined);
  if (left.length === 0) {
    const releases = describeReleases(Object.fromEntries(names.map((name) => [name, origins[name]])));
    return `measured for ${releases}: ${names.join(", ")}`;
  }
  const byCommit = Map.groupBy(left, (name) => unfinishedOrigin(selection, name)?.commit);
  const lines = [...byCommit].map(([commit, own]) => {
    const where = commit === undefined ? "" : ` at commit ${commit.slice(0, 7)}`;
    return `still to measure${where}: ${own.map((name) => `${name} (${parts[name].minutes} min)`).join(", ")}`;
  });
  return lines.join("\n");
}

/**
 * Measures the parts that are unfinished or have no result for the release. Resolves with false if a part aborted, or
 * if a result shows a product bug.
 */
export async function measureParts<Results>(plan: MeasurementPlan<Results>): Promise<boolean> {
  const due = dueParts(plan);
  for (const [name, origin] of due) markUnfinished(plan, name, origin);
  const timeUp = AbortSignal.any([AbortSignal.timeout(Math.ceil(plan.minutes * MINUTE_MS)), plan.interrupted]);
  const endMs = performance.now() + plan.minutes * MINUTE_MS;
  const scale: PartContext["scale"] = (real, tiny) => (plan.isTrial ? tiny : real);
  let hasAborted = false;
  for (const [name, origin] of due) {
    const part = plan.parts[name];
    const neededMs = part.canPause || plan.isTrial ? 0 : part.minutes * MINUTE_MS;
    if (timeUp.aborted || performance.now() + neededMs > endMs) continue;
    console.error(`${name}:`);
    try {
      const unfinished = path.join(unfinishedDirectory(plan, name), "progress");
      const beganMs = performance.now();
      const result = await part.measure({ scale, timeUp, unfinished, seeds: plan.seeds, jobs: plan.jobs });
      const minutes = (performance.now() - beganMs) / MINUTE_MS;
      console.error(`  ${result === undefined ? "paused" : "done"} after ${minutes.toFixed(1)} min`);
      // Ctrl-C also reaches the part's program, which may then print the result of an incomplete run.
      if (result === undefined || plan.interrupted.aborted) continue;
      saveResult(plan, name, result, { ...origin, minutes });
      due.delete(name);
    } catch (error) {
      // Continue with the next part, because the command may run unattended for hours.
      console.error(`  NO RESULT: ${isRefusal(error) ? error.message : stackOf(error)}`);
      hasAborted = true;
    }
  }
  console.log(describeStatus(plan));
  const failed = failedParts(plan).filter((name) => !due.has(name));
  if (failed.length > 0) console.log(`FAILED: ${failed.join(", ")}; the results have the details`);
  return failed.length === 0 && !hasAborted;
}

/** The parts to measure, each with the origin that its result will have. */
function dueParts<Results>(plan: MeasurementPlan<Results>): Map<PartName<Results>, Origin> {
  const { release, commit, page } = plan;
  const { origins } = readMeasurement(plan.pagesRoot, page);
  const due = new Map<PartName<Results>, Origin>();
  for (const name of plan.names) {
    const seeds = plan.parts[name].takesSeeds ? plan.seeds : undefined;
    const hasResult = origins[name]?.release === release && (seeds === undefined || seeds === origins[name].seeds);
    if (hasResult && !plan.restart && unfinishedOrigin(plan, name) === undefined) continue;
    due.set(name, { release, commit, machine: describeMachine(), seeds });
  }
  return due;
}

function unfinishedDirectory<Results>({ pagesRoot, page }: Selection<Results>, name: string): string {
  return path.join(pagesRoot, "docs", "evidence", page.name, "unfinished", name);
}

function unfinishedOrigin<Results>(selection: Selection<Results>, name: string): Origin | undefined {
  const file = path.join(unfinishedDirectory(selection, name), "origin.json");
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined;
}

/**
 * Marks a part as unfinished. Earlier progress is kept only if the commit, machine and seed count are unchanged. The
 * page shows the part's previous results until it finishes.
 */
function markUnfinished<Results>(plan: MeasurementPlan<Results>, name: string, origin: Origin): void {
  const directory = unfinishedDirectory(plan, name);
  const earlier = unfinishedOrigin(plan, name) ?? origin;
  const difference = (["commit", "machine", "seeds"] as const).find((field) => earlier[field] !== origin[field]);
  if (difference !== undefined) console.error(`${name}: discarding its progress: different ${difference}`);
  if (difference !== undefined || plan.restart) rmSync(directory, { recursive: true, force: true });
  mkdirSync(path.join(directory, "progress"), { recursive: true });
  writeReportFile(path.join(directory, "origin.json"), origin);
}

function saveResult<Results, Name extends PartName<Results>>(
  plan: MeasurementPlan<Results>,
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
  const directory = unfinishedDirectory(plan, name);
  rmSync(directory, { recursive: true });
  if (readdirSync(path.dirname(directory)).length === 0) rmdirSync(path.dirname(directory));
}

function failedParts<Results>({ pagesRoot, page, parts, names }: MeasurementPlan<Results>): PartName<Results>[] {
  const { results } = readMeasurement(pagesRoot, page);
  return names.filter((name) => {
    const result: Results[typeof name] | undefined = results[name];
    return result !== undefined && parts[name].hasFailed?.(result);
  });
}

function describeMachine(): string {
  const processor = `${os.availableParallelism()} cores of ${os.cpus()[0]?.model.trim()}`;
  const memory = `${Math.round(os.totalmem() / 2 ** 30)} GiB of memory`;
  return `${processor} with ${memory}, ${os.type()} and Node ${process.versions.node}`;
}
