// The clients that run throughout an availability case. All of them know every endpoint.
//
// For each member there is a Keelson client that connects to that member first, an `etcdctl watch` and an `etcdctl
// lease keep-alive`. All watches follow one key, whose version grows by one with each put, so a gap shows a missed
// event.
import { randomInt, randomUUID } from "node:crypto";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../src/base/index.ts";
import { Client, type Credentials } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram, runProgram } from "../../support/run-program.ts";
import { ETCD_35, etcdVersion } from "../../support/system-programs.ts";
import { type Failure, MISSED_EVENT } from "./verdict.ts";

export interface LoadOptions {
  /** The number of keys in the store, which the writers overwrite at random. */
  readonly keys: number;
  /** The target rate. A writer waits for its response, so a slow cluster receives fewer writes. */
  readonly writesPerSecond: number;
  /** etcdctl's --dial-timeout and --command-timeout. */
  readonly timeoutSeconds: number;
}

export const KEY_PREFIX = "data/";
export const VALUE = Buffer.alloc(1000, "v");

const WRITERS_PER_CLIENT = 6;
const CALL_INTERVAL_MS = 250;
const LEASE_SECONDS = 10;
/** Longer than etcdctl needs to notice a dead connection, which is 16 s. */
const SILENCE_MS_MAX = 20_000;
/** etcdctl chooses its member at random, so it needs several calls to reach a particular one. */
const CALLS_PER_CHECK = 8;

type Source = Pick<Failure, "client" | "activity">;

/** A watch or a lease keep-alive. */
interface Stream extends Source {
  /** The last version that the watch has received, or the number of renewals. */
  position(): number;
}

export class Load implements AsyncDisposable {
  readonly failures: Failure[] = [];
  /** The number of completed calls, successful or not. */
  readonly calls = { etcdctl: 0, keelson: 0 };
  /** Defined if the cluster requires a password. */
  readonly credentials: Credentials | undefined;
  readonly #options: LoadOptions;
  readonly #etcdctlProgram: string;
  readonly #watchedKey = `watched/${randomUUID()}`;
  readonly #resources = new AsyncDisposableStack();
  readonly #loops: { calls: number; done?: Promise<void> }[] = [];
  /** A stream is removed when it breaks, so that it is reported once. */
  readonly #streams = new Set<Stream>();
  #acknowledgedVersion = 0;
  #isStopping = false;

  constructor(options: LoadOptions, credentials: Credentials | undefined) {
    this.#options = options;
    this.credentials = credentials;
    // etcdctl 3.4.23 can't log in while its first endpoint is down.
    const isTooOld = credentials !== undefined && etcdVersion().startsWith("3.4.");
    this.#etcdctlProgram = isTooOld ? path.join(ETCD_35, "etcdctl") : "etcdctl";
  }

