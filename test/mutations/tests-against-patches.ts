// Runs tests, in a process of their own, against patched sources.
import assert from "node:assert/strict";
import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { text } from "node:stream/consumers";
import type { Outcome } from "./outcome-reporter.ts";
import type { Patch } from "./planted-bug.ts";

const root = path.resolve(import.meta.dirname, "../..");

/** One test of one file. */
export interface TestName {
  /** Relative to the project's root. */
  readonly file: string;
  /** The names of its suites and its own, joined by " > ". */
  readonly name: string;
}

/** An injected bug, and the test that must catch it. */
export interface Catch {
  readonly patches: readonly Patch[];
  readonly test: TestName;
}

/** Raft's tests normally need under two seconds of CPU time. After this much, they count as hung. */
const HANGS_AFTER_CPU_S = 15;
/** The time limit of one run. Two runs must fit within the timeout of the calling test. */
const RUN_MS_MAX = 140_000;

/** The tests that have passed without a patch. Several bugs may name the same test. */
const passed = new Set<string>();

/** Whether a test failed, crashed or hung. Paths are relative to the project's root. */
export async function isKilledByTests(patches: readonly Patch[], files: readonly string[]): Promise<boolean> {
  const flags = ["--test", "--test-isolation=none", "--test-reporter=dot", ...files];
  const [status] = await once(spawnNode(patches, flags, { cpuSeconds: HANGS_AFTER_CPU_S, stdio: "ignore" }), "close");
  return status !== 0;
}

/**
 * Runs the test alone, without and with the patches. Rejects unless it passes the first time and fails the second time.
 * A test that is skipped, times out or never starts has neither passed nor failed.
 */
export async function assertCatches({ patches, test }: Catch): Promise<void> {
  const subject = `${test.file}: "${test.name}"`;
  if (!passed.has(subject)) {
    const { result, detail } = await runAlone([], test);
    assert.ok(result === "passed", `${subject} must pass without the patch, but ${result}${detail}`);
    passed.add(subject);
  }
  const { result, detail } = await runAlone(patches, test);
  assert.ok(result === "failed", `${subject} must fail with the patch, but ${result}${detail}`);
}

/** A pattern that matches exactly this text. */
export function escapeRegExp(text: string): string {
  return text.replaceAll(/[$()*+./?[\\\]^{|}]/g, "\\$&");
}

/** `detail` is empty, or continues a sentence that ends with `result`. */
async function runAlone(patches: readonly Patch[], test: TestName): Promise<{ result: string; detail: string }> {
  // Node joins the names of suites and tests with a space.
  const pattern = escapeRegExp(test.name).replaceAll(" > ", "(?: >)? ");
  const reporter = import.meta.resolve("./outcome-reporter.ts");
  const flags = [`--test-name-pattern=^${pattern}$`, `--test-reporter=${reporter}`, "--test-force-exit", test.file];
  const child = spawnNode(patches, flags, { stdio: ["ignore", "pipe", "pipe"], timeoutMs: RUN_MS_MAX });
  assert.ok(child.stdout !== null && child.stderr !== null);
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  const lines = stdout.split("\n").filter((line) => line.startsWith('{"testOutcome":'));
  const outcomes = lines.map((line): Outcome => JSON.parse(line).testOutcome).filter(({ name }) => name === test.name);
  const [outcome, ...others] = outcomes;
  if (others.length > 0) return { result: "is ambiguous", detail: `: ${outcomes.length} tests have this name` };
  if (outcome !== undefined) return { result: outcome.result, detail: outcome.error ? `: ${outcome.error}` : "" };
  if (child.signalCode !== null) return { result: "did not end", detail: `: its process got ${child.signalCode}` };
  return { result: "did not run", detail: child.exitCode === 0 ? ": the file has no such test" : `: ${stderr}` };
}

function spawnNode(
  patches: readonly Patch[],
  flags: readonly string[],
  { stdio, cpuSeconds, timeoutMs }: { stdio: StdioOptions; cpuSeconds?: number; timeoutMs?: number },
): ChildProcess {
  // With the first variable, Node would report to the runner of this process. The others replace a test's own seeds.
  const { NODE_TEST_CONTEXT: _context, KEELSON_SEED: _seed, KEELSON_SEEDS: _seeds, ...inherited } = process.env;
  const env = { ...inherited, KEELSON_PATCHES: JSON.stringify(patches) };
  const node = [process.execPath, "--import", import.meta.resolve("./preload-patches.ts"), ...flags];
  const script = `${cpuSeconds === undefined ? "" : `ulimit -t ${cpuSeconds}; `}exec "$@"`;
  return spawn("sh", ["-c", script, "sh", ...node], {
    cwd: root,
    env,
    stdio,
    timeout: timeoutMs,
    killSignal: "SIGKILL",
  });
}
