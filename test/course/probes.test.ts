// Tests the probes (which re-read keys after a run with wrong gets) and the trace's final verdict, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfig, runVirtually } from "../../src/course/runner/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import { MemoryPrimary, type Received } from "./replicas/memory-primary.ts";
import { configText } from "./runs.ts";

/** The end of each run, in ms. */
const END = 7000;

/** Keeps every put, but its first two gets return nothing. */
class MissesTwice extends MemoryPrimary {
  #gets = 0;

  override get(request: Received): void {
    if (++this.#gets > 2) super.get(request);
    else this.answer(request, "ok", { value: "" });
  }
}

test("a run without a wrong get has no probes, and its verdict is the last event", () => {
  const { result, events, after } = run(MemoryPrimary);
  assert.deepEqual(after, [events.at(-1)]);
  assert.partialDeepStrictEqual(after, [{ type: "verdict", passed: true, endedAt: result.durationMs }]);
});

test("post-run probes re-read each key that returned a wrong value, and find the stored value", () => {
  const { result, probes, after } = run(MissesTwice);
  const wrong = result.operations.filter(({ type, value }) => type === "get" && value === "");
  assert.deepEqual(new Set(probes.map(({ key }) => key)), new Set(wrong.map(({ key }) => key)));
  for (const { key, value, acknowledged, replica } of probes) {
    const put = result.operations.findLast((one) => one.type === "put" && one.key === key);
    assert.deepEqual([value, acknowledged, replica], [put?.value, put?.value, "0000"]);
  }
  assert.deepEqual(
    after.map(({ type }) => type),
    ["annotation", ...probes.map(() => "probe"), "verdict"],
  );
  const verdict = after.at(-1);
  assert.ok(verdict?.type === "verdict" && !verdict.passed);
  assert.deepEqual(
    verdict.failed.map(({ name }) => name),
    ["incorrect answers", "linearizable"],
  );
});

test("with shared keys, post-run probes re-read the non-linearizable keys", () => {
  const { probes } = run(MissesTwice, { shared_keys: 1 });
  assert.deepEqual(
    probes.map(({ outcome }) => outcome),
    ["ok"],
  );
});

test("post-run probes heal the network, resume paused replicas and follow redirects", () => {
  // After the run 0000 sends clients to 0001, which serves them only once it has heard from 0002.
  class HandsOver extends MissesTwice {
    #hasHeard = false;

    override receive(message: Received, now: number): void {
      if (now < END) super.receive(message, now);
      else if (message.type === "ping") this.#hasHeard = true;
      else if (message.type !== "get") return;
      else if (this.id === "0001" && this.#hasHeard) this.answer(message, "ok", { value: "from 0001" });
      else this.answer(message, "redirect", { leader: "0001" });
    }

    override tick(now: number): void {
      if (this.id === "0002" && now > END) this.send("0001", "ping");
    }
  }
  const events = [
    { type: "part_oneway", time: 1, from: ["0002"], to: "others" },
    { type: "pause", time: 4.99, replica: "0002" },
  ];
  const { probes } = run(HandsOver, { drops: 1, events });
  assert.deepEqual(new Set(probes.map(({ value }) => value)), new Set(["from 0001"]));
});

test("misbehaving replicas cannot make post-run probes hang or change the run's result", () => {
  const misdeeds: Record<string, (replica: MemoryPrimary, request: Received) => void> = {
    silence: () => {},
    bouncing: (replica, request) => replica.answer(request, "redirect", { leader: "FFFF" }),
    "an unknown MID": (replica, request) => replica.answer({ ...request, MID: "X" }, "ok"),
    "a broken message": (replica) => replica.send("nowhere", "x"),
    "a storm": (replica) => replica.send("FFFF", "storm"),
  };
  const expected = run(MissesTwice).result;
  for (const [name, misdeed] of Object.entries(misdeeds)) {
    class Misbehaves extends MissesTwice {
      override receive(message: Received, now: number): void {
        if (now < END) super.receive(message, now);
        else misdeed(this, message);
      }
    }
    const { result, probes } = run(Misbehaves);
    assert.deepEqual(result, expected, name);
    assert.deepEqual(new Set(probes.map(({ outcome }) => outcome)), new Set(["unanswered"]), name);
    assert.ok(Math.max(...probes.map(({ at }) => at)) <= END + 5000, name);
  }
});

function run(Replica: typeof MemoryPrimary, settings: object = {}) {
  const text = configText({ start_wait: 1, lifetime: 5, end_wait: 1, ...settings });
  const parsed = parseConfig(text, { file: "short.json" });
  assert.ok(parsed.ok, JSON.stringify(parsed));
  const events: TraceEvent[] = [];
  const result = runVirtually({
    config: parsed.config,
    seed: "1",
    makeReplica: (options) => new Replica(options),
    observe: (event) => events.push(event),
  });
  const after = events.filter(({ at }) => at >= END);
  return { result, events, after, probes: events.filter((event) => event.type === "probe") };
}
