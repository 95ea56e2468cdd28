// The warning of a data directory inside a folder that a tool deletes.
import path from "node:path";
import { warnOnce } from "../client/internal/index.ts";

/** Only names that belong to one tool: a `dist` or a `build` may be anything. */
const DELETED_BY: ReadonlyMap<string, string> = new Map([
  [".next", "`next build`"],
  [".output", "`nuxt build`"],
  ["node_modules", "`npm ci`"],
]);

/** `dir` is absolute, and has no links. */
export function warnOfBuildDirectory(dir: string): void {
  const folder = dir.split(path.sep).find((name) => DELETED_BY.has(name));
  if (folder === undefined) return;
  warnOnce(
    `open: ${dir} is inside ${folder}, which ${DELETED_BY.get(folder)} deletes with all data`,
    () => "; move the directory out of there, and give its absolute path as dir",
  );
}
