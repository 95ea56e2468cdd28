// Protects a data directory from the build tools that would delete it.
import { existsSync, realpathSync } from "node:fs";
import path from "node:path";
import { warnOnce } from "../client/internal/index.ts";
import { invalid } from "./options.ts";

/**
 * Maps folder names to the command that deletes them. Generic names such as `dist` and `build` are left out, because
 * they don't imply that any tool deletes the folder.
 */
const DELETED_BY: ReadonlyMap<string, string> = new Map([
  [".next", "`next build`"],
  [".output", "`nuxt build`"],
  ["node_modules", "`npm ci`"],
]);

/**
 * Throws TypeError if a relative `dir` would create a database inside the output of a build. That happens unnoticed when
 * a production server changes its working directory. Existing data must still open, and `node_modules/.cache` is a
 * common place for disposable data, so those cases get only the warning.
 */
export function checkBuildDirectory(dir: string): void {
  if (path.isAbsolute(dir) || existsSync(path.join(dir, "member"))) return;
  let existing = path.resolve(dir);
  while (!existsSync(existing)) existing = path.dirname(existing);
  const resolved = path.join(realpathSync(existing), path.relative(existing, dir));
  const folder = resolved.split(path.sep).find((name) => DELETED_BY.has(name) && name !== "node_modules");
  if (folder !== undefined) throw invalid(`${problemOf(resolved, folder)}; pass an absolute path outside it as dir`);
}

/** Warns once if `dir` is inside such a folder. `dir` must be an absolute path with symbolic links resolved. */
export function warnOfBuildDirectory(dir: string): void {
  const folder = dir.split(path.sep).find((name) => DELETED_BY.has(name));
  if (folder === undefined) return;
  warnOnce(
    `open: ${problemOf(dir, folder)}`,
    () => "; move the directory out of there, and give its absolute path as dir",
  );
}

function problemOf(dir: string, folder: string): string {
  return `${dir} is inside ${folder}, which ${DELETED_BY.get(folder)} deletes with all data`;
}
