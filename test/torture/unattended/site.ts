// The simulated production deployment of the unattended operation test: three pods, their Service, the writers, and the
// checks that the cluster has recovered.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { Prng } from "../../../src/base/index.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { base64, CHART_FLAGS, type MachineOptions, Pod, type PodOptions } from "./pod.ts";
import { Service } from "./service.ts";
import { Writers } from "./writers.ts";

const SIZE = 3;
const POLL = { intervalMs: 250 };
/** How long a dangerous situation is left in place, so that any bug has time to cause damage. */
export const EXPOSURE_MS = 8000;
/** The prefix of keys that are written once. They identify the production data, and no member may lose them. */
export const KEPT = "kept/";

export interface SiteOptions {
  readonly seed: number;
  readonly quotaBytes: number;
  readonly bytesPerSecond: number;
  readonly logDirectory: string;
  readonly machine?: MachineOptions;
  /** Additional flags for every member. */
  readonly flags?: readonly string[];
}

export class Site implements AsyncDisposable {
  readonly random: Prng;
  readonly quotaBytes: number;
  readonly directory = temporaryDirectory();
  readonly violations = new Set<string>();
  readonly service = new Service(
    () => this.pods,
    (text) => this.violations.add(text),
  );
  readonly writers: Writers;
  pods: readonly Pod[];
  /** The names of the members that were replaced and got a new ID. `checkSideEffects` clears the list. */
  readonly replaced: string[] = [];
  /** The manual commands that were needed. */
  readonly commands: string[] = [];
  readonly #memberIds = new Set<string>();
  readonly #options: SiteOptions;
  readonly #stopping = new AbortController();
  readonly #running: Promise<unknown>;
  #slots = 0;
  #volumes = 0;
  #keptKeys = 0;

  constructor(options: SiteOptions) {
    const { seed, quotaBytes, bytesPerSecond } = options;
    this.random = new Prng(seed);
    this.quotaBytes = quotaBytes;
    this.#options = options;
    writeFileSync(path.join(this.directory, "secret"), randomBytes(32).toString("hex"), { mode: 0o600 });
    this.writers = new Writers(this.service, bytesPerSecond, (text) => this.violations.add(text));
    this.pods = Array.from({ length: SIZE }, () => this.createMember());
    for (const pod of this.pods) pod.start();
    this.#running = Promise.all([this.service.run(this.#stopping.signal), this.writers.run(this.#stopping.signal)]);
  }

  /** Returns an address that no pod has used yet. */
  newSlot(): number {
    return ++this.#slots;
  }

  /** Creates a production pod with a new name. Does not start it or add it to the Service. */
  createMember(): Pod {
    const slot = this.newSlot();
    return this.createPod({ name: `m${slot}`, slot, seeds: () => this.pods });
  }

  /** Creates a pod with the production flags and peer secret. */
  createPod(options: Pick<PodOptions, "name" | "slot" | "seeds">): Pod {
    const { logDirectory, machine, flags: extraFlags = [] } = this.#options;
    const volume = `${options.name}-${++this.#volumes}`;
    const flags = [
      ...CHART_FLAGS,
      `--peer-secret-file=${path.join(this.directory, "secret")}`,
      `--quota-backend-bytes=${this.quotaBytes}`,
      `--cluster-size=${SIZE}`,
      "--initial-cluster-token=production",
      "--max-moved-aside=1",
      ...extraFlags,
    ];
    const [dataDir, logFile] = [path.join(this.directory, volume), path.join(logDirectory, `${volume}.log`)];
    return new Pod({ ...options, ...machine, flags, dataDir, logFile });
  }

  async startUntilAlive(pod: Pod): Promise<void> {
    pod.start();
    await this.until(`${pod.name} is alive`, async () => (await fetch(`${pod.clientUrl}/livez`)).ok);
  }

  async stop(pod: Pod, signal?: "SIGKILL"): Promise<void> {
    this.service.withdraw(pod);
    await pod.stop(signal);
    this.service.withdraw(pod);
  }

  async stopAll(signal?: "SIGKILL"): Promise<void> {
    await Promise.all(this.pods.map((pod) => this.stop(pod, signal)));
  }

  /** Runs `keelson COMMAND` against `pods` until it succeeds, and records it for the report. */
  async runAsOperator(command: string, pods: readonly Pod[]): Promise<void> {
    this.commands.push(`keelson ${command}`);
    const words = [...command.split(" "), `--endpoints=${pods.map(({ clientUrl }) => clientUrl)}`];
    await this.until(`keelson ${command} succeeds`, async () => {
      const { status, stderr } = await runKeelson(words);
      assert.equal(status, 0, stderr);
    });
  }

  /** Returns the pods in random order. */
  shuffledPods(): readonly [Pod, Pod, Pod] {
    const [first, second, third] = this.random.shuffle(this.pods);
    assert.ok(first && second && third);
    return [first, second, third];
  }

  /** Returns the leader, followed by the followers in random order. */
  roles(): Promise<readonly [leader: Pod, follower: Pod, other: Pod]> {
    return this.until("a pod leads", async () => {
      for (const pod of this.pods) {
        const { header, leader } = await pod.call("maintenance/status");
        const [one, other] = header.member_id === leader ? this.random.shuffle(this.others(pod)) : [];
        if (one !== undefined && other !== undefined) return [pod, one, other] as const;
      }
      return false;
    });
  }

  others(pod: Pod): readonly Pod[] {
    return this.pods.filter((other) => other !== pod);
  }

  until<T>(condition: string, attempt: () => T | false | Promise<T | false>): Promise<T> {
    return eventually(condition, attempt, POLL);
  }

  /** Waits until `writes` more writes have been acknowledged. */
  async progress(writes = 10): Promise<void> {
    using _hurrying = this.writers.hurry();
    const target = this.writers.acknowledged + writes;
    await this.until("writes are acknowledged", () => this.writers.acknowledged >= target);
  }

  /** Waits until all pods are ready voters of one cluster without alarms, and checks that each has all KEPT keys. */
  async recovery(): Promise<void> {
    const key = base64(`${KEPT}${this.#keptKeys + 1}`);
    await this.until("the cluster has recovered", async () => {
      for (const pod of this.pods) await this.#requireHealthy(pod);
      for (const pod of this.pods) await pod.call("kv/put", { key });
    });
    this.#keptKeys++;
    for (const pod of this.pods) {
      const count = await this.until(`${pod.name} serves a read`, () => pod.count(KEPT));
      if (count !== this.#keptKeys)
        this.violations.add(`${pod.name} has ${count} of ${this.#keptKeys} acknowledged keys`);
    }
    await this.progress();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.pods.map((pod) => pod[Symbol.asyncDispose]()));
    await this.#running;
  }

  async #requireHealthy(pod: Pod): Promise<void> {
    if (!(await pod.isReady())) throw new Error(`${pod.name} is not ready`);
    const { members = [] } = await pod.call("cluster/member/list");
    const listed = members.map(({ name, isLearner }) => (isLearner === true ? `the learner ${name}` : name)).sort();
    const expected = this.pods.map(({ name }) => name).sort();
    if (listed.join() !== expected.join()) throw new Error(`${pod.name} lists ${listed}, not ${expected}`);
    const { alarms = [] } = await pod.call("maintenance/alarm");
    if (alarms.length > 0) throw new Error(`alarms: ${JSON.stringify(alarms)}`);
    for (const { ID, name = "" } of members) {
      if (this.#memberIds.size >= SIZE && !this.#memberIds.has(ID)) this.replaced.push(name);
      this.#memberIds.add(ID);
    }
  }
}
