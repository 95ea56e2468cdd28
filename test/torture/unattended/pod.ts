// Simulates a Kubernetes pod: a member with the Helm chart's flags, its own volume, and automatic restarts.
import { cpSync, existsSync, globSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type DataLayout, dataLayout } from "../../../src/server/identity/index.ts";
import { MemberProcess } from "../../support/cluster/member-process.ts";
import { Volume } from "./volume.ts";

const RESTART_MS = 1000;
/**
 * Makes the member behave as in a 256 MiB container. This scales its memory and its log down to suit the small quota.
 */
const MEMORY_LIMIT = ["prlimit", `--data=${1088 * 1024 * 1024}`];
const FIRST_PORT = 20_000;
const REQUEST_MS = 10_000;

/** The flags that deploy/chart gives every member. */
export const CHART_FLAGS = [
  "--initial-cluster-state=auto",
  "--peer-auto-tls",
  "--auto-compaction-under-pressure=if-new",
];

export interface MachineOptions {
  readonly volumeBytes?: number;
  /** Default: true. */
  readonly hasMemoryLimit?: boolean;
  /** The built checkout of a release to run. Default: this repository. */
  readonly checkout?: string | undefined;
}

export interface PodOptions extends MachineOptions {
  readonly name: string;
  /** Simulates a machine's address by selecting the pod's ports. */
  readonly slot: number;
  /** The mount point of the pod's volume. */
  readonly dataDir: string;
  readonly logFile: string;
  readonly flags: readonly string[];
  /** Returns the members for --initial-cluster at each start. Defaults to this pod alone. */
  readonly seeds?: () => readonly Pod[];
}

/** The fields of JSON gateway responses that this test reads. 64-bit numbers and bytes are encoded as strings. */
export interface GatewayResponse {
  readonly header: Readonly<Record<"cluster_id" | "member_id" | "raft_term" | "revision", string>>;
  readonly hash?: number;
  readonly compact_revision?: string;
  readonly leader?: string;
  readonly count?: string;
  readonly kvs?: readonly { readonly value: string }[];
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: GatewayResponse }[];
  readonly members?: readonly { readonly ID: string; readonly name?: string; readonly isLearner?: boolean }[];
  readonly alarms?: readonly unknown[];
}

export class Pod implements AsyncDisposable {
  readonly name: string;
  readonly dataDir: string;
  readonly volume: Volume;
  /** The file layout when --wal-dir is not set. */
  readonly layout: DataLayout;
  /** The status of each exit that the test did not request. Null means that a signal killed the process. */
  readonly exits: (number | null)[] = [];
  // Changes to `slot` and `extraFlags` take effect at the next start.
  slot: number;
  extraFlags: readonly string[] = [];
  readonly #options: PodOptions;
  #process: MemberProcess;
  #isWanted = false;

  constructor(options: PodOptions) {
    this.name = options.name;
    this.slot = options.slot;
    this.dataDir = options.dataDir;
    this.#options = options;
    this.#process = this.#define([]);
    this.volume = new Volume(this.dataDir, options.volumeBytes);
    this.layout = dataLayout({ dataDir: this.dataDir, walDir: undefined });
  }

  get clientUrl(): string {
    return `http://127.0.0.1:${FIRST_PORT + 2 * this.slot}`;
  }

