// The simulator's traces: every line parses, and the events are consistent.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StatisticsCounter } from "../../../src/lab/analysis/index.ts";
import { simulateSeed } from "../../../src/lab/simulator/index.ts";
import { RunState, TraceReader, TraceWriter } from "../../../src/lab/trace/index.ts";
import { searchSeeds } from "../../support/seed-range.ts";

for (const seed of ["1", "2", "3"]) {
  test(`seed ${seed}: the trace parses, each term has one leader, and commit indexes are within the log`, () => {
    const reader = new TraceReader();
    const counter = new StatisticsCounter();
    const state = new RunState();
    const told = { log: 0, persist: 0 };
    const writer = new TraceWriter((line) => {
      const result = reader.read(line);
      assert.ok(result.kind === "event" || result.kind === "keyframe", `${line}\n${JSON.stringify(result)}`);
      if (result.kind !== "event") return;
      counter.add(result.event, result.number);
      state.apply(result.event);
      if (result.event.type === "state" && result.event.log !== undefined) told.log += 1;
      if (result.event.type === "persist") told.persist += 1;
    });
    simulateSeed(seed, { voters: 3, trace: (event) => writer.write(event) });

    const { leaders, operations, messages } = counter.summarize();
    assert.ok(told.log > 10 && told.persist > 10);
    assert.ok(messages.sent > 500 && messages.heartbeats > 0, JSON.stringify(messages));
    assert.ok(Object.values(operations).some(({ ok }) => ok > 0));
    const terms = leaders.map(({ term }) => term);
    assert.equal(new Set(terms).size, terms.length, `a term has one leader, once: ${JSON.stringify(leaders)}`);
    for (const [id, { commitIndex = 0, lastIndex = 0, status }] of Object.entries(state.view().replicas)) {
      if (status === "up") assert.ok(commitIndex <= lastIndex, `${id}: commit ${commitIndex}, last ${lastIndex}`);
    }
  });
}

test("simulator traces record crashes, restarts and timers, and drop log entries lost in a crash", async () => {
  const wanted = ["restart", "kill", "partition", "election", "check quorum", "persist lost", "persist failed"];
  const missing = new Set(wanted);
  await searchSeeds(wanted.join(", "), 200, (seed) => {
    const state = new RunState();
    simulateSeed(`${seed}`, {
      trace: (event) => {
        if ("replica" in event && (event.type === "restart" || event.type === "state")) {
          const dead = state.view().replicas[event.replica ?? ""]?.status === "dead";
          assert.equal(
            dead,
            event.type === "restart",
            `seed ${seed}: a dead replica restarts before it reports any state`,
          );
        }
        state.apply(event);
        const what = "phase" in event ? `${event.type} ${event.phase}` : "timer" in event ? event.timer : event.type;
        missing.delete(what);
      },
    });
    const views = Object.values(state.view().replicas).filter(({ status }) => status === "up");
    const committed = new Map<number, number>();
    for (const { log, commitIndex = 0, lastIndex = 0, durable } of views) {
      assert.ok((durable?.lastIndex ?? 0) <= lastIndex, `seed ${seed}: the durable index is within the log`);
      for (const { index, term } of log?.entries ?? []) {
        if (index > commitIndex) continue;
        assert.equal(term, committed.get(index) ?? term, `seed ${seed}: entry ${index}`);
        committed.set(index, term);
      }
    }
    return seed >= 8 && missing.size === 0;
  });
});
