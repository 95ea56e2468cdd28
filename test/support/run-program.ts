// Runs other people's programs and waits for what they print.
import { type ChildProcess, spawn } from "node:child_process";

export interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions {
  readonly input?: string | Buffer;
  readonly env?: Readonly<Record<string, string>>;
  /** Whom it runs as; us unless given. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  readonly timeoutMs?: number;
}

/** Runs a program to its end. */
export async function runProgram(
  program: string,
  words: readonly string[],
  { timeoutMs = 120_000, ...options }: ProgramOptions = {},
): Promise<Outcome> {
  const running = new RunningProgram(program, words, options);
  const timer = setTimeout(() => running.kill(), timeoutMs);
  const status = await running.ended();
  clearTimeout(timer);
  return { status, stdout: running.stdout, stderr: running.stderr };
}

/** A program that runs beside the test. */
export class RunningProgram {
  readonly #child: ChildProcess;
  readonly #name: string;
  readonly #ended: Promise<number | null>;
  readonly #wakeUps = new Set<() => void>();
  #stdout = "";
  #stderr = "";
  #hasEnded = false;

  constructor(
    program: string,
    words: readonly string[],
    { input, env = {}, user }: Omit<ProgramOptions, "timeoutMs"> = {},
  ) {
    this.#name = [program, ...words].join(" ");
    // Another user may have no access to the clone.
    const child = spawn(program, words, { env: { ...process.env, ...env }, ...(user && { ...user, cwd: "/" }) });
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.#stdout += text;
      this.#wake();
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr += text;
      this.#wake();
    });
    child.stdin.on("error", () => {}); // it may end without reading
    if (input !== undefined) child.stdin.end(input);
    const killIt = (): void => void child.kill("SIGKILL");
    process.once("exit", killIt);
    this.#ended = new Promise((resolve, reject) => {
      child.on("error", reject);
      child.on("close", (status) => {
        process.off("exit", killIt);
        this.#hasEnded = true;
        this.#wake();
        resolve(status);
      });
    });
    this.#child = child;
  }

  get stdout(): string {
    return this.#stdout;
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Resolves when stdout holds `text` or matches it; rejects after a while, and when the program ends without. */
  async prints(text: string | RegExp, { timeoutMs = 60_000 } = {}): Promise<void> {
    const isThere = (): boolean => (typeof text === "string" ? this.#stdout.includes(text) : text.test(this.#stdout));
    const deadline = performance.now() + timeoutMs;
    while (!isThere()) {
      const left = deadline - performance.now();
      if (left <= 0 || this.#hasEnded) {
        const why = this.#hasEnded ? "ended without printing" : `did not print in ${timeoutMs} ms`;
        throw new Error(`${this.#name} ${why} ${text}; stdout: ${this.#stdout}; stderr: ${this.#stderr}`);
      }
      await this.#change(left);
    }
  }

  writes(text: string): void {
    this.#child.stdin?.write(text);
  }

  kill(signal: NodeJS.Signals = "SIGKILL"): void {
    this.#child.kill(signal);
  }

  ended(): Promise<number | null> {
    return this.#ended;
  }

  #change(milliseconds: number): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        this.#wakeUps.delete(done);
        resolve();
      };
      const timer = setTimeout(done, milliseconds);
      this.#wakeUps.add(done);
    });
  }

  #wake(): void {
    for (const wakeUp of [...this.#wakeUps]) wakeUp();
  }
}
