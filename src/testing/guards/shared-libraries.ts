// Libraries that the test file imports, and that keep random bytes from one run to the next.
//
// nanoid has a pool of them, uuid's v7 a counter, and node-cron a table of its tasks by their random ids. Nothing can
// reset such a library, and the repeated bytes of a repeated seed can even break it. So once a run has differed, the
// shared libraries that drew bytes get real ones.
import nodeCrypto from "node:crypto";
import { currentIncarnation, outsideSimulation, type Patches } from "../../lab/engine/index.ts";
import { fileOf, framesBelow, isOwnFile, packageOf } from "../frames.ts";

/** For the whole process, as the libraries' state is. */
export const sharedLibraries = {
  /** Those that have drawn random bytes in a run. */
  drawing: new Set<string>(),
  /** Those that get real bytes. */
  unseeded: new Set<string>(),
};

/** `isCopied`: whether the calling app has its own copy of a file. */
export function observeSharedLibraries(patches: Patches, isCopied: (file: string) => boolean): void {
  const observing = (original: (this: unknown, ...args: unknown[]) => unknown) =>
    function draw(this: unknown, ...args: unknown[]): unknown {
      const invoke = (): unknown => original.apply(this, args);
      if (currentIncarnation() === undefined || typeof args.at(-1) === "function") return invoke();
      const file = fileOf(framesBelow(draw, 1)[0] ?? "");
      const library = file === undefined || isOwnFile(file) || isCopied(file) ? undefined : packageOf(file);
      if (library === undefined) return invoke();
      sharedLibraries.drawing.add(library);
      return sharedLibraries.unseeded.has(library) ? outsideSimulation(invoke) : invoke();
    };
  for (const name of ["getRandomValues", "randomUUID"] as const) patches.wrap(crypto, name, observing);
  for (const name of ["randomBytes", "randomFillSync", "randomUUID"] as const)
    patches.wrap(nodeCrypto, name, observing);
}
