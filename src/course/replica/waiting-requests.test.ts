import assert from "node:assert/strict";
import { test } from "node:test";
import type { RequestDatagram } from "../protocol.ts";
import { WaitingRequests } from "./waiting-requests.ts";

test("WaitingRequests keeps arrival order and ignores duplicate MIDs", () => {
  const waiting = new WaitingRequests();
  assert.deepEqual(
    ["A", "B", "A", "C"].map((MID) => waiting.add(get(MID), 0)),
    [true, true, false, true],
  );
  waiting.remove("A");
  assert.equal(waiting.add(get("A"), 0), false);
  assert.deepEqual(mids(waiting.list()), ["B", "C"]);
});

test("WaitingRequests.takeSince removes only requests that arrived by the given time", () => {
  const waiting = new WaitingRequests();
  for (const [at, MID] of ["A", "B", "C"].entries()) waiting.add(get(MID), at * 100);
  assert.deepEqual(mids(waiting.takeSince(-1)), []);
  assert.deepEqual(mids(waiting.takeSince(100)), ["A", "B"]);
  assert.deepEqual(mids(waiting.takeSince(100)), []);
  assert.deepEqual(mids(waiting.list()), ["C"]);
});

function get(MID: string): RequestDatagram {
  return { src: "0015", dst: "0000", leader: "FFFF", type: "get", MID, key: "K" };
}

function mids(requests: readonly RequestDatagram[]): string[] {
  return requests.map(({ MID }) => MID);
}
