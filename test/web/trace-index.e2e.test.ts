// The trace viewer's index of sorted times gives the same counts as a scan of every message.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Recording } from "../../src/lab/explain/index.ts";
import { simulateSeed } from "../../src/lab/simulator/index.ts";
import { electionsOf, roleStateAfter } from "../../web/trace/event-state.ts";
import { countBefore, MessageIndex } from "../../web/trace/search/message-index.ts";
import { nextEvent } from "../../web/trace/search/navigation.ts";
import { OperationIndex } from "../../web/trace/search/operation-index.ts";
import { REPLICAS, Run } from "../course/explain/events.ts";
import { recordingOf } from "../lab/explain/recordings.ts";

const recording = new Recording();
simulateSeed("1", { voters: 3, trace: (event) => recording.add(event) });

test("the message and operation indexes count a time range correctly, with and without a search", () => {
  const messages = new MessageIndex(recording);
  const operations = new OperationIndex(recording);
  const found = new Uint8Array(recording.eventCount + 1);
  for (let event = 0; event < found.length; event += 3) found[event] = 1;
  for (const [from, to] of [
    [0, recording.endMs + 1],
    [recording.endMs / 3, recording.endMs / 2],
    [1000, 1005],
  ] as const) {
    for (const search of [undefined, found]) {
      const rows = messages.rowsIn({ from, to }, search);
      assert.equal(messages.count({ from, to }, search), rows.length);
      const { sent } = messages.timesOf(search);
      const inside = rows.filter((row) => (recording.messages.sentAt.values[row] ?? 0) >= from);
      assert.equal(
        sent.reduce((sum, times) => sum + countBefore(times, to) - countBefore(times, from), 0),
        inside.length,
      );
    }
    assert.equal(operations.count({ from, to }), operations.operationsIn({ from, to }).length);
  }
  assert.ok(messages.count({ from: 0, to: recording.endMs }, found) < messages.count({ from: 0, to: recording.endMs }));
});

test("trace navigation uses roles inferred from messages, not the course runner's guess of the leader", () => {
  const run = new Run().elect(1, "0000", ["0001", "0002"], { term: 1 });
  const roles = ["follower", "leader", "follower"] as const;
  for (const role of roles) run.event({ type: "state", at: 2, replica: "0000", role });
  const format = { format: "keelson-trace", version: 1, producer: "keelson", name: "simple-1", seed: "1" } as const;
  const course = recordingOf([{ type: "run", at: 0, ...format, replicas: REPLICAS, clients: [] }, ...run.events]);
  course.complete();
  assert.deepEqual(roleStateAfter(course, "0000", course.eventCount), { role: "leader", term: 1 });
  assert.deepEqual(
    [...electionsOf(course)].map((event) => course.event(event).at),
    [1002],
  );
  assert.equal(nextEvent(course, course.eventCount - roles.length, { goal: "event", direction: 1 }), undefined);
});
