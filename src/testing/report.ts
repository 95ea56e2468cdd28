// Formats the failure reports and notes of `simulate`.
import path from "node:path";
import { printableLines, shellWords } from "../base/index.ts";
import { errorText } from "../lab/engine/index.ts";
import { type Step, stepText } from "./calls/step.ts";
import type { Outcome } from "./program-run.ts";
import { faultCountOf } from "./shrinking.ts";
import { storyOf } from "./story.ts";

interface FailedSeed {
  /** The run with all faults of the seed. */
  readonly first: Outcome;
  readonly shrunk: Outcome;
  /** Undefined if no trace was written. */
  readonly traceFile: string | undefined;
}

/** The maximum width of a column. A longer step overflows instead of shifting the source locations of all steps. */
const TEXT_WIDTH_MAX = 72;
const LISTED_MAX = 10;
const LOADING_FLAG = /^--(import|require|(experimental-)?loader|conditions|env-file(-if-exists)?)(?==|$)/;

export function failureReport(seed: number, { first, shrunk, traceFile }: FailedSeed): Error {
  const error = shrunk.failure?.error;
  const [headline, ...details] = messageLines(error);
  const { steps, otherFaults, caveat } = storyOf(shrunk);
  const lines = [
    `seed ${seed} fails: ${headline}`,
    ...table(steps),
    ...details,
    ...(caveat === undefined ? [] : [caveat]),
    ...shrinkSummary(first, shrunk),
    ...(otherFaults.length > 0 ? ["Further faults, which may only have shifted the timing:"] : []),
    ...shortened(table(otherFaults)),
    `hash: ${shrunk.hash}`,
    traceFile === undefined ? `replay, with a trace: ${commandForSeed(seed)}` : traceAdvice(traceFile),
  ];
  return new Error(reportText(lines), { cause: error });
}

export function shrinkingNote(seed: number, { failure }: Outcome): string {
  const [headline, ...details] = messageLines(failure?.error);
  const advice = "Shrinking the failure, which can take minutes. If the test times out first, raise its timeout.";
  return reportText([`seed ${seed} fails: ${headline}`, ...shortened(details), advice, ""]);
}

function messageLines(error: unknown): readonly string[] {
  return String(Object(error).message || errorText(error))
    .trimEnd()
    .split("\n");
}

export function nondeterminismReport(seed: number, first: Outcome, second: Outcome): Error {
  const outcomeOf = ({ hash, virtualMs, failure }: Outcome): string =>
    `hash ${hash} at ${timeText(virtualMs)}, ${failure === undefined ? "passes" : `fails with ${errorText(failure.error)}`}`;
  const difference = firstDifference(first, second);
  const lines = [
    `seed ${seed} ran differently the second time, so the test has hidden nondeterminism:`,
    `  first run: ${outcomeOf(first)}`,
    `  second run: ${outcomeOf(second)}`,
    ...(difference ? ["The first difference:", ...difference] : ["Both runs made the same calls."]),
    "Look for state that outlasts a run, such as a variable outside the test body or a library cache, and for real I/O.",
    "A module that an app imports itself starts afresh in each run.",
  ];
  const failure = first.failure ?? second.failure;
  return new Error(reportText(lines), failure && { cause: failure.error });
}

/**
 * Finds the earliest difference between two runs, and returns one line per run. A differing result counts from when the
 * call returned, because a call that started later may have caused it.
 */
export function firstDifference(first: Outcome, second: Outcome): readonly string[] | undefined {
  const startKey = (step?: Step): string => `${step?.atMs} ${step?.process} ${step?.text}`;
  let found: { atMs: number; steps: (Step | undefined)[] } | undefined;
  for (let at = 0; at < Math.max(first.steps.length, second.steps.length); at++) {
    const [one, other] = [first.steps[at], second.steps[at]];
    const hasSameStart = startKey(one) === startKey(other);
    if (hasSameStart && one?.result === other?.result) continue;
    const atMs = Math.min(...[one, other].map((step) => (hasSameStart ? step?.endMs : step?.atMs) ?? Infinity));
    if (found === undefined || atMs < found.atMs) found = { atMs, steps: [one, other] };
    if (!hasSameStart) break;
  }
  return found?.steps.flatMap((step) => (step === undefined ? "  (no more steps)" : table([step])));
}

