// Tests that Traffic distinguishes elections from heartbeats, however the replicas fill in the `leader` field.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaIds } from "../protocol.ts";
import { Traffic } from "./traffic.ts";

/** Simulates the election of 0000 and one heartbeat, with the given message types and `leader` fields. */
function elected({ ask, askNames, beat, beatNames }: Record<"ask" | "askNames" | "beat" | "beatNames", string>) {
  const ids = replicaIds(5);
  const traffic = new Traffic(ids);
  let now = 0;
  const send = (src: string, type: string, leader: string, dst = "FFFF") => {
    now += dst === "FFFF" ? 200 : 1;
    traffic.recordReportedLeader(src, leader);
    traffic.recordPeerMessage(src, { message: { src, dst, leader, type }, bytes: 100 }, now);
  };
  send("0000", ask, askNames);
  for (const id of ids) traffic.recordReportedLeader(id, "0000");
  send("0000", beat, beatNames);
  return { traffic, send };
}

const USUAL = { ask: "rv", askNames: "FFFF", beat: "ae", beatNames: "0000" };

for (const [habit, change] of Object.entries({
  "conventional leader fields": {},
  "candidates that name themselves": { askNames: "0000" },
  "leaders that send FFFF as the leader": { beatNames: "FFFF" },
  "one type for all messages": { beat: "rv" },
})) {
  test(`Traffic counts one election and one heartbeat with ${habit}`, () => {
    const { traffic } = elected({ ...USUAL, ...change });
    assert.deepEqual(traffic.activityOf("0000"), { messages: 8, campaigns: 1, heartbeats: 1, lastActedAsLeader: true });
  });
}

test("Traffic detects an election by a deposed leader that still reports itself as the leader", () => {
  const { traffic, send } = elected(USUAL);
  for (const id of ["0001", "0002", "0003"]) traffic.recordReportedLeader(id, "0001");
  send("0000", "rv", "0000");
  assert.deepEqual([traffic.activityOf("0000").campaigns, traffic.latestLeader(["0000"])], [2, undefined]);
});

test("Traffic does not count replies to three replicas as an election if all messages have one type", () => {
  const { traffic, send } = elected({ ...USUAL, beat: "rv" });
  for (const to of ["0000", "0002", "0003"]) send("0001", "rv", "0000", to);
  send("0001", "rv", "FFFF", "0002");
  assert.equal(traffic.activityOf("0001").campaigns, 0);
});

for (const [field, isValue] of [
  [700001, true],
  ["write 5 700001", true],
  ["700001.000000", true],
  ["\u0006700001", true],
  ["5%3D700001", true],
  [1767000012345, false],
  [1767225600.700001, false],
  [700001.25, false],
  ["2026-01-01T12:30:05.700001Z", false],
] as const) {
  test(`the field ${JSON.stringify(field)} ${isValue ? "carries" : "does not carry"} the value 700001`, () => {
    const traffic = new Traffic(replicaIds(5));
    const sentTo = traffic.track("0000", "700001");
    traffic.recordPeerMessage(
      "0000",
      { message: { src: "0000", dst: "0001", leader: "0000", type: "ae", field }, bytes: 100 },
      0,
    );
    assert.equal(sentTo.has("0001"), isValue);
  });
}