  /** Resolves when every client is connected and working. */
  async start(urls: readonly string[]): Promise<void> {
    const orders = urls.map((_, first) => [...urls.slice(first), ...urls.slice(0, first)]);
    const clients = orders.map((endpoints) => ({
      endpoints,
      client: this.#resources.use(new Client({ endpoints, credentials: this.credentials })),
    }));
    for (const { endpoints, client } of clients) {
      const { header } = await client.get(this.#watchedKey);
      await this.#startKeelsonStreams(client);
      const { id } = await client.grantLease(LEASE_SECONDS);
      this.#startEtcdctlStreams(endpoints, { revision: header.revision, lease: id });
    }
    for (const { client } of clients) this.#startKeelsonCalls(client, { clients: clients.length });
    const anyOrder = () => orders[randomInt(orders.length)] ?? urls;
    this.#repeat({ client: "etcdctl", activity: "put" }, () => this.#etcdctl(anyOrder(), "put", this.#watchedKey, "v"));
    this.#repeat({ client: "etcdctl", activity: "get" }, () => this.#etcdctl(anyOrder(), "get", this.#watchedKey));
    await eventually("all streams have started", () => [...this.#streams].every((stream) => stream.position() > 0));
  }

  /** Waits until every caller has completed several more calls. */
  async awaitCalls(): Promise<void> {
    const goals = this.#loops.map((loop) => ({ loop, calls: loop.calls + CALLS_PER_CHECK }));
    await eventually("all callers continue", () => goals.every(({ loop, calls }) => loop.calls >= calls));
  }

  /** Waits until every watch has received a new write and every lease was renewed. Records those that stay silent. */
  async awaitStreams(): Promise<void> {
    const waits = [...this.#streams].map(async (stream) => {
      const before = stream.activity === "watch" ? this.#acknowledgedVersion : stream.position();
      const continues = () => !this.#streams.has(stream) || stream.position() > before;
      await eventually("the stream continues", continues, { timeoutMs: SILENCE_MS_MAX }).catch(() =>
        this.#broke(stream, `silent for ${SILENCE_MS_MAX / 1000} s`),
      );
    });
    await Promise.all(waits);
  }

  /** Waits for the calls in flight, so that their failures are recorded too. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops.map(({ done }) => done));
    await this.#resources.disposeAsync();
  }

  #startKeelsonCalls(client: Client, { clients }: { readonly clients: number }): void {
    const { keys, writesPerSecond } = this.#options;
    const put = { client: "keelson", activity: "put" } as const;
    const intervalMs = (1000 * clients * WRITERS_PER_CLIENT) / writesPerSecond;
    for (let writer = 0; writer < WRITERS_PER_CLIENT; writer++)
      this.#repeat(put, () => client.put(KEY_PREFIX + randomInt(keys), VALUE), intervalMs);
    this.#repeat(put, () => client.put(this.#watchedKey, "v"));
    this.#repeat({ client: "keelson", activity: "get" }, async () => {
      const entry = await client.getKey(this.#watchedKey);
      this.#acknowledgedVersion = Math.max(this.#acknowledgedVersion, entry?.version ?? 0);
    });
  }

  async #startKeelsonStreams(client: Client): Promise<void> {
    const lease = await client.lease(LEASE_SECONDS);
    lease.lost.addEventListener("abort", () => {
      if (!this.#isStopping) this.failures.push({ client: "keelson", activity: "lease", message: "expired" });
    });
    const watcher = client.watch(this.#watchedKey);
    await watcher.ready();
    const versions: number[] = [];
    const stream = this.#addWatch("keelson", () => versions);
    const follow = async (): Promise<void> => {
      for await (const { events } of watcher) versions.push(...events.map(({ kv }) => kv.version));
    };
    follow().catch((error) => this.#broke(stream, messageOf(error)));
  }

  #startEtcdctlStreams(endpoints: readonly string[], { revision, lease }: { revision: number; lease: bigint }): void {
    const start = (...words: string[]) =>
      this.#resources.use(new RunningProgram(this.#etcdctlProgram, [...this.#etcdctlFlags(endpoints), ...words]));
    const watcher = start("watch", this.#watchedKey, `--rev=${revision}`, "--write-out=json");
    const watch = this.#addWatch("etcdctl", () =>
      Array.from(watcher.stdout.matchAll(/"version":(\d+),/g), ([, version]) => Number(version)),
    );
    void watcher.ended().then(() => this.#broke(watch, lastLine(watcher.stderr)));

    const keeper = start("lease", "keep-alive", lease.toString(16));
    const renewals = (): number => keeper.stdout.split("keepalived").length - 1;
    const keepAlive: Stream = { client: "etcdctl", activity: "lease", position: renewals };
    this.#streams.add(keepAlive);
    void keeper.ended().then(() => this.#broke(keepAlive, lastLine(keeper.output).replace(/^lease \w+ /, "")));
  }

  #addWatch(client: Source["client"], receivedVersions: () => readonly number[]): Stream {
    const position = (): number => {
      const versions = receivedVersions();
      if (versions.some((version, index) => version !== index + 1)) this.#broke(stream, MISSED_EVENT);
      return versions.length;
    };
    const stream: Stream = { client, activity: "watch", position };
    this.#streams.add(stream);
    return stream;
  }

  #broke(stream: Stream, message: string): void {
    if (this.#isStopping || !this.#streams.delete(stream)) return;
    this.failures.push({ client: stream.client, activity: stream.activity, message });
  }

  #repeat(source: Source, call: () => Promise<unknown>, intervalMs = CALL_INTERVAL_MS): void {
    const loop: { calls: number; done?: Promise<void> } = { calls: 0 };
    const run = async (): Promise<void> => {
      while (!this.#isStopping) {
        const fromMs = performance.now();
        const interval = delay(intervalMs);
        try {
          await call();
        } catch (error) {
          this.failures.push({ ...source, message: messageOf(error), period: { fromMs, toMs: performance.now() } });
        }
        loop.calls++;
        this.calls[source.client]++;
        await interval;
      }
    };
    loop.done = run();
    this.#loops.push(loop);
  }

  async #etcdctl(endpoints: readonly string[], ...words: readonly string[]): Promise<void> {
    const { status, stderr } = await runProgram(this.#etcdctlProgram, [...this.#etcdctlFlags(endpoints), ...words]);
    if (status !== 0) throw new Error(lastLine(stderr));
  }

  #etcdctlFlags(endpoints: readonly string[]): readonly string[] {
    const timeout = `${this.#options.timeoutSeconds}s`;
    const { credentials } = this;
    const login = credentials === undefined ? [] : [`--user=${credentials.user}:${credentials.password}`];
    return [`--endpoints=${endpoints.join()}`, `--dial-timeout=${timeout}`, `--command-timeout=${timeout}`, ...login];
  }
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) ?? "";
}
