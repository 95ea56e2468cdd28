// The releases with which the benchmarks compare this checkout.
import { unlinkSync } from "node:fs";
import path from "node:path";
import { copyPackages } from "../scripts/evidence/checkout.ts";
import { checkOut, type Release, skipWithout } from "../test/releases/releases.ts";
import { ROOT } from "../test/support/repository.ts";
import { bundlePackage } from "./bundles.ts";
import { fail } from "./command-line.ts";

export const PREVIOUS_RELEASE = { version: "0.8.0", commit: "b6ccd3cf" } as const;

/**
 * Checks out and bundles a release, so that it runs as it was shipped. Returns the directory. The release gets a copy of
 * this clone's packages, because its bundle is stored in node_modules.
 */
export function buildPreviousRelease(release: Release = PREVIOUS_RELEASE.commit): string {
  const missing = skipWithout(release);
  if (missing !== false) fail(missing);
  const checkout = checkOut(release);
  unlinkSync(path.join(checkout, "node_modules"));
  copyPackages(path.join(ROOT, "node_modules"), path.join(checkout, "node_modules"));
  bundlePackage(checkout);
  return checkout;
}
