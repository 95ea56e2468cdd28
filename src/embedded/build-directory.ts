// Warns if the data directory is inside a folder that a build tool deletes.
import path from "node:path";
import { warnOnce } from "../client/internal/index.ts";

/**
 * Maps folder names to the command that deletes them. Generic names such as `dist` and `build` are left out, because
 * they don't imply that any tool deletes the folder.
 */
const DELETED_BY: ReadonlyMap<string, string> = new Map([
  [".next", "`next build`"],
  [".output", "`nuxt build`"],
  ["node_modules", "`npm ci`"],
]);

/** Warns once if `dir` is inside such a folder. `dir` must be an absolute path with symbolic links resolved. */
export function warnOfBuildDirectory(dir: string): void {
  const folder = dir.split(path.sep).find((name) => DELETED_BY.has(name));
  if (folder === undefined) return;
  warnOnce(
    `open: ${dir} is inside ${folder}, which ${DELETED_BY.get(folder)} deletes with all data`,
    () => "; move the directory out of there, and give its absolute path as dir",
  );
}
