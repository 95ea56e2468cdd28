// Tests follower progress: flow control compared with a simple model, and invariants under any sequence of responses.
import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import "../../test/support/seeded-properties.ts";
import {
  advanceMatch,
  becomeProbe,
  becomeReplicate,
  becomeSnapshot,
  heardFrom,
  Inflights,
  newProgress,
  type Progress,
  presumeLost,
} from "./progress.ts";

test("Inflights tracks the count and size of in-flight messages, and is full at either limit", async () => {
  const steps = fc.array(
    fc.record({ act: fc.constantFrom("add", "free", "clear"), bytes: fc.nat(100), back: fc.nat(6) }),
    { maxLength: 40 },
  );
  const limits = fc.record({
    inflightMessagesMax: fc.integer({ min: 1, max: 6 }),
    inflightBytesMax: fc.integer({ min: 1, max: 300 }),
  });
  await fc.assert(
    fc.property(steps, limits, (list, bounds) => {
      const inflights = new Inflights();
      let model: { lastIndex: number; bytes: number }[] = [];
      let lastIndex = 0;
      for (const { act, bytes, back } of list) {
        if (act === "add") {
          lastIndex++;
          inflights.add({ lastIndex, bytes });
          model.push({ lastIndex, bytes });
        } else if (act === "free") {
          inflights.freeTo(lastIndex - back);
          model = model.filter((message) => message.lastIndex > lastIndex - back);
        } else {
          inflights.clear();
          model = [];
        }
        const weight = model.reduce((sum, message) => sum + message.bytes, 0);
        assert.equal(inflights.count, model.length);
        const full = model.length >= bounds.inflightMessagesMax || weight >= bounds.inflightBytesMax;
        assert.equal(inflights.isFull(bounds), full, `${model.length} messages, ${weight} bytes`);
      }
    }),
    { numRuns: 3000 },
  );
});

const snapshot = {
  lastIncludedIndex: 3,
  lastIncludedTerm: 1,
  membership: { voters: ["1"], votersOutgoing: [], learners: [], learnersNext: [] },
  state: new Uint8Array(),
};

function assertInvariants(progress: Progress): void {
  assert.ok(progress.matchIndex >= 0 && progress.matchIndex < progress.nextIndex, "0 <= matchIndex < nextIndex");
  assert.ok(progress.state === "replicate" || progress.inflights.count === 0, "only the replicate state has inflights");
  assert.equal(
    progress.state === "snapshot",
    progress.transfer !== undefined,
    "a transfer exists exactly in the snapshot state",
  );
}

function assertNothingUnderWay(progress: Progress): void {
  assert.equal(progress.nextIndex, progress.matchIndex + 1, "replication resumes after matchIndex");
  assert.equal(progress.inflights.count, 0);
  assert.equal(progress.awaitingTicks, undefined);
}

test("follower progress keeps its invariants for any response sequence, and ignores stale responses", async () => {
  const steps = fc.array(
    fc.record({ act: fc.constantFrom("send", "match", "probe", "replicate", "snapshot", "hear"), value: fc.nat(20) }),
    { maxLength: 40 },
  );
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 10 }), steps, (nextIndex, list) => {
      const progress = newProgress(nextIndex);
      for (const { act, value } of list) {
        const { matchIndex, ackedSentAt, ackedRound } = progress;
        if (act === "send" && progress.state === "replicate") {
          progress.nextIndex++;
          progress.inflights.add({ lastIndex: progress.nextIndex - 1, bytes: value });
          progress.awaitingTicks = 0;
        }
        if (act === "match")
          assert.equal(advanceMatch(progress, value, 0), value > matchIndex, "only a higher index advances");
        if (act === "probe") becomeProbe(progress, matchIndex + 1 + value);
        if (act === "replicate") becomeReplicate(progress);
        if (act === "snapshot") becomeSnapshot(progress, snapshot);
        if (act === "replicate" || act === "snapshot") assertNothingUnderWay(progress);
        if (act === "hear") {
          heardFrom(progress, { sentAt: value, round: value });
          assert.equal(progress.ticksSinceHeard, 0);
          assert.equal(progress.misses, 0);
        }
        assertInvariants(progress);
        assert.ok(progress.matchIndex >= matchIndex, "matchIndex never decreases");
        assert.ok(progress.ackedSentAt >= ackedSentAt && progress.ackedRound >= ackedRound, "acks never regress");
      }
    }),
    { numRuns: 3000 },
  );
});

test("a follower cannot be probed at or below its matchIndex", () => {
  const progress = newProgress(5);
  advanceMatch(progress, 4, 0);
  assert.throws(() => becomeProbe(progress, 4), /nextIndex stays above matchIndex/);
});

test("a follower is marked unresponsive only after five missed responses and a minimum time", () => {
  const after = ({ misses, silentTicks }: { misses: number; silentTicks: number }) => {
    const progress = newProgress(5);
    progress.ticksSinceHeard = silentTicks;
    for (let miss = 0; miss < misses; miss++) presumeLost(progress, 10);
    return progress.responsive;
  };
  assert.equal(after({ misses: 4, silentTicks: 100 }), true);
  assert.equal(after({ misses: 5, silentTicks: 9 }), true);
  assert.equal(after({ misses: 5, silentTicks: 10 }), false);
});
