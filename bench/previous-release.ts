// The release with which the benchmarks compare this checkout.
import { execFileSync } from "node:child_process";
import { unlinkSync } from "node:fs";
import path from "node:path";
import { copyPackages } from "../scripts/evidence/checkout.ts";
import { checkOut, skipWithout } from "../test/releases/releases.ts";
import { ROOT } from "../test/support/repository.ts";
import { fail } from "./command-line.ts";

export const PREVIOUS_RELEASE = { version: "0.6.0", commit: "6a7e1b27" } as const;

/**
 * Checks out and bundles the release, so that its startup time is representative. Returns the directory. The release
 * gets a copy of this clone's packages, because its bundle is stored in node_modules.
 */
export function buildPreviousRelease(): string {
  const missing = skipWithout(PREVIOUS_RELEASE.commit);
  if (missing !== false) fail(missing);
  const checkout = checkOut(PREVIOUS_RELEASE.commit);
  unlinkSync(path.join(checkout, "node_modules"));
  copyPackages(path.join(ROOT, "node_modules"), path.join(checkout, "node_modules"));
  for (const flags of [[], ["--clone"]])
    execFileSync(process.execPath, ["scripts/bundle/main.mjs", ...flags], { cwd: checkout });
  return checkout;
}
