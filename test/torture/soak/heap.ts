// A leak detector, which samples the heap after garbage collections.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { median } from "../../../src/base/index.ts";

setFlagsFromString("--expose-gc");
const collect: () => void = runInNewContext("gc");

/** Compiled code and caches grow for a while in any program. */
const GROWTH_BYTES_MAX = 10e6;

export class Heap {
  readonly #samples: number[] = [];

  /** Forces a garbage collection and records the memory in use, including buffers. */
  measure(): void {
    collect();
    const { heapUsed, external } = process.memoryUsage();
    this.#samples.push(heapUsed + external);
  }

  /** The medians of the second and last quarters of the samples. The first quarter is ignored as warm-up. */
  get quarters(): { readonly second: number; readonly last: number } {
    const quarter = Math.ceil(this.#samples.length / 4);
    return {
      second: median(this.#samples.slice(quarter, 2 * quarter)) ?? 0,
      last: median(this.#samples.slice(-quarter)) ?? 0,
    };
  }

  violations(): readonly string[] {
    const { second, last } = this.quarters;
    if (last - second <= GROWTH_BYTES_MAX) return [];
    return [`the heap grew: ${this.#samples.map((bytes) => (bytes / 1e6).toFixed(1)).join(", ")} MB`];
  }
}
