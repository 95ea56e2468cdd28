// Checks that reports belong to the same campaign, for resuming and merging. Each check throws a ReportError that names
// the files and the difference.
import { printable } from "../../base/index.ts";
import { describeCode, type Provenance } from "./provenance.ts";
import { ReportError } from "./report-file.ts";
import { formatShard, type Shard } from "./shard.ts";

/** Everything that determines a report's results. */
export interface Origin {
  readonly provenance: Provenance;
  /** Keyed by user-facing names, such as "--seeds". */
  readonly settings: Readonly<Record<string, string>>;
  readonly shard: Shard | undefined;
}

/** A report file's origin. */
interface ReportOrigin extends Origin {
  readonly file: string;
}

/** The maximum number of missing shards that an error message lists. */
const MISSING_SHOWN = 8;

/** Creates the error for reports that cannot be merged. */
export function mergeError(problem: string): ReportError {
  return new ReportError(`cannot merge: ${printable(problem)}`);
}

/** Checks that an earlier report can be resumed: it must have the same code, settings and shard. */
export function requireResumable(earlier: ReportOrigin, wanted: Origin): void {
  const resumeError = (problem: string) =>
    new ReportError(`--resume: ${earlier.file} is from ${printable(problem)}; use a different --report file`);
  const settingsOf = ({ shard, settings }: Origin) => ({
    ...(shard && { "--shard": formatShard(shard) }),
    ...settings,
  });
  const setting = firstDifference(settingsOf(earlier), settingsOf(wanted));
  if (setting !== undefined)
    throw resumeError(`another campaign (${setting.name} is ${setting.one} there, but ${setting.other} here)`);
  const [earlierBuild, currentBuild] = [describeCode(earlier.provenance), describeCode(wanted.provenance)];
  if (earlierBuild !== currentBuild) throw resumeError(`${earlierBuild}, but this is ${currentBuild}`);
}

/** Requires the same code, settings and number of shards in all parts. */
export function requireSameOrigin([first, ...others]: readonly ReportOrigin[]): void {
  if (first === undefined) return;
  const settingsOf = ({ shard, settings }: Origin) => ({
    ...(shard && { "the number of shards": String(shard.count) }),
    ...settings,
  });
  for (const part of others) {
    const [one, other] = [describeCode(first.provenance), describeCode(part.provenance)];
    if (one !== other) {
      const detail = `${first.file} is from ${one}, but ${part.file} is from ${other}`;
      throw mergeError(`mixed versions: ${detail}; run all shards with one build`);
    }
    const setting = firstDifference(settingsOf(first), settingsOf(part));
    if (setting !== undefined) {
      const detail = `${setting.name} is ${setting.one} in ${first.file}, but ${setting.other} in ${part.file}`;
      throw mergeError(`mixed settings: ${detail}; run all shards with the same settings`);
    }
  }
}

/** Checks that every shard is present exactly once, and finished. The parts must have passed `requireSameOrigin`. */
export function requireEveryShard(
  parts: readonly { readonly file: string; readonly shard: Shard; readonly runs: number; readonly runsDue: number }[],
): void {
  const files = new Map<number, string>();
  for (const { file, shard } of parts) {
    const duplicate = files.get(shard.index);
    if (duplicate !== undefined)
      throw mergeError(
        `overlap: ${duplicate} and ${file} are both shard ${formatShard(shard)}; include each shard once`,
      );
    files.set(shard.index, file);
  }
  const count = parts[0]?.shard.count ?? 0;
  const missing = Array.from({ length: count }, (_, at) => at + 1).filter((index) => !files.has(index));
  if (missing.length > 0) {
    const shown = missing.slice(0, MISSING_SHOWN).map((index) => formatShard({ index, count }));
    const more = missing.length > shown.length ? ` and ${missing.length - shown.length} more` : "";
    const subject = missing.length === 1 ? `shard ${shown} is` : `shards ${shown.join(", ")}${more} are`;
    throw mergeError(`gap: ${subject} missing; include the reports of all ${count} shards`);
  }
  for (const { file, shard, runs, runsDue } of parts) {
    if (runs >= runsDue) continue;
    const detail = `${file} has ${runs} of the ${runsDue} runs of shard ${formatShard(shard)}`;
    throw mergeError(`unfinished: ${detail}; wait for it, or run it again with --resume`);
  }
}

function firstDifference(
  ones: Origin["settings"],
  others: Origin["settings"],
): Record<"name" | "one" | "other", string> | undefined {
  const name = Object.keys({ ...ones, ...others }).find((key) => ones[key] !== others[key]);
  return name === undefined ? undefined : { name, one: ones[name] ?? "not set", other: others[name] ?? "not set" };
}
