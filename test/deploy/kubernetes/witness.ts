// A client that keeps writing to a release, and asks every pod for the id of its cluster.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Client, type ClientOptions, Maintenance, RpcError } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import type { Release } from "./release.ts";

const PREFIX = "app/";
const WRITE_PAUSE_MS = 100;
const SAMPLE_PAUSE_MS = 400;
const WAIT_TIMEOUT_MS = 120_000;

export type Access = Pick<ClientOptions, "tls" | "credentials">;

type Observed = Pick<Release, "pods" | "serviceHost">;

export class Witness implements AsyncDisposable {
  /** The keys whose put was acknowledged, in order. */
  readonly acknowledged: string[] = [];
  readonly #release: Observed;
  readonly #access: Access;
  readonly #slowdown: number;
  readonly #client: Client;
  /** A client for each pod's address. */
  readonly #samplers = new Map<string, Client>();
  /** The addresses of the pods that have reported each cluster id. */
  readonly #clusters = new Map<bigint, Set<string>>();
  readonly #loops: Promise<void>[] = [];
  readonly #keyPrefix = `${PREFIX}${Date.now()}/`;
  #lastWriteError: unknown;
  #attempts = 0;
  #isStopped = false;

  /** `slowdown` multiplies the pauses and the timeouts, for members that run under emulation. */
  constructor(release: Observed, access: Access = {}, { slowdown = 1 } = {}) {
    this.#release = release;
    this.#access = access;
    this.#slowdown = slowdown;
    this.#client = this.#clientOf(release.serviceHost);
    this.#repeat(WRITE_PAUSE_MS, () => this.#write());
    this.#repeat(SAMPLE_PAUSE_MS, async () => this.#findPods());
  }

  /** The only cluster id that any pod has reported. */
  get clusterId(): bigint {
    const [id, ...others] = this.#clusters.keys();
    const reports = [...this.#clusters].map(([cluster, pods]) => `${cluster.toString(16)}: ${[...pods]}`);
    assert.ok(id !== undefined && others.length === 0, `expected exactly one cluster ID: ${reports.join("; ")}`);
    return id;
  }

  /**
   * Checks that writes succeed, and that the release's pods are exactly the members of one cluster. Each must have all
   * `keys`, by default every acknowledged one. Resolves with the members' ids, in the order of the pods.
   */
  async verify(keys: readonly string[] = this.acknowledged): Promise<readonly bigint[]> {
    const before = this.acknowledged.length;
    await this.#until("another write is acknowledged", () => {
      if (this.acknowledged.length === before) throw this.#lastWriteError;
    });
    const { pods } = this.#release;
    for (const { metadata, status } of pods) {
      const address = status.podIP ?? assert.fail(`${metadata.name} has no address`);
      await this.#until("the pod reports its cluster", () =>
        [...this.#clusters.values()].some((set) => set.has(address)),
      );
      await using client = this.#clientOf(address);
      const expected = [...keys];
      const { kvs } = await this.#until("the pod serves a read", () => client.get(PREFIX, { prefix: true }));
      const present = new Set(kvs.map(({ key }) => Buffer.from(key).toString()));
      const lost = expected.filter((key) => !present.has(key));
      assert.deepEqual(lost, [], `${metadata.name} lacks acknowledged writes`);
    }
    assert.ok(this.clusterId);
    const members = await this.#until("the members are listed", () => this.#client.cluster.members());
    const sorted = members.toSorted((a, b) => a.name.localeCompare(b.name));
    assert.deepEqual(
      sorted.map(({ name }) => name),
      pods.map(({ metadata }) => metadata.name),
    );
    return sorted.map(({ id }) => id);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    for (const client of [this.#client, ...this.#samplers.values()]) client.close();
    await Promise.all(this.#loops);
  }

  async #write(): Promise<void> {
    const key = `${this.#keyPrefix}${++this.#attempts}`;
    await this.#client.put(key, "").catch((error: unknown) => {
      this.#lastWriteError = error;
      throw error;
    });
    this.acknowledged.push(key);
  }

  /** Starts a separate polling loop for every new pod, ready or not, so that a hung pod does not block the others. */
  #findPods(): void {
    for (const { status } of this.#release.pods) {
      const address = status.podIP;
      if (address === undefined || this.#samplers.has(address)) continue;
      const client = this.#clientOf(address);
      this.#samplers.set(address, client);
      this.#repeat(SAMPLE_PAUSE_MS, async () => {
        if (!this.#release.pods.some((pod) => pod.status.podIP === address)) return client.close();
        const { header } = await client.connection.unary(Maintenance.method.status, {}, { kind: "read" });
        const id = header?.clusterId ?? 0n;
        this.#clusters.set(id, (this.#clusters.get(id) ?? new Set<string>()).add(address));
      });
    }
  }

  /** Runs `action` in a loop, ignoring RPC errors, because pods may stop at any time. */
  #repeat(pauseMs: number, action: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (; !this.#isStopped; await delay(pauseMs * this.#slowdown))
        await action().catch((error: unknown) => {
          if (!(error instanceof RpcError)) throw error;
        });
    };
    const running = loop();
    running.catch(() => {}); // disposing reports it
    this.#loops.push(running);
  }

  #until<T>(condition: string, attempt: () => T | false | Promise<T | false>): Promise<T> {
    return eventually(condition, attempt, { timeoutMs: WAIT_TIMEOUT_MS * this.#slowdown });
  }

  #clientOf(host: string): Client {
    return new Client({ endpoints: [`${host}:2379`], ...this.#access });
  }
}
