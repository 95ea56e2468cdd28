// One member of a cluster as a process: etcd, or Keelson with the same flags.
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { messageOf } from "../../../src/base/index.ts";
import { eventually } from "../eventually.ts";
import { ROOT } from "../repository.ts";
import { inheritedEnvironment, killOnExit } from "../run-program.ts";
import { certificatesFor } from "../wire/certificates.ts";

export type Product = "etcd" | "keelson";

export const PRODUCTS: readonly Product[] = ["etcd", "keelson"];

export interface MemberOptions {
  readonly product: Product;
  readonly name: string;
  readonly clientUrl: string;
  readonly flags: readonly string[];
  /** A command prefix, to run the member on another machine or under a limit. */
  readonly prefix?: readonly string[];
  /** Receives everything that the process prints. */
  readonly logFile: string;
}

/** A fixed polling interval, because the startup time benchmark depends on it. */
const READY_INTERVAL_MS = 30;
const LOG_TAIL_CHARS = 4000;

/** A member that can be started, killed and restarted. It keeps its data directory and its log. */
export class MemberProcess {
  readonly name: string;
  readonly clientUrl: string;
  readonly logFile: string;

  // A change of these five takes effect at the next start.
  product: Product;
  flags: readonly string[];
  prefix: readonly string[];
  /** The checkout of a release to run, or undefined to run this repository. */
  checkout: string | undefined;
  /** The directory of the etcd to run, or undefined to run the first on the PATH. */
  etcdDirectory: string | undefined;
  /** Whether to print the end of the log if the member exits unexpectedly. */
  reportsExit = true;

  #child: ChildProcess | undefined;
  #ended: Promise<number | null> = Promise.resolve(0);

  constructor({ product, name, clientUrl, flags, prefix = [], logFile }: MemberOptions) {
    this.name = name;
    this.clientUrl = clientUrl;
    this.logFile = logFile;
    this.product = product;
    this.flags = flags;
    this.prefix = prefix;
  }

  /** A later flag overrides an earlier one, in both products. */
  addFlags(...flags: readonly string[]): void {
    this.flags = [...this.flags, ...flags];
  }

  /** The value of the last `--name value` or `--name=value`. */
  flag(name: string): string {
    const words = this.flags.flatMap((word) => (word.startsWith("--") ? word.split(/=(.*)/s, 2) : word));
    const at = words.lastIndexOf(`--${name}`);
    if (at < 0) throw new Error(`${this.name} has no flag --${name}`);
    return words[at + 1] ?? "";
  }

  get dataDir(): string {
    return this.flag("data-dir");
  }

  /** The URL that it advertises to its peers. */
  get peerUrl(): string {
    return this.flag("initial-advertise-peer-urls");
  }

  /** Everything that it has printed, in all its runs. */
  get log(): string {
    return readFileSync(this.logFile, "utf8");
  }

  /** The process ID, or undefined if the member is not running. */
  get pid(): number | undefined {
    return this.isRunning ? this.#child?.pid : undefined;
  }

  get isRunning(): boolean {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Starts the process, and doesn't wait until it serves. */
  start(): void {
    if (this.isRunning) throw new Error(`${this.name} is already running`);
    const command =
      this.product === "etcd"
        ? [path.join(this.etcdDirectory ?? "", "etcd")]
        : [path.join(this.checkout ?? ROOT, "bin/keelson"), "serve"];
    const [program = "", ...words] = [...this.prefix, ...command, ...this.flags];
    const child = spawn(program, words, { stdio: ["ignore", "pipe", "pipe"], env: inheritedEnvironment() });
    killOnExit(child);
    const log = openSync(this.logFile, "a");
    let tail = "";
    const record = (chunk: Buffer): void => {
      writeSync(log, chunk);
      tail = (tail + chunk.toString()).slice(-LOG_TAIL_CHARS);
    };
    child.stdout.on("data", record);
    child.stderr.on("data", record);
    child.on("error", ({ message }) => record(Buffer.from(`${message}\n`)));
    this.#child = child;
    this.#ended = new Promise((resolve) => {
      child.once("close", (status, signal) => {
        closeSync(log);
        // The log file is removed with the cluster, so the reason goes to the test's output.
        if (!child.killed && this.reportsExit)
          process.stderr.write(`${this.name} exited (${signal ?? `status ${status}`}):\n${tail}\n`);
        resolve(status);
      });
    });
  }

  /** Waits until the member serves linearizable reads. Rejects if it exits. */
  ready(): Promise<void> {
    return this.#until("ready", () => isHealthy(this.clientUrl), { intervalMs: READY_INTERVAL_MS });
  }

  /** Waits until its client port responds to /livez, which needs no leader. Rejects if it exits. */
  alive(): Promise<void> {
    return this.#until("alive", async () => (await fetch(`${this.clientUrl}/livez`)).ok);
  }

  /** Waits until its log contains or matches `text`. */
  async logs(text: string | RegExp): Promise<void> {
    await eventually(`${this.name} logs ${text}`, () =>
      typeof text === "string" ? this.log.includes(text) : text.test(this.log),
    );
  }

  /** Does nothing if the process has exited. */
  signal(name: NodeJS.Signals): void {
    if (this.isRunning) this.#child?.kill(name);
  }

  /** Resolves with the exit status (null after a signal) when the process has exited and its log is complete. */
  ended(): Promise<number | null> {
    return this.#ended;
  }

  /** Shuts it down gracefully, and resolves with its exit status. */
  stop(): Promise<number | null> {
    this.signal("SIGTERM");
    return this.#ended;
  }

  /** Kills the process, whatever state it is in. */
  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.#ended;
  }

  async #until(state: string, isReached: () => Promise<boolean>, wait = {}): Promise<void> {
    try {
      await eventually(`${this.name} is ${state}`, () => !this.isRunning || isReached(), wait);
    } catch (cause) {
      // The log file is removed with the cluster.
      throw new Error(`${messageOf(cause)}. Its log ends:\n${this.log.slice(-LOG_TAIL_CHARS)}`, { cause });
    }
    if (!this.isRunning) throw new Error(`${this.name} exited before it was ${state}; see ${this.logFile}`);
  }
}

/** Whether the member at this address reports that it is healthy: it has a leader and serves a linearizable read. */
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
