// A test project with the third-party tools that are pinned in consumers/.
import assert from "node:assert/strict";
import { cpSync, globSync } from "node:fs";
import path from "node:path";
import { env, workshop } from "../support/installed-package.ts";
import { RunningProgram } from "../support/run-program.ts";

export const consumers = path.join(workshop, "consumers");

/** Installs the tools in the background, and returns a function that waits for the installation. */
export function installConsumers(): () => Promise<void> {
  cpSync(path.join(import.meta.dirname, "consumers"), consumers, { recursive: true });
  const words = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"];
  const install = new RunningProgram("npm", words, { cwd: consumers, env, inheritsEnv: false });
  return async () => assert.equal(await install.ended(), 0, install.output);
}

/** Returns the shortest matching path in the project's node_modules. Variants for other platforms have longer names. */
export function toolIn(pattern: string): string {
  const cwd = path.join(consumers, "node_modules");
  const [found] = globSync(pattern, { cwd }).sort((one, other) => one.length - other.length);
  return path.join(cwd, found ?? assert.fail(`${pattern} is not installed`));
}
