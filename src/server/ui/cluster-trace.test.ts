import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../base/index.ts";
import { traceOf } from "./cluster-trace.ts";
import type { MemberRecording, Note } from "./recorder.ts";

const lead = (at: number, id: string): Note => ["state", at, id === "a" ? "leader" : "follower", 2, "a", 7, 7, 7, 2];
const append = (type: "send" | "deliver", at: number, peer: string, key: string): Note => [
  type,
  at,
  peer,
  "AppendEntries",
  2,
  key,
  "8 to 8, commit 7",
];

/** Member a at 100,000 ms on our clock, b on one that is 50,000 ms behind. */
function events(
  ofA: MemberRecording,
  ofB: MemberRecording | undefined,
  { isUnrecorded = false } = {},
): readonly Record<string, unknown>[] {
  const members = [
    { id: "a", name: "m1", recording: ofA, offset: 0 },
    { id: "b", name: "m2", recording: ofB, offset: 50_000, isUnrecorded },
  ];
  const log = { entryAt: () => undefined, keysUpTo: 0 };
  const text = runAllSteps(traceOf(members, { now: 100_000, date: 0, version: "1", log }));
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

test("the cluster trace pairs messages across clocks, and never shows a delivery before its send", () => {
  const a = {
    now: 100_000,
    begin: 0,
    notes: [lead(500, "a"), append("send", 80_000, "b", "1"), append("send", 80_010, "b", "2")],
  };
  const b = { now: 50_000, begin: 0, notes: [lead(400, "b"), append("deliver", 29_999, "a", "1")] };
  const found = events(a, b).filter(({ type }) => type !== "state" && type !== "run");
  assert.deepEqual(
    found.map(({ type, at, from, to }) => [type, at, from, to]),
    [
      ["send", 10_000, "m1", "m2"],
      ["deliver", 10_000.01, "m1", "m2"],
    ],
    "the unpaired second message is omitted",
  );
});

test("the cluster trace infers a down member's state from its peers, and shows messages to it as dropped", () => {
  const notes = [
    lead(500, "a"),
    append("deliver", 85_000, "b", "1"),
    append("send", 84_000, "b", "2"),
    append("send", 90_000, "b", "3"),
  ];
  const found = events({ now: 100_000, begin: 0, notes }, undefined);
  const ofB = found.filter(({ replica }) => replica === "m2").map(({ type, at, role }) => [type, at, role]);
  assert.deepEqual(ofB, [
    ["state", 0, "follower"],
    ["kill", 15_000, undefined],
  ]);
  const messages = found.filter(({ id }) => id !== undefined).map(({ type, at }) => [type, at]);
  assert.deepEqual(messages, [
    ["send", 20_000],
    ["drop", 20_000.01],
  ]);
  const ofUnrecorded = events({ now: 100_000, begin: 0, notes }, undefined, { isUnrecorded: true });
  assert.ok(!ofUnrecorded.some(({ type }) => type === "kill" || type === "drop"), "the member is up");
});
