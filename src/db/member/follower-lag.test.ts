import assert from "node:assert/strict";
import { test } from "node:test";
import { FollowerLag } from "./follower-lag.ts";

/** A follower of member 1 that has applied entry 80. */
function scene() {
  const follower = {
    role: "follower" as const,
    leader: "1",
    term: 2,
    commitIndex: 80,
    appliedIndex: 80,
    hasForked: false,
  };
  const lag = new FollowerLag(follower, { electionTimeoutMs: 1000 });
  const heartbeat = (now: number, prevLogIndex: number, leaderCommit = prevLogIndex) => {
    const header = { from: "1", to: "2", term: follower.term, sentAt: now, round: 0, replyWanted: true };
    lag.received({ ...header, type: "AppendEntries", prevLogIndex, prevLogTerm: 2, entries: [], leaderCommit }, now);
    return lag.observe(now);
  };
  const apply = (index: number) => Object.assign(follower, { commitIndex: index, appliedIndex: index });
  return { follower, heartbeat, apply };
}

test("a follower with a log gap for two election timeouts is 'not-replicating' until the term changes", () => {
  const { follower, heartbeat } = scene();
  for (let now = 0; now < 2000; now += 100) assert.equal(heartbeat(now, 100), "catching-up");
  assert.equal(heartbeat(2000, 100), "not-replicating");
  follower.term++;
  assert.equal(heartbeat(2100, 101), "catching-up");
});

test("heartbeats that queued up during a pause do not mark a follower as 'not-replicating'", () => {
  const { heartbeat } = scene();
  heartbeat(0, 100);
  for (let queued = 0; queued < 100; queued++) assert.equal(heartbeat(10_000, 100), "catching-up");
});

test("under continuous writes, a catch-up ends with the first round that takes less than an election timeout", () => {
  const { heartbeat, apply } = scene();
  assert.equal(heartbeat(0, 80, 1000), "catching-up");
  apply(1000);
  assert.equal(heartbeat(5000, 1000, 1500), "catching-up");
  apply(1500);
  assert.equal(heartbeat(5500, 1500, 1550), undefined);
});

test("a follower that waits for large entries on a slow link does not report an outage", () => {
  const { heartbeat } = scene();
  assert.equal(heartbeat(0, 80), undefined);
  for (let now = 100; now < 10_000; now += 100) assert.equal(heartbeat(now, 80, 90), undefined);
});
