// Runs seeds against patched sources, in a worker thread.
import { Worker } from "node:worker_threads";
import type { Mutation, Patch } from "./planted-bug.ts";
import type { SeedResult, SeedTask } from "./seed-worker.ts";

/** `count` consecutive seeds, starting at `from`. */
export interface SeedBlock {
  readonly from: number;
  readonly count: number;
}

/** The result of a block. */
export interface BlockResult {
  /** The number of seeds that ran, including the failing one. */
  readonly seeds: number;
  /** The first violation, or undefined if all seeds passed. */
  readonly found?: { readonly seed: string; readonly oracle: string; readonly rule: string; readonly detail: string };
  readonly wallMs: number;
}

interface RunOptions {
  /** Selects which of the combined bugs is active (see switched-patches.ts). By default, none is. */
  readonly position?: number;
  readonly onSeed?: (news: SeedResult) => void;
}

/** A seed that uses this much CPU time counts as hung. Unlike wall time, CPU time doesn't grow on a busy machine. */
const HANGS_AFTER_CPU_MS = 15_000;
const LOOK_EVERY_MS = 1000;

/** The seeds of a block. */
export function seedsOf({ from, count }: SeedBlock): string[] {
  return Array.from({ length: count }, (_, at) => `${from + at}`);
}

/** Runs a block of seeds, see runSeeds. */
export function runBlock(mutation: Mutation, block: SeedBlock): Promise<BlockResult> {
  return runSeeds(mutation, seedsOf(block));
}

/** Runs seeds in order until one fails, in a new worker. Rejects if a patch doesn't apply. */
export async function runSeeds(mutation: Mutation, seeds: readonly string[]): Promise<BlockResult> {
  using system = new PatchedSystem(mutation);
  return await system.run(seeds);
}

/** A patched system in a worker, which stays loaded from one run to the next. */
export class PatchedSystem {
  readonly #mutation: Mutation;
  #worker: Worker | undefined;

  constructor({ patches, system }: Mutation) {
    this.#mutation = { patches, ...(system && { system }) };
  }

  /** Runs seeds in order until one fails. Rejects if a patch doesn't apply. Only one run may be in progress. */
  run(seeds: readonly string[], { position, onSeed }: RunOptions = {}): Promise<BlockResult> {
    const began = performance.now();
    if (seeds.length === 0) return Promise.resolve({ seeds: 0, wallMs: 0 });
    this.#worker ??= new Worker(new URL("seed-worker.ts", import.meta.url), { workerData: this.#mutation });
    const worker = this.#worker;
    return new Promise((resolve, reject) => {
      let ran = 0;
      const detach = () => {
        watchdog.stop();
        worker.off("message", onMessage).off("error", onError);
      };
      const end = (found?: BlockResult["found"]) => {
        detach();
        resolve({ seeds: ran, wallMs: performance.now() - began, ...(found && { found }) });
      };
      const onMessage = (news: SeedResult) => {
        ran++;
        watchdog.progressed = true;
        onSeed?.(news);
        if (news.violation !== undefined) end({ seed: news.seed, ...news.violation });
        else if (ran === seeds.length) end();
      };
      const onError = (error: Error) => {
        detach();
        this[Symbol.dispose]();
        reject(error);
      };
      const watchdog = new Watchdog(worker, () => {
        this[Symbol.dispose]();
        const detail = `seed ${seeds[ran]} took more than ${HANGS_AFTER_CPU_MS} ms of CPU time`;
        end({ seed: seeds[ran++] ?? "", oracle: "hang", rule: "a seed ends", detail });
      });
      worker.on("message", onMessage).on("error", onError);
      worker.postMessage({ seeds, position } satisfies SeedTask);
    });
  }

  /** Stops the worker. A later run starts another. */
  [Symbol.dispose](): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
  }
}

/** The first seed whose trace hash differs from `expected`, if any. Rejects if a patch doesn't apply. */
export async function firstDifference(
  patches: readonly Patch[],
  expected: ReadonlyMap<string, string>,
): Promise<string | undefined> {
  const hashes = await traceHashes(patches, [...expected.keys()]);
  return [...expected].find(([seed, hash]) => hashes.get(seed) !== hash)?.[0];
}

/** The trace hash of each seed, up to the first failure. */
export async function traceHashes(patches: readonly Patch[], seeds: readonly string[]): Promise<Map<string, string>> {
  const hashes = new Map<string, string>();
  using system = new PatchedSystem({ patches });
  await system.run(seeds, { onSeed: ({ seed, traceHash = "" }) => hashes.set(seed, traceHash) });
  return hashes;
}

/** Polls the CPU time that the worker has used since it last made progress. */
class Watchdog {
  /** True at first, because the worker's earlier runs don't count. */
  progressed = true;
  #usedBefore = 0;
  #isStopped = false;
  readonly #timer: NodeJS.Timeout;

  constructor(worker: Worker, hangs: () => void) {
    this.#timer = setInterval(() => {
      worker.cpuUsage().then(
        ({ user, system }) => this.#look((user + system) / 1000, hangs),
        () => this.stop(), // the worker has exited
      );
    }, LOOK_EVERY_MS);
  }

  #look(usedMs: number, hangs: () => void): void {
    if (this.#isStopped) return;
    if (this.progressed) this.#usedBefore = usedMs;
    this.progressed = false;
    if (usedMs - this.#usedBefore > HANGS_AFTER_CPU_MS) hangs();
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }
}
