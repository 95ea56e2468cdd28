// `keelson check`: the linearizability check of recorded histories.
import path from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { printable } from "../../../base/index.ts";
import {
  type CellValue,
  checkRecorded,
  DEFAULT_BYTES_MAX,
  FAILED_CAS,
  type FailedCas,
  formatValue,
  MODEL_NAMES,
  type ModelName,
  pictureOf,
  type RecordedCheckResult,
  type RecordedFacts,
  type RecordedOrder,
  type RecordedViolation,
  readHistory,
  readValue,
  type ViolationPicture,
} from "../../../lab/checker/index.ts";
import { InputError, readText } from "../../../platform/input/index.ts";
import { StatusLines, writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { ConfigError, integer, type ValueParser } from "../../flags.ts";
import { requireOutput } from "../../output-file.ts";
import { manualPage } from "../../package.ts";
import { writePage } from "../../site/index.ts";
import { wrongKindOf } from "../wrong-kind.ts";

interface CheckOptions {
  readonly model?: ModelName;
  readonly initial?: { readonly value: CellValue };
  readonly failedCas?: FailedCas;
  readonly timeLimit: number;
  readonly memoryLimit: number;
  readonly stepLimit?: number;
  readonly order?: true;
  readonly html?: string;
  readonly json?: true;
}

/** Exit status of each verdict. */
const STATUS = { malformed: 2, "not-linearizable": 1, unknown: 3, linearizable: 0 } as const;
const WORST_FIRST = [2, 1, 3, 0];

const MIB = 1024 * 1024;

/** The command `keelson check`. */
export function checkCommand(): Command {
  return new Command("check")
    .description(
      "Checks whether recorded histories are linearizable, that is, whether each operation appears to take " +
        "effect atomically between its call and its return. Reads JSON Lines, Keelson traces, Jepsen logs and EDN " +
        "operation maps, plain or gzipped.",
    )
    .argument("<files...>", "history files; - for standard input")
    .addOption(
      new Option("--model <model>", "data type under test (default: inferred from the operations)").choices(
        MODEL_NAMES,
      ),
    )
    .option(
      "--initial <value>",
      "initial value of registers and keys (default: none, or 0 if reads return it)",
      parseInitialValue,
    )
    .addOption(
      new Option(
        "--failed-cas <reading>",
        "meaning of a failed compare-and-set: refused (the value differed) or no-effect (default: refused for " +
          "Jepsen logs, otherwise no-effect)",
      ).choices(FAILED_CAS),
    )
    .option("--time-limit <seconds>", "time limit per file", parseSeconds, 300)
    .option(
      "--memory-limit <MiB>",
      "memory limit for each independently checked part of a history",
      integer({ from: 1, to: 16_384 }),
      DEFAULT_BYTES_MAX / MIB,
    )
    .option("--step-limit <steps>", "limit on model steps per file (default: none)", parseSteps)
    .option("--order", "print a valid operation order for each linearizable history")
    .option("--html <file>", "write the first violation and its viewer as one HTML file")
    .option("--json", "print one JSON object for each file instead of text")
    .addHelpText(
      "after",
      `
Models: register (read, write), cas-register (and cas), key-value (get, put, append, delete, cas; by key), mutex and
owner-aware-mutex (acquire, release), counter (add, increment, decrement, read), set (add, remove, contains, read),
fifo-queue and unordered-queue (enqueue, dequeue, drain), transactions (lists of steps on several keys).
Documentation: ${manualPage("lab/checker")}

Exit status: 0 linearizable, 1 not linearizable, 2 invalid input or flags, 3 unknown, because a limit was reached
or a part of the history could not be checked. If several files have different results,
the order of precedence is 2, 1, 3, 0.

Examples:
  keelson check examples/history.edn
  keelson check --model cas-register --initial 0 --html violation.html jepsen.log.gz
  keelson simulate --seed 7 --trace trace.jsonl && keelson check trace.jsonl`,
    )
    .action(async (files: readonly string[], options: CheckOptions) => checkFiles(files, options));
}

async function checkFiles(files: readonly string[], options: CheckOptions): Promise<void> {
  if (files.filter((file) => file === "-").length > 1)
    throw new ConfigError("standard input (-) can be given only once");
  if (options.html !== undefined)
    requireOutput(options.html, { flag: "--html", kinds: ["an HTML page"], inputs: files });
  let firstViolation: { readonly name: string; readonly picture: ViolationPicture } | undefined;
  continueWhenOutputIsClosed();
  const statuses: number[] = [];
  for (const file of files) {
    const result = withFileKind(file, await checkFile(file, options));
    // `checkFile` prints the verdict on a violation, so that nobody waits for it while the violation is located.
    if (result.verdict !== "not-linearizable") printVerdict(file, result, options);
    writeStdout(options.json === true ? `${JSON.stringify({ file, ...resultJson(result) })}\n` : formatDetails(result));
    if (result.verdict === "not-linearizable" && result.violations[0] !== undefined) {
      const name = file === "-" ? "standard input" : path.basename(file);
      firstViolation ??= { name, picture: pictureOf(result.violations[0], result) };
    }
    statuses.push(STATUS[result.verdict]);
  }
  if (options.html !== undefined && firstViolation === undefined) {
    writeStderr(`keelson: no violation to show, ${options.html} is not written\n`);
  } else if (options.html !== undefined && firstViolation !== undefined) {
    const content = Buffer.from(JSON.stringify(firstViolation.picture));
    await writePage({ name: firstViolation.name, kind: "violation", content, file: options.html, flag: "--html" });
  }
  process.exitCode = WORST_FIRST.find((status) => statuses.includes(status)) ?? 0;
}

/** Replaces the parse error of a file that is of another kind. */
function withFileKind(file: string, result: RecordedCheckResult): RecordedCheckResult {
  if (result.verdict !== "malformed") return result;
  const text = wrongKindOf(file, { noun: "a history", kinds: ["history", "trace", "newer-trace"] });
  return text === undefined ? result : { verdict: "malformed", line: 0, reason: text.replace(file, "it") };
}

async function checkFile(file: string, options: CheckOptions): Promise<RecordedCheckResult> {
  let text: string;
  try {
    text = await readText(file);
  } catch (error) {
    if (error instanceof InputError) return { verdict: "malformed", line: 0, reason: error.message };
    throw error;
  }
  const parsed = readHistory(text);
  if (parsed.kind === "malformed") return { verdict: "malformed", line: parsed.line, reason: parsed.reason };
  const timeLimiter = new TimeLimiter(file, options.timeLimit);
  const result = checkRecorded(parsed.history, {
    model: options.model,
    failedCas: options.failedCas,
    ...(options.initial === undefined ? {} : { initial: options.initial.value }),
    stepsMax: options.stepLimit ?? Number.MAX_SAFE_INTEGER,
    bytesMax: options.memoryLimit * MIB,
    shouldStop: (stepsSoFar) => timeLimiter.isExpired(stepsSoFar),
    withOrders: options.order === true,
    onViolation: (facts) => {
      timeLimiter.end();
      printVerdict(file, { ...facts, verdict: "not-linearizable" }, options);
    },
  });
  timeLimiter.end();
  return result;
}

/** Stops a check that takes too long, and shows its progress on a terminal. */
class TimeLimiter {
  readonly #file: string;
  readonly #startMs = performance.now();
  readonly #limitMs: number;
  readonly #status = new StatusLines(process.stderr);
  #nextReport = 1000;

  constructor(file: string, limitSeconds: number) {
    this.#file = file;
    this.#limitMs = limitSeconds * 1000;
  }

  isExpired(stepsSoFar: number): boolean {
    const elapsed = performance.now() - this.#startMs;
    if (process.stderr.isTTY && elapsed > this.#nextReport) {
      this.#nextReport = elapsed + 500;
      const millions = (stepsSoFar / 1e6).toFixed(1);
      this.#status.show([`${this.#file}: ${(elapsed / 1000).toFixed(0)} s, ${millions} million steps`]);
    }
    return elapsed > this.#limitMs;
  }

  end(): void {
    this.#status.close();
  }
}

type Verdict =
  | Extract<RecordedCheckResult, { verdict: "malformed" }>
  | (RecordedFacts & { readonly verdict: "linearizable" | "not-linearizable" | "unknown" });

/** Prints the errors and warnings, and without --json the first line of the result. */
function printVerdict(file: string, result: Verdict, options: CheckOptions): void {
  const printDiagnostic = (line: number, text: string): void => {
    writeStderr(`keelson: ${printable(`${file}${line === 0 ? "" : `:${line}`}: ${text}`)}\n`);
  };
  if (result.verdict === "malformed") printDiagnostic(result.line, result.reason);
  else for (const { line, reason } of result.warnings ?? []) printDiagnostic(line, `warning: ${reason}`);
  if (options.json !== true) writeStdout(`${file}: ${formatVerdict(result)}\n`);
}

function formatVerdict(result: Verdict): string {
  // Line 0 means that there was no history to check: a missing file, corrupt gzip data, or an application trace.
  if (result.verdict === "malformed") return result.line === 0 ? "not checked" : "malformed";
  const { model, operations, parts, steps: stepCount, initial = null } = result;
  const initialText = initial === null || model === "mutex" ? "" : `, beginning with ${formatValue(initial)}`;
  const facts = `${operations} operations, model ${model}${initialText}, ${parts} ${parts === 1 ? "part" : "parts"}, ${stepCount} steps`;
  return `${result.verdict.replace("-", " ")} (${facts})`;
}

function formatDetails(result: RecordedCheckResult): string {
  if (result.verdict === "malformed") return "";
  if (result.verdict === "unknown") return `${indent(result.reason)}\n`;
  if (result.verdict === "linearizable") return (result.orders ?? []).map(orderText).join("");
  const { violations, undecided } = result;
  const texts = [...violations.map(({ explanation }) => explanation), ...(undecided === undefined ? [] : [undecided])];
  return texts.map((text) => `${indent(text)}\n`).join("\n");
}

function orderText({ part, steps: order }: RecordedOrder): string {
  const lines = order.map(({ operation, description, state }, index) => {
    return `    ${index + 1}. ${description} by ${operation.process} (line ${operation.line}), then the value is ${state}\n`;
  });
  return `  a legal order${part === "" ? "" : ` of ${part}`}:\n${lines.join("")}`;
}

function indent(text: string): string {
  return text.replaceAll(/^/gm, "  ");
}

function resultJson(result: RecordedCheckResult): object {
  if (result.verdict !== "not-linearizable") return result;
  // The operations of a part would only repeat the history.
  return {
    ...result,
    violations: result.violations.map(({ operations: _, ...violation }: RecordedViolation) => violation),
  };
}

const parseInitialValue: ValueParser<{ readonly value: CellValue }> = (text) => {
  const read = readValue(text);
  if (read === undefined)
    throw new InvalidArgumentError('Allowed: one value: nil, a number, true, false, "text", [1 2].');
  return read;
};

const parseSteps = integer({ from: 1, to: Number.MAX_SAFE_INTEGER });

const parseSeconds: ValueParser<number> = (text) => {
  const number = Number(text);
  if (text.trim() === "" || !(number > 0 && number < Infinity)) {
    throw new InvalidArgumentError("Allowed: seconds, more than 0.");
  }
  return number;
};
