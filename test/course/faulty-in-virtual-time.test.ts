// Replicas with one bug each, in virtual time: each must get the right verdict, and none may hang the run.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfig, type RunResult, runVirtually } from "../../src/course/runner/index.ts";
import { MemoryPrimary, type Received } from "./replicas/memory-primary.ts";
import { configText } from "./runs.ts";

test("a correct in-memory primary passes all course checks", () => {
  const result = run(MemoryPrimary);
  assert.deepEqual(failedChecks(result), []);
  assert.equal(result.statistics.totalMessages, 2 * result.statistics.puts);
});

test("duplicate responses lower the score but do not fail the run", () => {
  class AnswersTwice extends MemoryPrimary {
    override put(request: Received): void {
      super.put(request);
      this.answer(request, "ok");
    }
  }
  const result = run(AnswersTwice);
  assert.deepEqual(failedChecks(result), []);
  assert.equal(result.statistics.duplicates, result.statistics.puts);
  assert.equal(result.scores.find(({ metric }) => metric === "duplicates")?.tier, "none");
  assert.ok(codes(result).includes("duplicate-answer"));
});

test("responding to an already redirected MID fails the incorrect answers check", () => {
  class AnswersAfterRedirect extends MemoryPrimary {
    override receive(message: Received, now: number): void {
      super.receive(message, now);
      if (!this.isPrimary && message.type !== "copy") this.answer(message, "ok", { value: "" });
    }
  }
  const result = run(AnswersAfterRedirect);
  assert.deepEqual(failedChecks(result), ["incorrect answers"]);
  assert.equal(result.statistics.incorrect, result.statistics.redirects);
  assert.ok(codes(result).includes("incorrect-answer"));
});

test("a stale read fails the incorrect answers and linearizability checks", () => {
  class NeverOverwrites extends MemoryPrimary {
    override put(request: Received): void {
      const earlier = this.store.get(String(request["key"]));
      super.put(request);
      if (earlier !== undefined) this.store.set(String(request["key"]), earlier);
    }
  }
  const result = run(NeverOverwrites);
  assert.deepEqual(failedChecks(result), ["incorrect answers", "linearizable"]);
  assert.equal(result.statistics.incorrectGets, result.statistics.incorrect);
});

test("with shared keys, the linearizability check detects stale reads across clients", () => {
  class StaleBackups extends MemoryPrimary {
    override leader = "FFFF";
    readonly #late: { readonly due: number; readonly copy: Received }[] = [];

    override receive(message: Received, now: number): void {
      if (message.type === "copy") this.#late.push({ due: now + 1000, copy: message });
      else if (message.type === "get") this.get(message);
      else super.receive(message, now);
    }

    override tick(now: number): void {
      while ((this.#late[0]?.due ?? now) < now) {
        const { copy } = this.#late.shift() ?? {};
        this.store.set(String(copy?.["key"]), String(copy?.["value"]));
      }
    }
  }
  const result = run(StaleBackups, { shared_keys: 2, requests: 120, mix: 0.6 });
  assert.deepEqual(failedChecks(result), ["linearizable"]);
  assert.equal(new Set(result.operations.map(({ key }) => key)).size, 2);
});

test("a packet storm stops the run early, which then fails the state stored check", () => {
  class Floods extends MemoryPrimary {
    override receive({ type }: Received): void {
      if (type !== "storm") for (let count = 0; count < 1000; count++) this.send("FFFF", "storm");
    }
  }
  const result = run(Floods);
  assert.deepEqual(failedChecks(result), ["state stored"]);
  assert.match(result.verdicts.find(({ code }) => code === "packet-storm")?.text ?? "", /000\d sent \d+/);
  assert.ok(result.durationMs < 4000, `${result.durationMs} ms`);
});

test("a redirect loop stops the run early with a redirect-storm verdict", () => {
  class Bounces extends MemoryPrimary {
    override leader = "FFFF";

    override receive(message: Received): void {
      this.answer(message, "redirect");
    }
  }
  const result = run(Bounces, { max_packets: 200 });
  assert.ok(failedChecks(result).includes("conduct"));
  assert.ok(codes(result).includes("redirect-storm"));
  assert.ok(result.durationMs < 8000, `${result.durationMs} ms`);
});

test("a run with unresponsive replicas finishes and reports all puts as unanswered", () => {
  class Hangs extends MemoryPrimary {
    override receive(): void {}
  }
  const result = run(Hangs);
  assert.ok(failedChecks(result).includes("unanswered puts"));
  assert.ok(failedChecks(result).includes("state stored"));
  assert.ok(result.scores.every(({ tier }) => tier === "none"));
  assert.equal(result.statistics.unansweredPuts, result.statistics.puts);
});

function run(Replica: typeof MemoryPrimary, settings: object = {}): RunResult {
  const parsed = parseConfig(configText(settings), { file: "short.json" });
  assert.ok(parsed.ok, JSON.stringify(parsed));
  return runVirtually({ config: parsed.config, seed: "1", makeReplica: (options) => new Replica(options) });
}

function failedChecks({ checks }: RunResult): readonly string[] {
  return checks.filter(({ passed }) => !passed).map(({ name }) => name);
}

function codes({ verdicts }: RunResult): readonly string[] {
  return verdicts.map(({ code }) => code);
}
