// The directory and version of the running Keelson package, which may be a git clone or an installation.
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

/** The nearest directory with a package.json above this file, or above the bundle that contains it. */
export const PACKAGE_ROOT = packageRootOf(import.meta.dirname);

/** The version in package.json. */
export function packageVersion(): string {
  const parsed: unknown = JSON.parse(readFileSync(path.join(PACKAGE_ROOT, "package.json"), "utf8"));
  if (typeof parsed === "object" && parsed !== null && "version" in parsed) return String(parsed.version);
  throw new Error("package.json has no version field");
}

function packageRootOf(directory: string): string {
  const parent = path.dirname(directory);
  return existsSync(path.join(directory, "package.json")) || parent === directory ? directory : packageRootOf(parent);
}
