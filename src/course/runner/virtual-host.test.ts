import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryPrimary } from "../../../test/course/replicas/memory-primary.ts";
import { type CourseConfig, parseConfig, runVirtually } from "./index.ts";

const config = configOf({ lifetime: 30, replicas: 5, requests: 300, mix: 0.2 });

test("runVirtually passes a primary that replicates every put, and is deterministic", () => {
  const run = () => runVirtually({ config, seed: "7", makeReplica: (options) => new MemoryPrimary(options) });
  const result = run();
  assert.deepEqual(
    result.checks.filter(({ passed }) => !passed),
    [],
  );
  assert.equal(result.statistics.totalMessages, 4 * result.statistics.puts);
  assert.equal(result.durationMs, 37_000);
  assert.deepEqual(result, run());
});

test("runVirtually generates different requests for different seeds", () => {
  const keys = (seed: string) =>
    runVirtually({ config, seed, makeReplica: (options) => new MemoryPrimary(options) }).operations.map(
      ({ key }) => key,
    );
  assert.notDeepEqual(keys("1"), keys("2"));
});

test("a primary that does not replicate fails the minimum message count check", () => {
  const result = runVirtually({ config, seed: "1", makeReplica: (options) => new NonReplicatingPrimary(options) });
  assert.deepEqual(
    result.checks.filter(({ passed }) => !passed).map(({ name }) => name),
    ["message floor"],
  );
});

test("a paused virtual replica responds to queued requests after it resumes", () => {
  const paused = configOf({
    lifetime: 10,
    replicas: 3,
    requests: 100,
    events: [
      { type: "pause", time: 2, replica: "0000" },
      { type: "resume", time: 4 },
    ],
  });
  const result = runVirtually({ config: paused, seed: "1", makeReplica: (options) => new MemoryPrimary(options) });
  assert.equal(result.statistics.unansweredPuts + result.statistics.unansweredGets, 0);
  assert.ok((result.statistics.endToEndLatency.max ?? 0) > 1000);
});

test("the checks detect that a restarted virtual replica lost its in-memory data", () => {
  const restarted = configOf({
    lifetime: 10,
    replicas: 3,
    requests: 100,
    mix: 0.5,
    events: [
      { type: "kill", time: 4, replica: "0000" },
      { type: "restart", time: 5 },
    ],
  });
  const result = runVirtually({ config: restarted, seed: "1", makeReplica: (options) => new MemoryPrimary(options) });
  const failed = result.checks.filter(({ passed }) => !passed).map(({ name }) => name);
  assert.ok(failed.includes("linearizable"));
  assert.ok(failed.includes("incorrect answers"));
  assert.equal(result.statistics.restarted, 1);
});

class NonReplicatingPrimary extends MemoryPrimary {
  override send(dst: string, type: string, fields?: object): void {
    if (type !== "copy") super.send(dst, type, fields);
  }
}

function configOf(settings: object): CourseConfig {
  const benchmarks = { total_msgs: [2000, 3000, 5000], failures: [0, 1, 2], duplicates: [0, 2, 5] };
  const result = parseConfig(JSON.stringify({ ...settings, tests: { benchmarks } }), { file: "test.json" });
  assert.ok(result.ok, JSON.stringify(result));
  return result.config;
}
