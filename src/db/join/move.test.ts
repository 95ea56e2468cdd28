import assert from "node:assert/strict";
import { test } from "node:test";
import { decideMove } from "./move.ts";
import type { IdentifiedReport, MovedReport, PeerReport } from "./reports.ts";

const moved = (id: bigint, more: Partial<MovedReport> = {}): MovedReport => ({
  type: "moved",
  clusterId: 7n,
  mover: { id, moveId: 16n * id, from: [`http://old${id}`], to: [`http://new${id}`] },
  voters: [1n, 2n, 4n],
  lastTerm: 2,
  lastIndex: 10,
  commitIndex: 9,
  ...more,
});
const member = (more: Partial<IdentifiedReport>): PeerReport => ({
  type: "member",
  clusterId: 7n,
  members: [],
  voters: [],
  isLeader: false,
  hasLeader: false,
  appliedIndex: 0,
  servesJoin: true,
  ...more,
});

function decide(self: MovedReport, ...reports: readonly (PeerReport | undefined)[]) {
  return decideMove(
    self,
    reports.map((report) => ({ peer: { name: "", peerUrls: [] }, isSeed: true, report })),
  );
}

test("after all peer URLs change, every voter computes the same epoch, regardless of learners", () => {
  assert.equal(decide(moved(1n), moved(2n), moved(4n))?.epoch, 112n);
  assert.equal(decide(moved(4n), moved(8n), moved(1n), moved(2n), moved(2n))?.epoch, 112n);
});

test("cluster relocation waits if a voter is missing, has another epoch, or runs as two copies", () => {
  assert.equal(decide(moved(1n), moved(2n), undefined), undefined);
  assert.equal(decide(moved(1n), moved(2n), moved(4n, { epoch: 5n })), undefined);
  assert.equal(
    decide(moved(1n), moved(2n), moved(4n), moved(4n, { mover: { ...moved(4n).mover, moveId: 3n } })),
    undefined,
  );
  assert.equal(decide(moved(1n, { voters: [] })), undefined);
});

test("cluster relocation takes the voters from the newest log, and is blocked by a newer unmoved member", () => {
  const alone = moved(1n, { voters: [1n], lastIndex: 3 });
  assert.equal(decide(alone)?.epoch, 16n);
  assert.equal(decide(alone, moved(2n)), undefined);
  assert.equal(decide(alone, member({ appliedIndex: 4 })), undefined);
  assert.equal(decide(alone, member({ isLeader: true })), undefined);
});

test("a late voter adopts a relocated cluster's epoch only if the relocation included its data directory", () => {
  const relocation = [moved(1n).mover, moved(2n).mover];
  assert.equal(decide(moved(1n), member({ epoch: 5n, relocation }))?.epoch, 5n);
  assert.equal(
    decide(moved(1n, { mover: { ...moved(1n).mover, moveId: 3n } }), member({ epoch: 5n, relocation })),
    undefined,
  );
});

test("a moved member resumes only if a newer membership of its own epoch lists its new URL", () => {
  const members = [{ id: 1n, name: "a", peerUrls: ["http://new1"], clientUrls: [], isLearner: false }];
  const resumed = { type: "resume", epoch: undefined, relocation: undefined };
  assert.deepEqual(decide(moved(1n), member({ members, appliedIndex: 10 })), resumed);
  assert.equal(decide(moved(1n), member({ members, appliedIndex: 9 })), undefined);
  assert.equal(decide(moved(1n), member({ members, appliedIndex: 10, epoch: 5n })), undefined);
});
