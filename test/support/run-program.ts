// Child processes whose output is collected in memory. None outlives this process.
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { eventually } from "./eventually.ts";
import { KEELSON } from "./repository.ts";

/** A program that should exit by itself counts as hung after this time. */
const RUN_TIMEOUT_MS = 120_000;

export interface Outcome {
  /** Null if a signal killed the program. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions {
  /** All of standard input. Without it, standard input stays open for `write`. */
  readonly input?: string | Buffer;
  readonly cwd?: string;
  /** Variables in addition to the inherited ones. */
  readonly env?: NodeJS.ProcessEnv;
  /** Default: true. */
  readonly inheritsEnv?: boolean;
  /** Default: the user of this process. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  /** Receives standard error as it is printed. */
  readonly onStderr?: (text: string) => void;
}

export interface RunOptions extends ProgramOptions {
  /** The program is killed after this time. */
  readonly timeoutMs?: number;
}

/** Runs a program until it exits. */
export async function runProgram(
  program: string,
  words: readonly string[],
  { timeoutMs = RUN_TIMEOUT_MS, ...options }: RunOptions = {},
): Promise<Outcome> {
  const running = new RunningProgram(program, words, options);
  const timer = setTimeout(() => running.kill(), timeoutMs);
  const status = await running.ended().finally(() => clearTimeout(timer));
  return { status, stdout: running.stdout, stderr: running.stderr };
}

/** Runs this repository's `keelson` until it exits, by default with empty input. */
export function runKeelson(words: readonly string[], options: RunOptions = {}): Promise<Outcome> {
  return runProgram(KEELSON, words, { input: "", ...options });
}

/** A program that runs alongside the test. Disposing of it kills it. */
export class RunningProgram implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #commandLine: string;
  readonly #ended: Promise<number | null>;
  readonly #printed = { stdout: "", stderr: "", output: "" };
  #hasEnded = false;

  constructor(program: string, words: readonly string[], options: ProgramOptions = {}) {
    const { input, env, inheritsEnv = true, user } = options;
    const cwd = options.cwd ?? (user && "/"); // another user may have no access to the clone
    const child = spawn(program, words, { env: { ...(inheritsEnv && inheritedEnvironment()), ...env }, cwd, ...user });
    killOnExit(child);
    for (const stream of ["stdout", "stderr"] as const)
      child[stream].setEncoding("utf8").on("data", (text: string) => {
        this.#printed[stream] += text;
        this.#printed.output += text;
        if (stream === "stderr") options.onStderr?.(text);
      });
    child.stdin.on("error", () => {}); // it may exit without reading
    if (input !== undefined) child.stdin.end(input);
    this.#child = child;
    this.#commandLine = [program, ...words].join(" ");
    this.#ended = once(child, "close")
      .then(() => child.exitCode)
      .finally(() => {
        this.#hasEnded = true;
      });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** True when it has exited and all its output has been read. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get stdout(): string {
    return this.#printed.stdout;
  }

  get stderr(): string {
    return this.#printed.stderr;
  }

  /** Both streams, in the order in which they were read. */
  get output(): string {
    return this.#printed.output;
  }

  /**
   * Waits until a stream, by default stdout, contains or matches `text`. Rejects if the program exits without printing
   * it.
   */
  async prints(
    text: string | RegExp,
    { on = "stdout", ...wait }: { readonly on?: "stdout" | "stderr" | "output"; readonly timeoutMs?: number } = {},
  ): Promise<void> {
    const isPrinted = (): boolean =>
      typeof text === "string" ? this.#printed[on].includes(text) : text.test(this.#printed[on]);
    const failure = (): Error => new Error(`${this.#commandLine} has not printed ${text}, only:\n${this.output}`);
    await eventually(
      "the program prints the text",
      () => {
        if (!isPrinted() && !this.#hasEnded) throw failure();
      },
      wait,
    );
    if (!isPrinted()) throw failure();
  }

  write(text: string): void {
    this.#child.stdin.write(text);
  }

  /** Closes the reading end of an output pipe, as `head` does when it has read enough. */
  closePipe(stream: "stdout" | "stderr" = "stdout"): void {
    this.#child[stream].destroy();
  }

  kill(signal: NodeJS.Signals = "SIGKILL"): void {
    this.#child.kill(signal);
  }

  /** Resolves with the exit status, which is null after a signal. Rejects if the program could not be started. */
  ended(): Promise<number | null> {
    return this.#ended;
  }

  /** Sends a signal and waits for the exit status. */
  stop(signal: NodeJS.Signals): Promise<number | null> {
    this.kill(signal);
    return this.#ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
  }
}

/** This process's environment, without the variables that would configure a member. */
export function inheritedEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_")));
}

const children = new Set<ChildProcess>();

process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

/** Kills `child` when this process exits, so that a test that crashes leaves no server behind. */
export function killOnExit(child: ChildProcess): void {
  children.add(child);
  child.once("close", () => children.delete(child));
}
