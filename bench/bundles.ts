// Keeps the benchmarks from measuring stale code. After an edit, or in a moved clone, the launchers run the TypeScript
// sources instead of the bundle that users get, and `dist/` still holds the old library.
import { spawnSync } from "node:child_process";
import { isCurrent } from "../scripts/build-stamp.mjs";
import { ROOT } from "../test/support/repository.ts";
import { fail } from "./command-line.ts";

/**
 * Bundles the programs of this clone or of another checkout, unless they are known to be up to date. Call it before
 * starting a member or the CLI. Exits if the build fails.
 */
export function bundlePrograms(checkout = ROOT): void {
  if (checkout !== ROOT || !isCurrent("bundle")) runBundler(checkout, ["--clone"]);
}

/** Like `bundlePrograms`, and also writes the library that `import "keelson"` loads. */
export function bundlePackage(checkout = ROOT): void {
  runBundler(checkout, []);
  bundlePrograms(checkout);
}

function runBundler(checkout: string, flags: readonly string[]): void {
  const words = ["scripts/bundle/main.mjs", ...flags];
  const { status, stderr, error } = spawnSync(process.execPath, words, { cwd: checkout, encoding: "utf8" });
  if (status !== 0) fail(`cannot bundle ${checkout}; run 'npm run setup' there: ${error?.message ?? stderr.trim()}`);
}
