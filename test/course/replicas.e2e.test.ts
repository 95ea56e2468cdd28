// Good and bad replicas, as processes: each must get the right verdict, and none may hang the run.
import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { RunResult } from "../../src/course/runner/index.ts";
import { findProgram, skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { type Case, type CaseResult, runCases, untilGone } from "./runs.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";

const cases = {
  primary: { fault: "none" },
  bare:
    findProgram("python3") !== undefined
      ? { replica: `python3 "${fileURLToPath(new URL("replicas/bare.py", import.meta.url))}"` }
      : { fault: "none" },
  noisy: { fault: "noisy" },
  spews: { fault: "spews" },
  dies: { fault: "dies" },
  "dies when probed": { fault: "dies-when-probed", config: { end_wait: 4 } },
  "dies at once": { replica: `"${process.execPath}" --no-such-flag` },
  "ignores SIGTERM": { fault: "ignores-sigterm", config: { events: [{ type: "kill_non_leader", time: 1 }] } },
  "leaves a process": { fault: "leaves-process" },
  "not UTF-8": { fault: "not-utf8" },
  garbage: { fault: "garbage" },
  restart: { fault: "persistent", config: { ...restartOfPrimary(), lifetime: 10, requests: 200, mix: 0.5 } },
  paused: { fault: "none", config: pauseOfPrimary() },
} satisfies Record<string, Case>;

const directory = temporaryDirectory();

describe(`replicas under the runner (KEELSON_SEED=${seed}, runs in ${directory})`, () => {
  let outcome: (name: keyof typeof cases) => CaseResult;

  before(async () => {
    outcome = await runCases(cases, { seed, directory });
  });

  test("the runner passes a primary that replicates its puts", () => {
    const { result, failed } = outcome("primary");
    assert.deepEqual(failed, []);
    assert.equal(result.statistics.totalMessages, 2 * result.statistics.puts);
    assert.deepEqual(result.statistics.leaders, ["0000"]);
    assert.equal(result.statistics.endToEndLatency.count, 60);
  });

  test("a replica that responds correctly but does not replicate fails the minimum message count", {
    skip: skipWithout("python3"),
  }, () => {
    const { result, failed } = outcome("bare");
    assert.deepEqual(failed, ["message floor"]);
    assert.equal(result.statistics.incorrect, 0);
    assert.equal(result.statistics.totalMessages, 0);
  });

  test("the log preserves multi-byte characters that are split across output chunks", () => {
    const { result, failed } = outcome("noisy");
    assert.deepEqual(failed, []);
    const log = readFileSync(path.join(result.directory ?? "", "run.log"), "utf8");
    assert.ok(log.includes("über ".repeat(200)));
    assert.ok(log.includes("→ ".repeat(200)));
    assert.ok(!log.includes("\ufffd"));
  });

  test("endless replica output neither hangs the run nor fills the disk", () => {
    const { result, failed } = outcome("spews");
    assert.deepEqual(failed, []);
    assert.ok(statSync(path.join(result.directory ?? "", "run.log")).size < 50_000_000);
  });

  test("the runner reports a replica crash with its exit status and last stderr line", () => {
    const { result, failed } = outcome("dies");
    assert.ok(failed.includes("replicas died"));
    assert.equal(result.statistics.died, 2);
    const verdict = result.verdicts.find(({ code }) => code === "died");
    assert.match(verdict?.text ?? "", /exit status 1.*out of ideas/);
  });

  test("a crash during the post-run probes is traced but does not affect the result", () => {
    const { result, failed } = outcome("dies when probed");
    assert.deepEqual(failed, ["incorrect answers", "linearizable"]);
    assert.equal(result.statistics.died, 0);
    const lines = readFileSync(path.join(result.directory ?? "", "trace.jsonl"), "utf8").split("\n");
    const events = lines.flatMap((line) => (line === "" ? [] : [JSON.parse(line)]));
    assert.ok(!events.some(({ type }) => type === "crash"));
    assert.ok(events.some(({ topic, text }) => topic === "probe" && /^0000 exited after the run/.test(text)));
    assert.partialDeepStrictEqual(events, [
      { type: "probe", outcome: "unanswered" },
      { type: "verdict", passed: false },
    ]);
  });

  test("when no replica is running, the run ends at once", () => {
    const { result, failed } = outcome("dies at once");
    assert.ok(failed.includes("replicas died"));
    assert.ok(codes(result).includes("no-replica-left"));
    assert.ok(result.durationMs < 8000, `${result.durationMs} ms`);
  });

  test("a replica that ignores SIGTERM is killed with SIGKILL and fails the run", () => {
    const { result, failed } = outcome("ignores SIGTERM");
    assert.deepEqual(failed, ["conduct"]);
    const accused = result.verdicts.filter(({ code }) => code === "ignored-sigterm").map(({ replica }) => replica);
    assert.deepEqual(accused.toSorted(), ["0000", "0001", "0002"]);
  });

  test("the runner kills a replica's detached child processes at the end of the run", {
    skip: !existsSync("/proc") && "needs Linux",
  }, async () => {
    const { result, failed } = outcome("leaves a process");
    assert.deepEqual(failed, []);
    const pids = ["0000", "0001", "0002"].map((id) =>
      Number(readFileSync(path.join(result.directory ?? "", `${id}.log`), "utf8")),
    );
    for (const pid of pids) await untilGone(pid);
  });

  test("the runner disconnects a replica that sends invalid UTF-8", () => {
    const { result, failed } = outcome("not UTF-8");
    assert.deepEqual(failed, ["incorrect answers", "replicas died"]);
    assert.equal(result.statistics.died, 2);
    assert.ok(codes(result).includes("not-utf8"));
  });

  test("the runner counts malformed datagrams as incorrect and quotes them", () => {
    const { result, failed } = outcome("garbage");
    assert.deepEqual(failed, ["incorrect answers"]);
    assert.equal(result.statistics.incorrect, 2 * 3 * result.statistics.puts);
    assert.match(result.verdicts.find(({ code }) => code === "incorrect-message")?.text ?? "", /not JSON: hello world/);
  });

  test("KEELSON_STATE_DIR is preserved across a replica restart", () => {
    const { result, failed } = outcome("restart");
    assert.equal(result.statistics.restarted, 1);
    // A get may return a put that was persisted but not acknowledged before the kill. The course counts that as
    // incorrect, although it is linearizable.
    assert.ok(!failed.includes("linearizable"));
    assert.ok(result.operations.some(({ invokedAt, outcome }) => invokedAt > 8000 && outcome === "ok"));
  });

  test("a paused replica process responds to queued requests after it resumes", () => {
    const { result, failed } = outcome("paused");
    assert.deepEqual(failed, []);
    assert.ok((result.statistics.endToEndLatency.max ?? 0) > 500);
    assert.equal(result.statistics.unansweredPuts, 0);
  });
});

function codes(result: RunResult): readonly string[] {
  return result.verdicts.map(({ code }) => code);
}

function restartOfPrimary(): object {
  const events = [
    { type: "kill", time: 2, replica: "0000" },
    { type: "restart", time: 2.2 },
  ];
  return { events };
}

function pauseOfPrimary(): object {
  return {
    events: [
      { type: "pause", time: 2, replica: "leader" },
      { type: "resume", time: 3 },
    ],
  };
}
