// The unattended operation test, which compresses a year without an operator into one run. Incidents occur in random
// order while clients write many times the storage quota.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../src/base/index.ts";
import { hubJob } from "../network/hub-job.ts";
import { EVENTS, FULL_QUOTA, type YearEvent } from "./events.ts";
import { inMib, type Level, levelViolations, measure, quarantinedBytes, trendOf } from "./levels.ts";
import { Site } from "./site.ts";
import { VALUE_BYTES } from "./writers.ts";

/** The total amount of data to write, as a multiple of the quota. */
const QUOTAS = 20;
/** The approximate duration of one round of all events, including the pauses between them. */
const ROUND_SECONDS = 900;
const SAMPLE_MS = 2000;
const YEAR_MS = 365 * 24 * 60 * 60 * 1000;

export interface YearOptions {
  readonly seed: number;
  /** The target duration. The run takes longer if the events or the writes need more time. */
  readonly seconds: number;
  readonly quotaBytes: number;
  /** The names of the events. */
  readonly events: readonly string[];
}

export interface YearResult {
  readonly seconds: number;
  readonly writtenBytes: number;
  /** Each event that ran, with the time from its start until the cluster had recovered. */
  readonly played: readonly { readonly name: string; readonly seconds: number }[];
  /** The number of acknowledged writes that were rolled back by restores. */
  readonly rolledBack: number;
  /** The manual commands that were needed. */
  readonly commands: readonly string[];
  readonly levels: readonly Level[];
  readonly quarantinedBytes: number;
  readonly violations: readonly string[];
  /** The members' logs, if there are violations. */
  readonly logDirectory?: string;
}

type Verdict = Pick<YearResult, "violations" | "logDirectory">;

export type OnProgress = (line: string) => void;

/** The events whose name contains one of the comma-separated `words`. */
export function eventsNamed(words: string): readonly string[] {
  return EVENTS.map(({ name }) => name).filter((name) => words.split(",").some((word) => name.includes(word)));
}

/** Runs the test in private namespaces. The members' logs are kept if the run fails. */
export function year(options: YearOptions, onProgress: OnProgress = () => {}): Promise<YearResult> {
  return withLogDirectory((logDirectory) => yearOnHub({ ...options, logDirectory }, onProgress));
}

/** Gives `run` a directory for the members' logs, and keeps it only if there are violations. */
export async function withLogDirectory<Result extends Verdict>(
  run: (directory: string) => Promise<Result>,
): Promise<Result> {
  const logDirectory = mkdtempSync(path.join(tmpdir(), "keelson-year-"));
  const result = await run(logDirectory);
  if (result.violations.length > 0) return { ...result, logDirectory };
  rmSync(logDirectory, { recursive: true });
  return result;
}

const yearOnHub = hubJob(import.meta, playYear);

async function playYear(
  options: YearOptions & { readonly logDirectory: string },
  onProgress: OnProgress,
): Promise<YearResult> {
  const { seconds, quotaBytes } = options;
  const began = performance.now();
  const elapsed = (): number => (performance.now() - began) / 1000;
  await using site = new Site({ ...options, bytesPerSecond: (QUOTAS * quotaBytes) / seconds });
  const levels: Level[] = [];
  const sampling = setInterval(() => levels.push(measure(site.pods)), SAMPLE_MS);
  const events = EVENTS.filter(({ name }) => options.events.includes(name));
  const rounds = Math.ceil(seconds / ROUND_SECONDS);
  const plan = Array.from({ length: rounds }, () => site.random.shuffle(events)).flat();
  const played: YearResult["played"][number][] = [];
  let phase = "the first start";
  try {
    await site.recovery();
    for (const [at, event] of plan.entries()) {
      await delay(Math.max(0, 1000 * (((at + 0.5) / plan.length) * seconds - elapsed())));
      checkSideEffects(site, `before ${event.name}`);
      // The repair limit is based on wall clock time, so simulate the days between events.
      for (const pod of site.pods) pod.ageRepairs(YEAR_MS / plan.length);
      phase = event.name;
      const from = elapsed();
      await event.play(site);
      await site.recovery();
      checkSideEffects(site, `during ${event.name}`, event);
      played.push({ name: event.name, seconds: elapsed() - from });
      onProgress(`${event.name}: ${(elapsed() - from).toFixed(1)} s`);
    }
    phase = "the end";
    await delay(Math.max(0, 1000 * (seconds - elapsed())));
    while (site.writers.acknowledged * VALUE_BYTES < QUOTAS * quotaBytes) await site.progress(100);
    await site.recovery();
    checkSideEffects(site, "after the last event");
  } catch (error) {
    site.violations.add(`${phase}: ${messageOf(error)}`);
  }
  clearInterval(sampling);
  return {
    seconds: elapsed(),
    writtenBytes: site.writers.acknowledged * VALUE_BYTES,
    played,
    rolledBack: site.writers.rolledBack,
    commands: site.commands,
    levels,
    quarantinedBytes: quarantinedBytes(site.pods),
    violations: [...site.violations, ...levelViolations(levels, quotaBytes)],
  };
}

/**
 * Reports any member exit, member replacement or NOSPACE error since the last call, unless `event` is expected to cause
 * it. Without this check, automatic repair could hide a bug that corrupts files.
 */
export function checkSideEffects({ pods, replaced, writers, violations }: Site, when: string, event?: YearEvent): void {
  const names = replaced.splice(0);
  if (names.length > (event?.causesReplacement ? 1 : 0)) violations.add(`${when}, ${names} got a new id`);
  for (const { name, exits } of pods) {
    const statuses = exits.splice(0);
    if (statuses.length > 0 && event?.causesExits !== true) violations.add(`${when}, ${name} exited: ${statuses}`);
  }
  if (writers.refusedForSpace > 0 && event?.name !== FULL_QUOTA)
    violations.add(`${when}, ${writers.refusedForSpace} writes failed with NOSPACE, although the live keys fit`);
  writers.refusedForSpace = 0;
}

export function yearSummary(result: YearResult, { seed, quotaBytes }: YearOptions): string {
  const { seconds, writtenBytes, played, levels } = result;
  const names = [...new Set(played.map(({ name }) => name))].sort();
  const timesOf = (name: string): string =>
    played.flatMap((event) => (event.name === name ? `${event.seconds.toFixed(1)} s` : [])).join(", ");
  const levelOf = (kind: keyof Level): string => {
    const { thirds, max } = trendOf(levels.map((level) => level[kind]));
    return `${kind} of the largest member: ${thirds.map(inMib).join(", ")} by thirds of the run; at most ${inMib(max)}`;
  };
  return [
    `seed ${seed}: ${played.length} events in ${Math.round(seconds)} s`,
    `acknowledged: ${inMib(writtenBytes)}, ${(writtenBytes / quotaBytes).toFixed(1)} times the quota`,
    ...names.map((name) => `  ${name}: ${timesOf(name)}`),
    `rolled back by restores: ${result.rolledBack} acknowledged writes`,
    `commands of a person: ${result.commands.length}`,
    ...result.commands.map((command) => `  ${command}`),
    levelOf("memory"),
    levelOf("disk"),
    `quarantined by repairs: ${inMib(result.quarantinedBytes)}`,
    ...violationLines(result),
  ].join("\n");
}

export function violationLines({ violations, logDirectory }: Verdict): readonly string[] {
  return [
    ...violations.map((text) => `VIOLATION ${text}`),
    ...(logDirectory === undefined ? [] : [`logs: ${logDirectory}`]),
    `violations: ${violations.length}`,
  ];
}
