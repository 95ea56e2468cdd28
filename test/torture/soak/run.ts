// Runs a soak test: simulated applications use Keelson's client for a long time, while members are killed, paused,
// partitioned and replaced, and the history is compacted.
import { setTimeout as delay } from "node:timers/promises";
import { Prng, stackOf } from "../../../src/base/index.ts";
import { Client, RpcError, type Watcher } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { Product } from "../../support/cluster/member-process.ts";
import { Compactor } from "../compactor.ts";
import { type FaultCounts, makeFaultsFor } from "../faults.ts";
import { Contents, markOf } from "./contents.ts";
import { Heap } from "./heap.ts";
import { History } from "./history.ts";
import { type Common, Program } from "./program.ts";
import { Writes } from "./writes.ts";

export interface SoakOptions {
  readonly product: Product;
  readonly seed: number;
  /** How long to keep injecting faults. */
  readonly seconds: number;
  readonly programs: number;
  readonly onProgress?: (line: string) => void;
}

export interface SoakResult {
  readonly seconds: number;
  readonly faults: FaultCounts;
  readonly writes: Writes["counts"];
  readonly programs: Common["counts"];
  readonly compactions: number;
  readonly watchers: number;
  readonly events: number;
  readonly heap: Heap["quarters"];
  readonly violations: readonly string[];
  /** The directory with the data and logs, which is kept only if there are violations. */
  readonly directory: string;
}

/** Frequent snapshots make members that were down catch up from a snapshot. */
const FLAGS = ["--snapshot-count", "500"];
/** The number of watchers on the whole key space. */
const WATCHERS = 5;
const HEAP_SAMPLES = 60;
const VIOLATIONS_MAX = 20;
/** How long to wait after the last fault for pending calls to finish and for watchers to catch up. */
const END_MS = 120_000;

export async function soak({ product, seed, seconds, programs, onProgress }: SoakOptions): Promise<SoakResult> {
  const violations: string[] = [];
  const onViolation = (what: string): void => {
    if (violations.length < VIOLATIONS_MAX) violations.push(what);
    onProgress?.(`VIOLATION ${what}`);
  };
  const onRejection = (reason: unknown): void => onViolation(`unhandled rejection: ${inspected(reason)}`);
  const cluster = await Cluster.start({ product, size: 3, flags: FLAGS, proxied: true });
  process.on("unhandledRejection", onRejection);
  const began = performance.now();
  let hasThrown = false;
  try {
    const load = new Load(cluster, { seed, programs, onViolation });
    const heap = new Heap();
    const sampling = setInterval(() => heap.measure(), (seconds * 1000) / HEAP_SAMPLES);
    const faults = await makeFaultsFor(cluster, {
      prng: new Prng(`soak/${seed}/faults`),
      durationMs: seconds * 1000,
      onFault: (_, what) => onProgress?.(what),
    });
    clearInterval(sampling);
    await load.stop();
    for (const what of heap.violations()) onViolation(what);
    return {
      ...load.counts,
      seconds: (performance.now() - began) / 1000,
      faults,
      heap: heap.quarters,
      violations,
      directory: cluster.directory,
    };
  } catch (error) {
    hasThrown = true; // the error may name a member's log
    throw error;
  } finally {
    process.off("unhandledRejection", onRejection);
    await cluster.stop({ keepDirectory: hasThrown || violations.length > 0 });
  }
}

interface LoadOptions {
  readonly seed: number;
  readonly programs: number;
  readonly onViolation: (what: string) => void;
}

/** The programs, the watchers and the compactor. */
class Load {
  readonly #endpoints: readonly string[];
  readonly #onViolation: (what: string) => void;
  readonly #writes: Writes;
  readonly #contents: Contents;
  readonly #history: History;
  readonly #common: Common;
  readonly #programs: readonly Program[];
  readonly #watchers: readonly Client[];
  readonly #compactor: Compactor;

