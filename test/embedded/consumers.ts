// A project with the tools that are locked in consumers/.
import assert from "node:assert/strict";
import { cpSync, globSync } from "node:fs";
import path from "node:path";
import { env, workshop } from "../support/installed-package.ts";
import { RunningProgram } from "../support/run-program.ts";

export const consumers = path.join(workshop, "consumers");

/** Installs them in the background, and returns a function that waits for that. */
export function installConsumers(): () => Promise<void> {
  cpSync(path.join(import.meta.dirname, "consumers"), consumers, { recursive: true });
  const words = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"];
  const install = new RunningProgram("npm", words, { cwd: consumers, env, inheritsEnv: false });
  return async () => assert.equal(await install.ended(), 0, install.output);
}

/** The shortest path in its node_modules that matches: variants for other systems have longer names. */
export function toolIn(pattern: string): string {
  const cwd = path.join(consumers, "node_modules");
  const [found] = globSync(pattern, { cwd }).sort((one, other) => one.length - other.length);
  return path.join(cwd, found ?? assert.fail(`${pattern} is not installed`));
}
