// Runs tests, in a process of their own, against patched sources.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { ROOT } from "../support/repository.ts";
import type { Patch } from "./planted-bug.ts";

/** Raft's tests normally need under two seconds of CPU time. After this much, they count as hung. */
const HANGS_AFTER_CPU_S = 15;

/** Whether a test failed, crashed or hung. Paths are relative to the project's root. */
export async function isKilledByTests(patches: readonly Patch[], files: readonly string[]): Promise<boolean> {
  // With the first variable, Node would report to the runner of this process. The others replace a test's own seeds.
  const { NODE_TEST_CONTEXT: _context, KEELSON_SEED: _seed, KEELSON_SEEDS: _seeds, ...inherited } = process.env;
  const env = { ...inherited, KEELSON_PATCHES: JSON.stringify(patches) };
  const node = [process.execPath, "--import", import.meta.resolve("./preload-patches.ts")];
  const flags = ["--test", "--test-isolation=none", "--test-reporter=dot", ...files];
  const script = `ulimit -t ${HANGS_AFTER_CPU_S}; exec "$@"`;
  const child = spawn("sh", ["-c", script, "sh", ...node, ...flags], { cwd: ROOT, env, stdio: "ignore" });
  const [status] = await once(child, "close");
  return status !== 0;
}
