import assert from "node:assert/strict";
import test, { type TestContext } from "node:test";
import type { PeerMessage } from "../../replica/index.ts";
import { CommitUpdates } from "./commit-updates.ts";

/** Builds an AppendEntries message. Without `entry`, it only updates the commit index. */
function append({ commit, entry, term = 1 }: { commit: number; entry?: number; term?: number }): PeerMessage {
  const entries = entry === undefined ? [] : [{ index: entry, term, type: "no-op" as const }];
  const prevLogIndex = entry === undefined ? commit : entry - 1;
  const proof = { sentAt: 0, round: 0, replyWanted: true };
  return {
    type: "AppendEntries",
    from: "1",
    to: "2",
    term,
    prevLogIndex,
    prevLogTerm: 1,
    entries,
    leaderCommit: commit,
    ...proof,
  };
}

/** A leader whose client has made puts in a loop, one each ms, so that updates are held. */
function inLoop(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const late: PeerMessage[] = [];
  const updates = new CommitUpdates((message) => late.push(message));
  for (let index = 1; index <= 4; index++) {
    updates.coalesce(append({ entry: index, commit: index - 1 }), index);
    if (index < 4)
      assert.equal(
        updates.coalesce(append({ commit: index }), index + 0.5).length,
        1,
        "the first updates are sent at once",
      );
  }
  return { updates, late };
}

test("a commit index update is held for the next append, which supersedes it", (t) => {
  const { updates, late } = inLoop(t);
  assert.deepEqual(updates.coalesce(append({ commit: 4 }), 4.5), []);
  const next = append({ entry: 5, commit: 4 });
  assert.deepEqual(updates.coalesce(next, 5), [next]);
  t.mock.timers.tick(10);
  assert.deepEqual(late, []);
});

test("a held commit index update is sent if no append follows, and the next update is not held", (t) => {
  const { updates, late } = inLoop(t);
  const waiting = append({ commit: 4 });
  assert.deepEqual(updates.coalesce(waiting, 4.5), []);
  t.mock.timers.tick(2);
  assert.deepEqual(late, [{ ...waiting, replyWanted: false }]);
  updates.coalesce(append({ entry: 5, commit: 4 }), 100);
  assert.equal(updates.coalesce(append({ commit: 5 }), 101).length, 1);
});

test("commit index updates are not held for a follower that has recently forwarded a request", (t) => {
  const { updates } = inLoop(t);
  updates.recordForwardedRequest(4.2);
  for (let index = 4; index < 20; index++) {
    assert.equal(updates.coalesce(append({ commit: index }), index + 0.5).length, 1);
    updates.coalesce(append({ entry: index + 1, commit: index }), index + 1);
  }
});

test("the final commit index update to a removed member is not held", (t) => {
  const { updates } = inLoop(t);
  const last = { ...append({ commit: 4 }), replyWanted: false } as PeerMessage;
  assert.deepEqual(updates.coalesce(last, 4.5), [last]);
});

test("a held commit index update is flushed before its connection is closed", (t) => {
  const { updates, late } = inLoop(t);
  const waiting = append({ commit: 4 });
  updates.coalesce(waiting, 4.5);
  updates.flush();
  assert.deepEqual(late, [{ ...waiting, replyWanted: false }]);
});

test("a held commit index update is sent before other messages and appends of another term", (t) => {
  for (const other of [
    { type: "ReadIndexResponse", from: "1", to: "2", term: 1, context: "", readIndex: 4 } as const,
    append({ entry: 5, commit: 4, term: 3 }),
  ]) {
    const { updates } = inLoop(t);
    const waiting = append({ commit: 4 });
    assert.deepEqual(updates.coalesce(waiting, 4.5), []);
    assert.deepEqual(updates.coalesce(other, 4.6), [{ ...waiting, replyWanted: false }, other]);
    t.mock.timers.reset();
  }
});

test("CommitUpdates does not hold heartbeats or new ReadIndex rounds", (t) => {
  const { updates } = inLoop(t);
  assert.equal(updates.coalesce(append({ commit: 3 }), 4.5).length, 1);
  assert.equal(updates.coalesce({ ...append({ commit: 4 }), round: 1 } as PeerMessage, 4.6).length, 1);
});

test("only the first commit index update after entries requests no reply", () => {
  const updates = new CommitUpdates(() => assert.fail("nothing waits"));
  const messages = [append({ entry: 3, commit: 0 }), ...[1, 2, 3].map((commit) => append({ commit }))];
  const sent = messages.flatMap((message, at) => updates.coalesce(message, 100 * at));
  assert.deepEqual(
    sent.map((message) => "replyWanted" in message && message.replyWanted),
    [true, false, true, true],
  );
});

test("a heartbeat that overtakes entries does not supersede the held commit index update", (t) => {
  const { updates } = inLoop(t);
  const waiting = append({ commit: 4 });
  assert.deepEqual(updates.coalesce(waiting, 4.5), []);
  const heartbeat = { ...waiting, prevLogIndex: 3, mayOvertake: true } as const;
  assert.deepEqual(updates.coalesce(heartbeat, 5), [{ ...waiting, replyWanted: false }, heartbeat]);
});
