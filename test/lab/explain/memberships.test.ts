// Tests that spare machines in a trace are not members, and don't count towards a majority.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventText, plainText } from "../../../src/lab/explain/index.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";
import { recordingOf } from "./recordings.ts";

const THREE = { voters: ["n1", "n2", "n3"] };
const START: readonly TraceEvent[] = [
  { type: "state", at: 0, replica: "n4", role: "follower", term: 0, membership: { voters: [] } },
  { type: "state", at: 0, replica: "n1", role: "follower", term: 0, membership: THREE },
  { type: "state", at: 0, replica: "n2", role: "follower", term: 0, membership: THREE },
  { type: "state", at: 10, replica: "n1", role: "leader", term: 1 },
];

test("a machine is a member while the newest leader lists it", () => {
  const added = { ...THREE, learners: ["n4"] };
  const { memberships } = recordingOf([
    ...START,
    { type: "state", at: 20, replica: "n1", membership: added },
    { type: "state", at: 30, replica: "n2", role: "leader", term: 2 },
    { type: "state", at: 40, replica: "n1", membership: { voters: [...THREE.voters, "n4"] } },
  ]);
  assert.deepEqual(
    [5, 25, 35, 45].map((ms) => memberships.has("n4", ms)),
    [false, true, false, false],
  );
  assert.equal(recordingOf([]).memberships.has("n4", 5), true);
});

test("two of three voters are a majority, however many spare machines are on the other side", () => {
  const others = ["n3", "n4", "n5"];
  const spare = { type: "state", at: 10, role: "follower" } as const;
  const rest = ["n3", "n5"].map((replica) => ({ ...spare, replica }));
  const recording = recordingOf([...START, ...rest, { type: "partition", at: 20, groups: [["n1", "n2"], others] }]);
  assert.deepEqual(recording.cutOffAt(20).toSorted(), others);
  assert.equal(plainText(eventText(recording, recording.eventCount)), "n3, n4 and n5 are cut off");
});
