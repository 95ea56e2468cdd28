// Tracks the peak anonymous memory of a process. A thread takes the samples, because a load blocks the test's own loop.
import { once } from "node:events";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { anonymousBytes } from "../../../bench/peer/usage.ts";

const INTERVAL_MS = 5;

export class PeakMemory implements AsyncDisposable {
  readonly #peak = new BigInt64Array(new SharedArrayBuffer(8));
  readonly #pid: number;
  readonly #worker: Worker;

  private constructor(pid: number) {
    this.#pid = pid;
    this.#worker = new Worker(import.meta.filename, { workerData: { pid, peak: this.#peak } });
  }

  static async watch(pid: number): Promise<PeakMemory> {
    const memory = new PeakMemory(pid);
    await once(memory.#worker, "online");
    return memory;
  }

  /** The peak since the last reset. */
  get bytes(): number {
    return Number(Atomics.load(this.#peak, 0));
  }

  /** Lowers the peak to the current usage, and returns that usage in bytes. */
  reset(): number {
    const bytes = anonymousBytes(this.#pid);
    Atomics.store(this.#peak, 0, BigInt(bytes));
    return bytes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}

if (!isMainThread) {
  const { pid, peak }: { readonly pid: number; readonly peak: BigInt64Array } = workerData;
  const sampler = setInterval(() => {
    try {
      const bytes = BigInt(anonymousBytes(pid));
      if (bytes > Atomics.load(peak, 0)) Atomics.store(peak, 0, bytes);
    } catch {
      clearInterval(sampler); // the process has exited
    }
  }, INTERVAL_MS);
}
