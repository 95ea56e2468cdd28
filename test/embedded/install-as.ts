// A copy of the installed package under another version, for tests of upgrades.
import { cpSync, existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { ROOT } from "../support/repository.ts";

/** Copies the package at `from` into a project, over any earlier copy. Returns the file of `keelson/embedded`. */
export function installAs(version: string, { from, project }: Record<"from" | "project", string>): string {
  const to = path.join(project, "node_modules", "keelson");
  for (const folder of ["dist/library", "dist/programs"])
    cpSync(`${from}/${folder}`, `${to}/${folder}`, { recursive: true });
  const manifest = JSON.parse(readFileSync(`${from}/package.json`, "utf8"));
  writeFileSync(`${to}/package.json`, JSON.stringify({ ...manifest, version }));
  if (!existsSync(`${to}/node_modules`)) symlinkSync(`${ROOT}/node_modules`, `${to}/node_modules`);
  return `${to}/dist/library/embedded/index.js`;
}
