// Runs test files in one process, and collects their results.
import path from "node:path";
import { run } from "node:test";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

/** Test files that run in one process. */
export interface Job {
  /** The file, or the pattern that the files share. */
  readonly name: string;
  /** Relative to the working directory. */
  readonly files: readonly string[];
  /**
   * How the job shares the machine. A background job only computes, so it runs at a low priority, in the time that the
   * foreground jobs leave. Nothing runs beside an exclusive job.
   */
  readonly scheduling: "foreground" | "background" | "exclusive";
}

/** A test that failed or was skipped. */
export interface Finding {
  readonly file: string;
  /** The names of its suites and its own, joined by " > ". */
  readonly test: string;
  readonly reason: string;
}

export interface JobResult {
  readonly job: Job;
  readonly passed: number;
  readonly failures: readonly Finding[];
  readonly skips: readonly Finding[];
  /** In a shared process, the duration in milliseconds of each file that ran to its end. */
  readonly fileMs: ReadonlyMap<string, number>;
  /** Everything that the tests printed, such as their seeds. */
  readonly output: string;
  readonly ms: number;
}

/** A test that takes longer than this is considered hung. */
const TEST_TIMEOUT_MS = 300_000;
/** A process may also hang after its last test, and Node's runner would wait forever. */
const JOB_TIMEOUT_MS = 1_800_000;
/** Both timeouts are this many times as long for a background job, which may get a seventh of a core. */
const BACKGROUND_SLOWDOWN = 7;

const LOW_PRIORITY = `--import=${import.meta.resolve("./low-priority.ts")}`;
const SHARED_PROCESS = path.join(import.meta.dirname, "shared-process.ts");
const WHOLE_FILE = "the file as a whole";

/** Runs a job. Unlike in Node's runner, a file fails if it has no tests or its process exits before the last test. */
export async function runJob(job: Job, cwd: string): Promise<JobResult> {
  const began = performance.now();
  const isBackground = job.scheduling === "background";
  const slowdown = isBackground ? BACKGROUND_SLOWDOWN : 1;
  const events = run({
    cwd,
    ...(job.files.length === 1 ? { files: job.files } : { files: [SHARED_PROCESS], argv: job.files }),
    execArgv: [`--test-timeout=${TEST_TIMEOUT_MS * slowdown}`, ...(isBackground ? [LOW_PRIORITY] : [])],
    signal: AbortSignal.timeout(JOB_TIMEOUT_MS * slowdown),
  });
  const tally = new Tally(job);
  for await (const event of events) tally.add(event);
  return { job, ...tally.end(), ms: performance.now() - began };
}

type Ended = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

/** The results of one process, from its events. */
class Tally {
  readonly #job: Job;
  readonly #failures: Finding[] = [];
  readonly #skips: Finding[] = [];
  readonly #filesWithTests = new Set<string>();
  readonly #fileMs = new Map<string, number>();
  /** The names of the test that is being reported and of its suites, outermost first. */
  readonly #names: string[] = [];
  #passed = 0;
  #output = "";
  /** The process has reported a passing summary. */
  #isComplete = false;

  constructor(job: Job) {
    this.#job = job;
  }

  add(event: TestEvent): void {
    const { type, data } = event;
    if (type === "test:start") this.#names[data.nesting] = data.name;
    else if (type === "test:pass" || type === "test:fail") this.#ended(event);
    else if (type === "test:stdout" || type === "test:stderr") this.#output += data.message;
    else if (type === "test:diagnostic" && !TOTALS.test(data.message)) this.#output += `${data.message}\n`;
    else if (type === "test:summary" && data.file !== undefined) this.#isComplete = data.success;
  }

  end(): Omit<JobResult, "job" | "ms"> {
    const failures = this.#failures.length > 0 ? this.#failures : this.#omissions();
    return { passed: this.#passed, failures, skips: this.#skips, fileMs: this.#fileMs, output: this.#output };
  }

  #ended({ type, data }: Ended): void {
    const place = this.#placeOf([...this.#names.slice(0, data.nesting), data.name]);
    const skip = data.skip ?? data.todo ?? false;
    if (place.test === WHOLE_FILE) this.#fileMs.set(place.file, data.details.duration_ms);
    if (type === "test:fail" && data.todo === undefined) {
      const { error } = data.details;
      const isConsequence = "failureType" in error && error.failureType === "subtestsFailed";
      if (!isConsequence) this.#failures.push({ ...place, reason: describeError(error) });
    } else if (skip !== false) {
      this.#skips.push({ ...place, reason: skip === true ? "no reason is given" : skip });
      this.#filesWithTests.add(place.file);
    } else if (data.details.type !== "suite" && place.test !== WHOLE_FILE) {
      this.#passed++;
      this.#filesWithTests.add(place.file);
    }
  }

  /**
   * Splits a test's name path into the file and the test name. The first name is the file's path in a shared process,
   * and also when a file fails outside any test.
   */
  #placeOf(names: readonly string[]): Omit<Finding, "reason"> {
    const file = this.#job.files.find((one) => one === names[0]);
    return { file: file ?? this.#job.name, test: names.slice(file === undefined ? 0 : 1).join(" > ") || WHOLE_FILE };
  }

  #omissions(): readonly Finding[] {
    const { name, files } = this.#job;
    if (!this.#isComplete) return [{ file: name, test: WHOLE_FILE, reason: "its process exited without a result" }];
    const empty = files.filter((file) => !this.#filesWithTests.has(file));
    return empty.map((file) => ({ file, test: WHOLE_FILE, reason: "it has no test" }));
  }
}

/** The diagnostics in which Node's runner counts the tests. */
const TOTALS = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;

/** Node wraps what a test has thrown. If the process failed, the wrapper has its exit status or signal. */
function describeError(error: Error): string {
  if ("exitCode" in error && "signal" in error) return `its process exited with ${error.signal ?? error.exitCode}`;
  return typeof error.cause === "string" ? error.cause : inspect(error.cause ?? error);
}
