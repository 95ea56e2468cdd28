// Up to where a member forgets its log.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CrashDisk } from "../../../lab/simulator/index.ts";
import { type Entry, membershipOf, RaftNode } from "../../../raft/index.ts";
import { Wal } from "../../wal/index.ts";
import { LogCompactor } from "./log-compactor.ts";

const ADDED_AT = 5;

/**
 * A member that was added with entry 5 and has applied everything up to `applied`, with limits that always want a
 * compaction.
 */
function joined(applied: number): LogCompactor {
  const entries = Array.from({ length: applied }, (_, at): Entry => {
    const place = { index: at + 1, term: 1 };
    if (place.index !== ADDED_AT) return { ...place, type: "no-op" };
    return { ...place, type: "membership", membership: membershipOf(["a", "b", "c"], ["d"]) };
  });
  const hardState = { currentTerm: 1, votedFor: undefined, commitIndex: applied };
  const storage = { membership: membershipOf([]), hardState, entries, lastApplied: applied };
  const disk = new CrashDisk();
  const { wal, repairs } = Wal.open(disk, { identity: { clusterId: 1n, memberId: 4n }, nonce: 1 });
  for (const operation of repairs.operations) disk.run(operation);
  const written = wal.append([{ snapshot: undefined, entries, hardState }]);
  for (const operation of written?.operations ?? []) disk.run(operation);
  written?.done();
  return new LogCompactor(new RaftNode({ id: "d", seed: "1" }, storage, 0), wal, {
    snapshotCount: 1,
    keepEntries: 0,
    logBytesMax: Number.MAX_SAFE_INTEGER,
  });
}

const store = { engine: "a", isStreaming: false, beganFull: false, freeBytes: Number.POSITIVE_INFINITY };

test("a member that joined later keeps its log until it knows the voters", () => {
  assert.equal(joined(ADDED_AT - 1).start({ ...store, durableIndex: ADDED_AT - 1 }), undefined);
  assert.equal(joined(ADDED_AT + 2).start({ ...store, durableIndex: ADDED_AT - 1 }), undefined);
  assert.notEqual(joined(ADDED_AT).start({ ...store, durableIndex: ADDED_AT }), undefined);
});
