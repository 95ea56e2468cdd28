// Parses config files. Returns validated settings with times in ms, or errors with their location in the file.
import type * as z from "zod";
import { messageOf, parseJsonInput } from "../../../base/index.ts";
import { type CourseAddress, isReplicaId } from "../../protocol.ts";
import type { Metric } from "../result/result.ts";
import { type ConfigFile, configSchema, type EventFile } from "./config-schema.ts";

/** A valid config. Times are in ms. */
export interface CourseConfig {
  readonly name: string;
  readonly lifetimeMs: number;
  readonly startWaitMs: number;
  readonly endWaitMs: number;
  readonly replicas: number;
  readonly requests: number;
  /** The seed to use if --seed is not given. */
  readonly seed?: number;
  /** Fraction of gets among the requests. */
  readonly mix: number;
  /** Probability that a delivery between replicas is lost. */
  readonly drops: number;
  readonly maxPackets: number;
  /** The number of keys that all clients share. If 0, each client has its own keys. */
  readonly sharedKeys: number;
  readonly faults: LinkFaults;
  readonly events: readonly ConfigEvent[];
  readonly tests: Tests;
}

/** Network faults between replicas, other than message loss. */
export interface LinkFaults {
  readonly delayMs: number;
  /** The maximum additional random delay. Jitter does not reorder the messages on a link. */
  readonly jitterMs: number;
  /** Probability that a delivery is held back, by 0 to reorderMs, and may be overtaken. */
  readonly reorder: number;
  readonly reorderMs: number;
  /** Probability that a delivery arrives twice. */
  readonly duplicate: number;
}

/** The target of an event: a replica's id, or the leader or a non-leader at that moment. */
export type Target = "leader" | "non_leader" | CourseAddress;

/** A fault or recovery that is scheduled `atMs` after the start of the run. */
export type ConfigEvent = { readonly atMs: number } & (
  | { readonly type: "kill_leader" | "kill_non_leader" | "part_easy" | "part_hard" | "part_end" }
  | { readonly type: "kill" | "pause"; readonly replica: Target }
  /** If `replica` is undefined, the event applies to all killed or all paused replicas, respectively. */
  | { readonly type: "restart" | "resume"; readonly replica: Target | undefined }
  | { readonly type: "part_oneway"; readonly from: Side; readonly to: Side }
);

/** One end of a one-way partition. "others" means all replicas that are not at the other end. */
export type Side = readonly Target[] | "others";

/** The grading criteria of a run. */
export interface Tests {
  /** Thresholds bonus, full, partial; `median_latency` in seconds. A metric without thresholds is not scored. */
  readonly benchmarks: { readonly [metric in Metric]?: readonly [number, number, number] };
  readonly maximumGetFailFraction: number;
  readonly maximumPutFailFraction: number;
  readonly maximumGetGenerationFailFraction: number;
  /** The fraction of messages that batching may save, compared with replicating each put separately. */
  readonly maximumAppendsBatchedFraction: number;
}

/** A valid config, or a list of one-line errors. Warnings report settings that have no effect. */
export type ConfigResult =
  | { readonly ok: true; readonly config: CourseConfig; readonly warnings: readonly string[] }
  | { readonly ok: false; readonly problems: readonly string[] };

/** Parses `text`, the contents of `file`. Each error starts with the file name and the location. */
export function parseConfig(text: string, { file }: { file: string }): ConfigResult {
  let value: unknown;
  try {
    value = parseJsonInput(text.replace(/^\ufeff/, ""));
  } catch (error) {
    return { ok: false, problems: [`${file}: ${messageOf(error)}`] };
  }
  const { value: cleaned, warnings } = removeMisplacedSetting(value, file);
  const parsed = configSchema.safeParse(cleaned);
  const problems = parsed.success ? checkEvents(parsed.data, file) : describeIssues(parsed.error.issues, cleaned, file);
  if (!parsed.success || problems.length > 0) return { ok: false, problems: truncateProblems(problems, file) };
  return { ok: true, config: fromFile(parsed.data, configName(file)), warnings };
}

/** The maximum number of errors to list. */
const LISTED_PROBLEMS_MAX = 20;

function truncateProblems(problems: readonly string[], file: string): readonly string[] {
  const more = problems.length - LISTED_PROBLEMS_MAX;
  return more > 0 ? [...problems.slice(0, LISTED_PROBLEMS_MAX), `${file}: and ${more} more problems`] : problems;
}

/** A config's name: its file's name without folder and extension. */
function configName(file: string): string {
  const base = file.slice(Math.max(file.lastIndexOf("/"), file.lastIndexOf("\\")) + 1);
  return base.endsWith(".json") ? base.slice(0, -".json".length) : base;
}

const MISPLACED_SETTING = "maximum_get_generation_fail_fraction";

/**
 * Removes a setting that the course's own files have at the wrong level, where it never had an effect. Keelson must
 * accept those files to be a drop-in replacement.
 */
function removeMisplacedSetting(value: unknown, file: string): { value: unknown; warnings: string[] } {
  if (typeof value !== "object" || value === null || !(MISPLACED_SETTING in value)) return { value, warnings: [] };
  const { [MISPLACED_SETTING]: _, ...cleaned } = value;
  const warning =
    `${file}: ${MISPLACED_SETTING} is at the top level, where it has no effect (as in the original simulator, which uses 0.1); ` +
    `move it into "tests" to apply it`;
  return { value: cleaned, warnings: [warning] };
}