  get peerUrl(): string {
    return `https://127.0.0.1:${FIRST_PORT + 2 * this.slot + 1}`;
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** The member's log output across all restarts. */
  get log(): string {
    return this.#process.log;
  }

  /** Starts the member, and restarts it after each exit until `stop` is called. */
  start(): void {
    const seeds = this.#options.seeds?.() ?? [this];
    const started = this.#define(seeds);
    this.#process = started;
    this.#isWanted = true;
    started.start();
    const isCurrent = (): boolean => this.#isWanted && this.#process === started;
    void started.ended().then(async (status) => {
      if (isCurrent()) this.exits.push(status);
      await delay(RESTART_MS);
      if (isCurrent()) this.start();
    });
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    this.#isWanted = false;
    this.#process.signal(signal);
    await this.#process.ended();
  }

  wipe(): void {
    for (const name of readdirSync(this.dataDir)) rmSync(path.join(this.dataDir, name), { recursive: true });
  }

  /** Copies the member's files as of one instant, like a snapshot of its volume. */
  async copyTo(directory: string): Promise<void> {
    this.#process.signal("SIGSTOP");
    await delay(100); // wait until all threads have stopped
    cpSync(this.dataDir, directory, { recursive: true, filter: (file) => !/\/member\.[^/]*$/.test(file) });
    this.#process.signal("SIGCONT");
  }

  /** Takes a snapshot of the volume, replacing any previous snapshot. */
  async takeSnapshot(): Promise<void> {
    rmSync(this.#snapshot, { recursive: true, force: true });
    await this.copyTo(this.#snapshot);
  }

  /** Restores the volume from the snapshot, and deletes the snapshot. The pod must be stopped. */
  restoreSnapshot(): void {
    this.wipe();
    cpSync(this.#snapshot, this.dataDir, { recursive: true });
    rmSync(this.#snapshot, { recursive: true });
  }

  /** Backdates the member's recorded repairs by `ms`, to simulate the passage of time without changing its clock. */
  ageRepairs(ms: number): void {
    const { repairs } = this.layout;
    if (!existsSync(repairs)) return;
    const earlier = (time: string): string => new Date(Date.parse(time) - ms).toISOString();
    writeFileSync(`${repairs}.aged`, readFileSync(repairs, "utf8").replaceAll(/^\S+/gm, earlier));
    renameSync(`${repairs}.aged`, repairs);
  }

  /** The chart's readiness probe. */
  isReady(): Promise<boolean> {
    return fetch(`${this.clientUrl}/readyz`, { signal: AbortSignal.timeout(REQUEST_MS) }).then(
      async (response) => (await response.text()) !== "" && response.ok,
      () => false,
    );
  }

  /** Posts to a route of the gateway, such as "kv/put". Rejects with the member's error. */
  async call(route: string, request: object = {}): Promise<GatewayResponse> {
    const post = { method: "POST", body: JSON.stringify(request), signal: AbortSignal.timeout(REQUEST_MS) };
    const response = await fetch(`${this.clientUrl}/v3/${route}`, post);
    const text = await response.text();
    if (!response.ok) throw new Error(`${this.name}: ${text.trim()}`);
    return JSON.parse(text);
  }

  async memberId(): Promise<string> {
    return (await this.call("maintenance/status")).header.member_id;
  }

  async term(): Promise<string> {
    return (await this.call("maintenance/status")).header.raft_term;
  }

  /** Counts the keys that start with `prefix`, with a linearizable read. */
  async count(prefix: string): Promise<number> {
    return Number((await this.call("kv/range", { ...rangeOf(prefix), count_only: true })).count ?? 0);
  }

  /** Deletes the pod and its volume. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
    this.volume[Symbol.dispose]();
  }

  get #snapshot(): string {
    return `${this.dataDir}.snapshot`;
  }

  #define(seeds: readonly Pod[]): MemberProcess {
    const { name, clientUrl, peerUrl, dataDir } = this;
    const flags = [
      ...[`--name=${name}`, `--data-dir=${dataDir}`, `--listen-client-urls=${clientUrl}`],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      `--initial-cluster=${seeds.map((seed) => `${seed.name}=${seed.peerUrl}`)}`,
      ...this.#options.flags,
      ...this.extraFlags,
    ];
    const { logFile, checkout, hasMemoryLimit = true } = this.#options;
    const prefix = hasMemoryLimit ? MEMORY_LIMIT : [];
    const defined = new MemberProcess({ product: "keelson", name, clientUrl, flags, logFile, prefix });
    defined.checkout = checkout;
    defined.reportsExit = false;
    return defined;
  }
}

/** The newest segment of the log in `directory` that contains `text`. */
export function segmentWith(directory: string, text: string): string | undefined {
  const segments = globSync(path.join(directory, "*.wal")).sort();
  return segments.findLast((file) => readFileSync(file).includes(text));
}

export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/** Returns the JSON gateway fields that select the keys under `prefix`. */
export function rangeOf(prefix: string): object {
  return { key: base64(prefix), range_end: base64(`${prefix}~`) };
}
