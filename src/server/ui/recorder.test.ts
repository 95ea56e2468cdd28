import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerMessage } from "../../db/replica/index.ts";
import { Recorder } from "./recorder.ts";

const indexes = { commitIndex: 5, appliedIndex: 5, lastIndex: 6, entryAt: () => ({ term: 7 }) };
const follower = { role: "follower", isLearner: false, term: 7, leader: "b", ...indexes } as const;

function append(sentAt: number): PeerMessage {
  const sender = { from: "b", to: "a", term: 7 };
  return {
    type: "AppendEntries",
    ...sender,
    prevLogIndex: 5,
    prevLogTerm: 7,
    entries: [],
    leaderCommit: 5,
    sentAt,
    round: 0,
    replyWanted: true,
  };
}

test("the flight recorder keeps the last state change, however old it is", () => {
  const recorder = new Recorder();
  recorder.observe(follower);
  const vote = { type: "PreVoteResponse", from: "b", to: "a", term: 7, voteGranted: false } as const;
  for (let count = 0; count < 20_000; count++) recorder.received(vote);
  const [first, ...others] = recorder.recording().notes;
  assert.deepEqual([first?.[0], first?.[3]], ["state", 7]);
  assert.ok(others.length < 12_000 && others.every(([type]) => type === "deliver"));
});

test("a burst of messages or timed-out calls does not evict earlier flight recorder events", () => {
  const recorder = new Recorder();
  recorder.sent([{ type: "TimeoutNow", from: "a", to: "b", term: 7 }]);
  for (let count = 0; count < 20_000; count++) {
    recorder.received(append(5000 + count / 20));
    recorder.called({ service: "etcdserverpb.KV", name: "Put" }, 14, 5000);
  }
  const { notes } = recorder.recording();
  assert.equal(notes[0]?.[3], "TimeoutNow");
  assert.ok(notes.length < 2000, `${notes.length} notes`);
});

test("the flight recorder stops sampling within two seconds after the load ends", () => {
  const recorder = new Recorder();
  for (let count = 0; count < 60_000; count++) recorder.received(append(5000 + count / 20));
  const before = recorder.recording().notes.length;
  for (let count = 0; count < 50; count++) recorder.received(append(8001 + count * 100));
  assert.ok(recorder.recording().notes.length - before >= 30);
});
