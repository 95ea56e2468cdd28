// Tests explanations of traces that the simulator no longer or never writes: those of real processes, whose clients
// overlap and whose state reports lag, and those of earlier releases.
import assert from "node:assert/strict";
import { test } from "node:test";
import { why } from "../../../src/lab/explain/index.ts";
import { OTHERS, Run, recorded } from "../../course/explain/events.ts";
import { stepsOf } from "./recordings.ts";

/** The explanation of the role of 0000 at the end of a run. */
function whyLeader({ events }: Run): readonly string[] {
  const recording = recorded(events);
  recording.complete();
  return stepsOf(why(recording, { kind: "role", replica: "0000", event: recording.eventCount }));
}

test("a response is matched with its own request, if a client has several pending", () => {
  const run = new Run().elect(1, "0000", OTHERS, { term: 1 });
  const answerFirst = run.ask(2, "put", { to: "0000", value: "a" });
  const answerSecond = run.ask(2.001, "put", { to: "0001", value: "b" });
  answerFirst(2.01);
  answerSecond(2.02);
  const recording = recorded(run.events);
  assert.deepEqual(
    [1, 2].map((operation) => stepsOf(why(recording, { kind: "operation", operation }))),
    [
      ["2.010 0000 answered, 10 ms after the request", "2.000 0015 sent the request"],
      ["2.020 0001 answered, 19 ms after the request", "2.001 0015 sent the request"],
    ],
  );
});

test("the votes of an earlier term are not counted, in a trace with only messages", () => {
  const run = new Run().elect(1, "0000", ["0004"], { term: 1 }).elect(2, "0000", ["0001", "0002"], { term: 2 });
  assert.equal(whyLeader(run)[0], "2.001 0001 and 0002 voted for it: 3 of 5 votes, including its own");
});

test("votes count although they are traced before the candidate's state report", () => {
  const state = { type: "state", replica: "0000", term: 1 } as const;
  const run = new Run().elect(1, "0000", ["0001", "0002"], { term: 1, leads: false });
  run.event({ ...state, at: 1.01, role: "candidate" }).event({ ...state, at: 1.011, role: "leader" });
  assert.equal(whyLeader(run)[0], "1.011 0001 and 0002 voted for it: 3 of 5 votes, including its own");
});

test("a victory counts although it is traced before the end of a pause", () => {
  const run = new Run()
    .event({ type: "pause", at: 1, replica: "0001" })
    .event({ type: "state", at: 2, replica: "0001", role: "leader", term: 1 })
    .event({ type: "resume", at: 2, replica: "0001" })
    .event({ type: "kill", at: 3, replica: "0001" })
    .elect(4, "0000", ["0002", "0003"], { term: 2, leads: false })
    .event({ type: "state", at: 4.002, replica: "0000", role: "leader", term: 2 });
  assert.equal(whyLeader(run).at(-1), "3.000 0001, the leader of term 1, crashed at 3.000 s");
});