  constructor({ members }: Cluster, { seed, programs, onViolation }: LoadOptions) {
    const urls = members.map(({ clientUrl }) => clientUrl);
    const prngOf = (name: string): Prng => new Prng(`soak/${seed}/${name}`);
    this.#endpoints = urls;
    this.#onViolation = onViolation;
    this.#writes = new Writes(onViolation);
    this.#contents = new Contents(onViolation);
    this.#history = new History({
      watchers: WATCHERS,
      onViolation,
      onEvent: (event) => {
        this.#contents.apply(event);
        const mark = event.key.startsWith("lock/") ? undefined : markOf(event.value);
        if (mark !== undefined) this.#writes.seen(mark, event.revision);
      },
    });
    this.#common = {
      endpoints: urls,
      programs,
      writes: this.#writes,
      holders: new Map(),
      counts: { reads: 0, failedReads: 0, locks: 0, lostLocks: 0, restarts: 0, rereads: 0 },
      onViolation,
    };
    const allowed = (): number => this.#history.revision;
    this.#compactor = new Compactor({ urls, prng: prngOf("compactor"), timeoutMs: 3000, allowed });
    this.#programs = Array.from(
      { length: programs },
      (_, at) => new Program(at, prngOf(`program/${at}`), this.#common),
    );
    this.#watchers = Array.from({ length: WATCHERS }, (_, at) => this.#watcher(at));
    for (const one of [...this.#programs, this.#compactor]) one.start();
  }

  get counts(): Pick<SoakResult, "writes" | "programs" | "compactions" | "watchers" | "events"> {
    return {
      writes: this.#writes.counts,
      programs: this.#common.counts,
      compactions: this.#compactor.acknowledged,
      watchers: this.#watchers.length,
      events: this.#history.events,
    };
  }

  /** Waits for the applications to stop and the watchers to catch up, and then checks the final state. */
  async stop(): Promise<void> {
    const programs = this.#programs.map((program) => ({ program, stopped: program.stop().then(() => true) }));
    const late = delay(END_MS, false, { ref: false });
    for (const { program, stopped } of programs)
      if (!(await Promise.race([stopped, late]))) this.#onViolation(`a call did not finish: ${program.doing}`);
    await this.#compactor.stop();
    await using client = new Client({ endpoints: this.#endpoints });
    const latest = await client.get("", { prefix: true });
    const { header } = latest;
    const deadline = performance.now() + END_MS;
    while (this.#history.revision < header.revision && performance.now() < deadline) await delay(20);
    if (this.#history.revision < header.revision)
      this.#onViolation(`a watcher stopped at revision ${this.#history.revision} instead of ${header.revision}`);
    for (const watcher of this.#watchers) watcher.close();
    for (const what of this.#writes.lost()) this.#onViolation(what);
    const expected = new Map(this.#contents.values);
    const { revision } = this.#contents;
    // A write that timed out may have been applied since the read above.
    const { kvs } = revision > header.revision ? await client.get("", { prefix: true, revision }) : latest;
    const stored = new Map(kvs.map(({ keyText, text }) => [keyText, text]));
    for (const [key, value] of expected)
      if (stored.get(key) !== value) this.#onViolation(`${key} is ${stored.get(key)}, should be ${value}`);
  }

  #watcher(number: number): Client {
    const at = number % this.#endpoints.length;
    const client = new Client({ endpoints: [...this.#endpoints.slice(at), ...this.#endpoints.slice(0, at)] });
    const follow = async (): Promise<void> => {
      for await (const { events } of await begun(() => client.watch("", { prefix: true, startRevision: 2 })))
        for (const { type, kv } of events)
          this.#history.tell(number, { type, revision: kv.modRevision, key: kv.keyText, value: kv.text });
    };
    follow().catch((error: unknown) => this.#onViolation(`watcher ${number}: ${inspected(error)}`));
    return client;
  }
}

/**
 * Retries until a watch is established. Creating a watch can time out on a busy machine, but an established watch
 * survives all faults.
 */
async function begun(watch: () => Watcher): Promise<Watcher> {
  for (;;) {
    const watcher = watch();
    try {
      await watcher.ready();
      return watcher;
    } catch (error) {
      if (!(error instanceof RpcError) || error.code !== "unavailable") throw error;
    }
  }
}

function inspected(error: unknown): string {
  return stackOf(error);
}