export function coverageNote(seeds: number, sites: readonly string[]): string {
  const head = `${seeds === 1 ? "1 seed passes" : `${seeds} seeds pass`}, but no fault was injected into these calls:`;
  return [head, ...shortened(sites.map((site) => `  ${site}`)), ""].join("\n");
}

/**
 * Escapes control characters, because keys and errors come from the application. Removes the colors of assertion diffs.
 */
function reportText(lines: readonly string[]): string {
  return printableLines(lines.join("\n")).replaceAll(/\\u001b\[[\d;]*m/g, "");
}

function shortened(lines: readonly string[]): readonly string[] {
  return lines.length <= LISTED_MAX
    ? lines
    : [...lines.slice(0, LISTED_MAX), `  and ${lines.length - LISTED_MAX} more`];
}

function table(steps: readonly Step[]): string[] {
  const widthOf = (cellOf: (step: Step) => string): number =>
    Math.max(0, ...steps.map((step) => cellOf(step).length).filter((length) => length <= TEXT_WIDTH_MAX));
  const [time, name, text] = [
    widthOf(({ atMs }) => timeText(atMs)),
    widthOf(({ process }) => process),
    widthOf(stepText),
  ];
  return steps.map((step) => {
    const cells = [timeText(step.atMs).padStart(time), step.process.padEnd(name), stepText(step).padEnd(text)];
    return `  ${cells.join("  ")}  ${path.basename(step.site ?? "")}`.trimEnd();
  });
}

export function realWorkReport(seed: number, cause: Error): Error {
  return new Error(`seed ${seed} can't be repeated: ${cause.message}`, { cause });
}

export function traceAdvice(file: string): string {
  return `trace: npx keelson trace view ${commandLine([file])}`;
}

/** The command that runs the current test with one seed. Vitest and Jest don't expose the file, so all tests run. */
export function commandForSeed(
  seed: number,
  testProcess: Pick<NodeJS.Process, "env" | "argv" | "execArgv"> = process,
): string {
  return `KEELSON_SEED=${seed} ${testCommand(testProcess)}`;
}

function testCommand({ env, argv, execArgv }: Pick<NodeJS.Process, "env" | "argv" | "execArgv">): string {
  if (env["VITEST"] !== undefined) return "npx vitest run";
  if (env["JEST_WORKER_ID"] !== undefined) {
    const flag = "--experimental-vm-modules"; // Jest needs it for ES modules
    const hasFlag = execArgv.includes(flag) || env["NODE_OPTIONS"]?.includes(flag) === true;
    return hasFlag ? `NODE_OPTIONS=${flag} npx jest` : "npx jest";
  }
  const [node = "node", file, ...args] = argv;
  const flags = env["NODE_TEST_CONTEXT"] === undefined ? execArgv : [...loadingFlags(execArgv), "--test"];
  const program = file === undefined ? [] : [path.relative(process.cwd(), file), ...args];
  return commandLine([shortPath(node), ...flags, ...program]);
}

/** The path of the running Node, relative if the project contains it. The `node` on PATH may be an older version. */
function shortPath(node: string): string {
  const relative = path.relative(process.cwd(), node);
  return relative.startsWith(`node_modules${path.sep}`) ? relative : node;
}

/**
 * The flags that a test file needs to load, such as `--import tsx`. Node's runner passes dozens more, and some twice.
 */
function loadingFlags(execArgv: readonly string[]): string[] {
  const flags = execArgv.map((word, at) =>
    LOADING_FLAG.exec(word)?.[0] === word ? `${word}=${execArgv[at + 1]}` : word,
  );
  return [...new Set(flags.filter((flag) => LOADING_FLAG.test(flag)))];
}

function timeText(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

function shrinkSummary(first: Outcome, shrunk: Outcome): string[] {
  const [injected, kept] = [first, shrunk].map(faultCountOf);
  if (injected === 0) return [];
  return [
    kept === 0
      ? "The test also fails when sim.chaos injects no faults."
      : `Shrinking kept ${kept} of ${injected} faults.`,
  ];
}

function commandLine(words: readonly string[]): string {
  return shellWords(words, { alsoQuote: /[:@%+,]/ });
}
