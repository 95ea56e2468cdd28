// One member of a cluster as a process: etcd from Debian, or ours with the same flags.
import { type ChildProcess, spawn } from "node:child_process";
import { createWriteStream, type WriteStream } from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { certificatesFor } from "../wire/certificates.ts";

/** Whose server is started. */
export type Product = "etcd" | "keelson";

export const PRODUCTS: readonly Product[] = ["etcd", "keelson"];

export interface MemberOptions {
  readonly product: Product;
  readonly name: string;
  readonly clientUrl: string;
  readonly flags: readonly string[];
  /** Where our program is, if not here. */
  readonly checkout?: string;
  /** The words before the command that run it on another machine. */
  readonly prefix?: readonly string[];
  /** Everything that the process prints goes to this file. */
  readonly logFile: string;
}

const root = path.resolve(import.meta.dirname, "../../..");
/** Starting takes a second on an idle machine, and much longer on a busy one. */
const READY_TIMEOUT_MS = 120_000;
const SAID_CHARS_MAX = 4000;

/** A member that can be started, killed and started again; it keeps its data directory. */
export class MemberProcess {
  readonly name: string;
  readonly clientUrl: string;
  readonly logFile: string;
  #options: MemberOptions;
  #log: WriteStream | undefined;
  #child: ChildProcess | undefined;

  constructor(options: MemberOptions) {
    this.#options = options;
    this.name = options.name;
    this.clientUrl = options.clientUrl;
    this.logFile = options.logFile;
  }

  get flags(): readonly string[] {
    return this.#options.flags;
  }

  /** The flags that it is started with from now on. */
  set flags(flags: readonly string[]) {
    this.#options = { ...this.#options, flags };
  }

  /** Whose program it is started with from now on; undefined: this one. */
  set checkout(checkout: string | undefined) {
    const { checkout: _, ...options } = this.#options;
    this.#options = checkout === undefined ? options : { ...options, checkout };
  }

  /** Undefined while it does not run. */
  get pid(): number | undefined {
    return this.isRunning ? this.#child?.pid : undefined;
  }

  get isRunning(): boolean {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Starts the process; it may not serve yet. */
  start(): void {
    if (this.isRunning) throw new Error(`${this.name} runs already`);
    const [program = "", ...words] = [...(this.#options.prefix ?? []), ...commandOf(this.#options)];
    this.#log ??= createWriteStream(this.logFile, { flags: "a" });
    const child = spawn(program, words, { stdio: ["ignore", "pipe", "pipe"], env: environment() });
    child.stdout.pipe(this.#log, { end: false });
    child.stderr.pipe(this.#log, { end: false });
    child.on("error", (error) => this.#log?.write(`${error.message}\n`));
    const killIt = (): void => void child.kill("SIGKILL");
    process.once("exit", killIt); // a test that dies leaves no servers behind
    child.once("exit", () => process.off("exit", killIt));
    this.#tellWhatItSaid(child);
    this.#child = child;
  }

  /** A member that ends by itself takes its reason along when the test's directory is removed. */
  #tellWhatItSaid(child: ChildProcess): void {
    let said = "";
    for (const stream of [child.stdout, child.stderr])
      stream?.on("data", (piece: Buffer) => {
        said = (said + piece.toString()).slice(-SAID_CHARS_MAX);
      });
    child.once("close", (status, signal) => {
      if (!child.killed)
        process.stderr.write(`${this.name} ended by itself (${signal ?? `status ${status}`}); it said:\n${said}\n`);
    });
  }

  /** Resolves when it answers linearizable reads; rejects when the process ends, or takes too long. */
  async ready(): Promise<void> {
    const deadline = performance.now() + READY_TIMEOUT_MS;
    while (!(await isHealthy(this.clientUrl))) {
      if (!this.isRunning) throw new Error(`${this.name} ended before it was ready; see ${this.logFile}`);
      if (performance.now() > deadline)
        throw new Error(`${this.name} is not ready in ${READY_TIMEOUT_MS} ms; see ${this.logFile}`);
      await delay(30);
    }
  }

  /** Sends a signal, by default the one that cannot be caught. Does nothing when the process has ended. */
  signal(name: NodeJS.Signals = "SIGKILL"): void {
    if (this.isRunning) this.#child?.kill(name);
  }

  /** Resolves when the process has ended, with its exit status (null after a signal). */
  async ended(): Promise<number | null> {
    const child = this.#child;
    if (child === undefined) return 0;
    if (this.isRunning) await new Promise((resolve) => child.once("exit", resolve));
    return child.exitCode;
  }

  /** Kills the process, whatever state it is in. */
  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.ended();
  }

  closeLog(): void {
    this.#log?.end();
    this.#log = undefined;
  }
}

function commandOf({ product, flags, checkout = root }: MemberOptions): readonly string[] {
  if (product === "etcd") return ["etcd", ...flags];
  return [path.join(checkout, "bin/keelson"), "serve", ...flags];
}

/** Our environment without what would configure a member. */
function environment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_")));
}

/** Whether the member at this address says that it is healthy: it has a leader and answers a linearizable read. */
function isHealthy(clientUrl: string): Promise<boolean> {
  return new Promise((resolve) => {
    const { get } = clientUrl.startsWith("https:") ? https : http;
    const options = { timeout: 5000, agent: false, ...certificatesFor(clientUrl) } as const;
    const request = get(`${clientUrl}/health`, options, (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (chunk: string) => {
        text += chunk;
      });
      response.on("error", () => resolve(false));
      response.on("end", () => resolve(response.statusCode === 200 && text.includes('"true"')));
    });
    request.on("timeout", () => request.destroy());
    request.on("error", () => resolve(false));
  });
}
