// The directory of the package that is running: a clone, or an installed one.
import { existsSync } from "node:fs";
import path from "node:path";

/** The nearest directory with a package.json above this file, or above the bundle that contains it. */
export const PACKAGE_ROOT = packageRootOf(import.meta.dirname);

function packageRootOf(directory: string): string {
  const parent = path.dirname(directory);
  return existsSync(path.join(directory, "package.json")) || parent === directory ? directory : packageRootOf(parent);
}
