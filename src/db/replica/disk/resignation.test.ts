import assert from "node:assert/strict";
import { test } from "node:test";
import { membershipOf, type ProgressStatus } from "../../../raft/index.ts";
import type { DiskFault } from "./disk-health.ts";
import { nextResignationStep } from "./resignation.ts";

interface Situation {
  readonly tried?: readonly string[];
  readonly isResting?: boolean;
  readonly transferTarget?: string;
  readonly c?: Partial<ProgressStatus>;
}

/** Returns the next resignation step of leader a. Follower c has a higher match index than b. */
function step(fault: DiskFault, { tried = [], isResting = false, transferTarget, c }: Situation = {}): string {
  const sound = { nextIndex: 10, state: "replicate", misses: 0 } as const;
  const progress = new Map<string, ProgressStatus>([
    ["b", { ...sound, matchIndex: 8 }],
    ["c", { ...sound, matchIndex: 9, ...c }],
  ]);
  const status = { progress, transferTarget, membership: membershipOf(["a", "b", "c"]) };
  const next = nextResignationStep({ fault, status, tried, isResting });
  return next.type === "transfer" ? `to ${next.to}` : next.type;
}

test("a leader with a hung WAL tries one leadership transfer, and then steps down", () => {
  assert.equal(step("log hangs", { isResting: true }), "to c");
  assert.equal(step("log hangs", { tried: ["c"], transferTarget: "c" }), "stay");
  assert.equal(step("log hangs", { tried: ["c"] }), "step-down");
});

test("a leader with a slow WAL or hung store tries a transfer to each voter, then backs off and keeps leading", () => {
  for (const fault of ["log is slow", "store hangs"] as const) {
    const steps = [[], ["c"], ["c", "b"]].map((tried) => step(fault, { tried }));
    assert.deepEqual(steps, ["to c", "to b", "give-up"]);
    assert.equal(step(fault, { isResting: true }), "stay");
  }
});

test("a leader with a hung WAL keeps leading if the other members cannot form a quorum", () => {
  for (const c of [{ misses: 1 }, { fault: "lost-log" as const }]) {
    assert.equal(step("log hangs", { c }), "stay");
    assert.equal(step("log hangs", { c, tried: ["b"] }), "stay");
    assert.equal(step("store hangs", { c }), "to b");
  }
});
