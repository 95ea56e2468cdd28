// Test helpers for short runs of small replicas. The runs are mostly idle, so several execute in parallel.
import assert from "node:assert/strict";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseConfig, type RunResult, resolveReplica, runCampaign } from "../../src/course/runner/index.ts";
import { eventually } from "../support/eventually.ts";
import type { Fault } from "./replicas/faulty.ts";

/** A test case: an injected bug or a replica command, with optional config overrides. */
export type Case = ({ readonly fault: Fault } | { readonly replica: string }) & { readonly config?: object };

/** The result of a test case. */
export interface CaseResult {
  readonly result: RunResult;
  /** Names of the checks that failed. */
  readonly failed: readonly string[];
}

const FAULTY = fileURLToPath(new URL("replicas/faulty.ts", import.meta.url));

/** Three replicas, 60 requests in five seconds, and time for slow machines before and after. */
const USUAL = { lifetime: 5, start_wait: 3, end_wait: 2, replicas: 3, requests: 60, mix: 0.3, max_packets: 2000 };

const BENCHMARKS = {
  total_msgs: [200, 300, 400],
  failures: [1, 2, 3],
  duplicates: [1, 2, 3],
  median_latency: [1, 2, 3],
};

/** Returns the command that starts a replica with the given injected bug. */
export function faulty(fault: Fault): string {
  return `"${process.execPath}" "${FAULTY}" ${fault}`;
}

/** Returns the default test config as JSON, with `settings` as overrides. */
export function configText(settings: object = {}): string {
  const tests = { benchmarks: BENCHMARKS, maximum_get_generation_fail_fraction: 1 };
  return JSON.stringify({ ...USUAL, tests, ...settings });
}

/** Runs all cases, four at a time. Returns a function that looks up a result by case name. */
export async function runCases<Name extends string>(
  cases: Readonly<Record<Name, Case>>,
  { seed, directory }: { seed: string; directory: string },
): Promise<(name: Name) => CaseResult> {
  const results = new Map<string, CaseResult>();
  const waiting = Object.entries<Case>(cases);
  const worker = async () => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [name, one] = next;
      results.set(name, await runCase(one, { seed, directory: path.join(directory, name) }));
    }
  };
  await Promise.all(Array.from({ length: 4 }, worker));
  return (name) => {
    const result = results.get(name);
    assert.ok(result !== undefined, `${name} has run`);
    return result;
  };
}

async function runCase(one: Case, { seed, directory }: { seed: string; directory: string }): Promise<CaseResult> {
  const { config: settings } = one;
  const parsed = parseConfig(configText(settings), { file: "short.json" });
  assert.ok(parsed.ok, JSON.stringify(parsed));
  const resolved = resolveReplica("fault" in one ? faulty(one.fault) : one.replica);
  assert.ok(resolved.ok, JSON.stringify(resolved));
  const [result] = await runCampaign({
    plan: [{ config: parsed.config, path: "short.json", seeds: [seed] }],
    command: resolved.command,
    jobs: 1,
    outDirectory: directory,
    // On a busy machine a replica may start late; that is not what these tests are about.
    strict: false,
    program: "keelson",
    producer: "test",
    display: { started: () => {}, finished: () => {} },
  });
  assert.ok(result !== undefined);
  return { result, failed: result.checks.filter(({ passed }) => !passed).map(({ name }) => name) };
}

export function untilGone(pid: number): Promise<void> {
  return eventually(`process ${pid} has exited`, () => assert.throws(() => process.kill(pid, 0)));
}