function describeIssues(issues: readonly z.core.$ZodIssue[], root: unknown, file: string): string[] {
  return issues.flatMap((issue) => {
    if (issue.code === "unrecognized_keys") return issue.keys.map((key) => describeUnknown([...issue.path, key], file));
    const found = valueAtPath(root, issue.path);
    const location = formatPath(issue.path);
    if (found === undefined) return [`${file}: ${location} is missing; it ${issue.message}`];
    return [`${file}: ${location} is ${excerpt(found)}; it ${issue.message}`];
  });
}

function describeUnknown(path: readonly PropertyKey[], file: string): string {
  const section = SECTION_BY_SETTING.get(String(path.at(-1)));
  const advice = section === undefined ? "remove it" : `it belongs in ${section}`;
  return `${file}: ${formatPath(path)} is not a setting here; ${advice}`;
}

/** Maps each setting's name to the section where it belongs, for error messages. */
const SECTION_BY_SETTING: ReadonlyMap<string, string> = new Map([
  ...settingsIn(configSchema, "the top level"),
  ...settingsIn(configSchema.shape.faults.unwrap(), '"faults"'),
  ...settingsIn(configSchema.shape.tests, '"tests"'),
  ...settingsIn(configSchema.shape.tests.shape.benchmarks, '"tests.benchmarks"'),
]);

function settingsIn(schema: z.ZodObject, section: string): [string, string][] {
  return Object.keys(schema.shape).map((key) => [key, section]);
}

function checkEvents(file: ConfigFile, name: string): string[] {
  const latest = file.lifetime + file.end_wait;
  return file.events.flatMap((event, index) => {
    const location = `${name}: events[${index}]`;
    const problems = namedReplicas(event)
      .filter((id) => !isReplicaId(id, file.replicas))
      .map(
        (id) => `${location} names replica "${id}", but there are only ${file.replicas} replicas, starting at "0000"`,
      );
    if (event.time > latest) {
      problems.push(`${location}.time is ${event.time}; the run ends at ${latest} (lifetime + end_wait)`);
    }
    return problems;
  });
}

function namedReplicas(event: EventFile): string[] {
  const named: (string | readonly string[] | undefined)[] =
    event.type === "part_oneway" ? [event.from, event.to] : "replica" in event ? [event.replica] : [];
  const words = ["leader", "non_leader", "others"];
  return named.flatMap((name) => name ?? []).filter((name) => !words.includes(name));
}

function fromFile(file: ConfigFile, name: string): CourseConfig {
  const startWaitMs = file.start_wait * 1000;
  return {
    name,
    lifetimeMs: file.lifetime * 1000,
    startWaitMs,
    endWaitMs: file.end_wait * 1000,
    replicas: file.replicas,
    requests: file.requests,
    ...(file.seed === undefined ? {} : { seed: file.seed }),
    mix: file.mix,
    drops: file.drops,
    maxPackets: file.max_packets,
    sharedKeys: file.shared_keys,
    faults: {
      delayMs: file.faults.delay_ms,
      jitterMs: file.faults.jitter_ms,
      reorder: file.faults.reorder,
      reorderMs: file.faults.reorder_ms,
      duplicate: file.faults.duplicate,
    },
    events: file.events
      .map((event) => eventFromFile(event, startWaitMs + event.time * 1000))
      .sort((one, other) => one.atMs - other.atMs),
    tests: {
      benchmarks: withoutUndefined(file.tests.benchmarks),
      maximumGetFailFraction: file.tests.maximum_get_fail_fraction,
      maximumPutFailFraction: file.tests.maximum_put_fail_fraction,
      maximumGetGenerationFailFraction: file.tests.maximum_get_generation_fail_fraction,
      maximumAppendsBatchedFraction: file.tests.maximum_appends_batched_fraction,
    },
  };
}

function withoutUndefined(benchmarks: ConfigFile["tests"]["benchmarks"]): Tests["benchmarks"] {
  const { total_msgs, failures, duplicates, median_latency } = benchmarks;
  return {
    ...(total_msgs && { total_msgs }),
    ...(failures && { failures }),
    ...(duplicates && { duplicates }),
    ...(median_latency && { median_latency }),
  };
}

function eventFromFile(event: EventFile, atMs: number): ConfigEvent {
  switch (event.type) {
    case "kill":
    case "pause":
      return { atMs, type: event.type, replica: normalizeTarget(event.replica) };
    case "restart":
    case "resume":
      return { atMs, type: event.type, replica: event.replica && normalizeTarget(event.replica) };
    case "part_oneway":
      return { atMs, type: event.type, from: parseSide(event.from), to: parseSide(event.to) };
    default:
      return { atMs, type: event.type };
  }
}

function parseSide(value: string | readonly string[]): Side {
  if (value === "others") return "others";
  return typeof value === "string" ? [normalizeTarget(value)] : value.map(normalizeTarget);
}

function normalizeTarget(target: string): Target {
  return target === "leader" || target === "non_leader" ? target : target.toUpperCase();
}

function formatPath(path: readonly PropertyKey[]): string {
  if (path.length === 0) return "the file";
  return path.reduce<string>((text, step) => {
    if (typeof step === "number") return `${text}[${step}]`;
    return text === "" ? String(step) : `${text}.${String(step)}`;
  }, "");
}

function valueAtPath(root: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (value, step) => (typeof value === "object" && value !== null ? Reflect.get(value, step) : undefined),
    root,
  );
}

function excerpt(value: unknown): string {
  let text: string;
  try {
    text = JSON.stringify(value);
  } catch {
    return "nested too deeply";
  }
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}
