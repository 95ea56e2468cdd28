// Records every attempt to run a test file, for one state of the working tree.
//
// The log is test-output/results/TREE.jsonl. A line is appended when a file starts and when it ends, so an attempt that
// hangs until someone interrupts the run is recorded too. No run erases an earlier attempt: a file that failed once is
// named at the end of every later run of that tree.
import { appendFileSync, mkdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { WorkingTree } from "./working-tree.ts";

/** A file is "inconclusive" if another file in its process failed. It must run again, but is not suspected. */
export type Outcome = "passed" | "failed" | "interrupted" | "inconclusive";

interface Attempt {
  readonly file: string;
  /** A result counts only under the conditions that produced it. */
  readonly conditions: string;
  readonly outcome: Outcome;
  /** The duration of an attempt that ended. */
  readonly ms?: number;
}

/** A later line with the same ID replaces an earlier one. */
type Line = Attempt & { readonly id: string };

export class ResultLog implements Disposable {
  readonly #workingTree: WorkingTree;
  readonly #tree: string;
  readonly #path: string;
  readonly #conditions = currentConditions();
  /** A run attempts each file once, so the run and the file identify an attempt. */
  readonly #run = crypto.randomUUID();

  constructor(root: string) {
    this.#workingTree = new WorkingTree(root);
    this.#tree = this.#workingTree.hash();
    this.#path = path.join(root, "test-output", "results", `${this.#tree}.jsonl`);
    mkdirSync(path.dirname(this.#path), { recursive: true });
    appendFileSync(this.#path, "");
  }

  /** Whether the working tree differs from the one whose results this log holds. */
  hasTreeChanged(): boolean {
    return this.#workingTree.hash() !== this.#tree;
  }

  /** Records that a file has started. The attempt counts as interrupted until `end` is called. */
  start(file: string): void {
    this.#append({ file, outcome: "interrupted" });
  }

  end(file: string, { outcome, ms }: { readonly outcome: Outcome; readonly ms: number }): void {
    this.#append({ file, outcome, ms: Math.round(ms) });
  }

  /** The files whose last attempt under the current conditions passed, with their durations in milliseconds. */
  passed(): Map<string, number> {
    const last = this.#histories().flatMap((attempts) => attempts.slice(-1));
    const passes = last.filter(({ conditions, outcome }) => conditions === this.#conditions && outcome === "passed");
    return new Map(passes.map(({ file, ms = 0 }) => [file, ms]));
  }

  /** Prints every file that has ever failed or been interrupted, under any conditions. */
  printUnsuccessful(): void {
    const unsuccessful = this.#histories().filter((attempts) =>
      attempts.some(({ outcome }) => outcome === "failed" || outcome === "interrupted"),
    );
    const groups = Map.groupBy(unsuccessful, (attempts) =>
      attempts.at(-1)?.outcome === "passed"
        ? "These files needed another try, and may be flaky:"
        : "These files have not passed. `.ci/run all --resume` repeats them:",
    );
    for (const [heading, histories] of groups) console.log([heading, ...histories.map(describe)].join("\n"));
  }

  [Symbol.dispose](): void {
    this.#workingTree[Symbol.dispose]();
  }

  #append(attempt: Omit<Attempt, "conditions">): void {
    const line: Line = { id: `${this.#run} ${attempt.file}`, conditions: this.#conditions, ...attempt };
    appendFileSync(this.#path, `${JSON.stringify(line)}\n`);
  }

  /** The attempts of each file under each set of conditions, oldest first. */
  #histories(): Attempt[][] {
    const texts = readFileSync(this.#path, "utf8").match(/.+/g) ?? [];
    const lines = texts.map((text): Line => JSON.parse(text));
    const attempts = new Map(lines.map((line) => [line.id, line])).values();
    return [...Map.groupBy(attempts, ({ file, conditions }) => `${file} ${conditions}`).values()];
  }
}

/** The runtime, and the variables that change what the tests do, such as KEELSON_SEED. */
function currentConditions(): string {
  const names = Object.keys(process.env).filter((name) => name.startsWith("KEELSON_"));
  const variables = names.sort().map((name) => `${name}=${process.env[name]}`);
  return [`Node ${process.versions.node} on ${process.platform}`, ...variables].join(", ");
}

function describe(attempts: readonly Attempt[]): string {
  const outcomes = attempts.map(({ outcome }) => outcome).join(", then ");
  return `  ${attempts[0]?.file} (${attempts[0]?.conditions}): ${outcomes}`;
}
