// Handles libraries that the test file imports, and that keep random state between runs.
//
// For example, nanoid has a pool of random bytes, uuid v7 has a counter, and node-cron indexes its tasks by random IDs.
// Such a library cannot be reset, and can even break when a repeated seed gives it the same bytes again. Once a
// repeated run has differed, these libraries therefore get real random bytes.
import nodeCrypto from "node:crypto";
import { currentIncarnation, outsideSimulation, type Patches } from "../../lab/engine/index.ts";
import { fileOf, framesBelow, isKeelsonFile, packageOf } from "../frames.ts";

/** This state is process-wide, like the state of the libraries themselves. */
export const sharedLibraries = {
  /** The libraries that have requested random bytes during a run. */
  randomConsumers: new Set<string>(),
  /** The libraries that get real random bytes instead of seeded bytes. */
  unseeded: new Set<string>(),
};

/**
 * Tracks the shared libraries that use random bytes. `isCopied` says whether the calling app has its own copy of a
 * file.
 */
export function observeSharedLibraries(patches: Patches, isCopied: (file: string) => boolean): void {
  const wrapRandom = (original: (this: unknown, ...args: unknown[]) => unknown) =>
    function wrapper(this: unknown, ...args: unknown[]): unknown {
      const invoke = (): unknown => original.apply(this, args);
      if (currentIncarnation() === undefined || typeof args.at(-1) === "function") return invoke();
      const file = fileOf(framesBelow(wrapper, 1)[0] ?? "");
      const library = file === undefined || isKeelsonFile(file) || isCopied(file) ? undefined : packageOf(file);
      if (library === undefined) return invoke();
      sharedLibraries.randomConsumers.add(library);
      return sharedLibraries.unseeded.has(library) ? outsideSimulation(invoke) : invoke();
    };
  for (const name of ["getRandomValues", "randomUUID"] as const) patches.wrap(crypto, name, wrapRandom);
  for (const name of ["randomBytes", "randomFillSync", "randomUUID"] as const)
    patches.wrap(nodeCrypto, name, wrapRandom);
}
