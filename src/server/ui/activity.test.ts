import assert from "node:assert/strict";
import { test } from "node:test";
import { METHODS } from "../../db/api/index.ts";
import { Activity } from "./activity.ts";

const put = { path: "/etcdserverpb.KV/Put" };

test("Activity counts each second's requests by kind, and their latencies by bucket", () => {
  const activity = new Activity();
  for (const ms of [4, 4.1, 900]) activity.handled(put, ms);
  activity.handled({ path: "/etcdserverpb.KV/Range" }, 0);
  activity.handled({ path: "/etcdserverpb.Watch/Watch" }, 1);
  activity.synced(0.002);
  activity.synced(0.004);
  activity.endSecond([]);
  activity.endSecond([]);
  const [first, second] = activity.seconds(10);
  assert.deepEqual([first?.reads, first?.writes, first?.syncMs], [1, 3, 3]);
  assert.deepEqual(first?.latencies, [
    [0.0743, 1],
    [4.76, 2],
    [1020, 1],
  ]);
  assert.deepEqual([second?.writes, second?.latencies, second?.syncMs], [0, [], undefined]);
});

/** The counts of a second with one call. */
function countsOf(path: string): { reads: number; writes: number; timed: number } {
  const activity = new Activity();
  activity.handled({ path }, 1);
  activity.endSecond([]);
  const [second] = activity.seconds(1);
  assert.ok(second);
  return { reads: second.reads, writes: second.writes, timed: second.latencies.length };
}

test("Activity counts every RPC except administrative calls and long-lived streams", () => {
  const uncounted = METHODS.filter(({ service, path }) => {
    const { reads, writes } = countsOf(path);
    return reads + writes === 0 && !/\.(Cluster|Maintenance|Auth|Tokens|Health)$/.test(service);
  });
  assert.deepEqual(
    uncounted.map(({ name }) => name),
    ["Watch", "LeaseKeepAlive", "Observe"],
  );
  assert.deepEqual(countsOf("/etcdserverpb.Lease/LeaseGrant"), { reads: 0, writes: 1, timed: 1 });
  assert.deepEqual(countsOf("/etcdserverpb.Lease/LeaseTimeToLive"), { reads: 1, writes: 0, timed: 1 });
});

test("Activity excludes lock and election waits from latency", () => {
  for (const path of ["/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"])
    assert.deepEqual(countsOf(path), { reads: 0, writes: 1, timed: 0 });
});

test("Activity records roles and peer connections only when they change", () => {
  const activity = new Activity();
  const follower = { role: "follower", term: 1, leader: undefined, isLearner: false } as const;
  const learner = { ...follower, isLearner: true };
  for (const replica of [learner, learner, follower, { ...follower, leader: "b" }, { ...follower, term: 2 }])
    activity.observe(replica);
  assert.deepEqual(
    activity.roleChanges.map(({ role, term, leader }) => [role, term, leader]),
    [
      ["learner", 1, undefined],
      ["follower", 1, undefined],
      ["follower", 1, "b"],
      ["follower", 2, undefined],
    ],
  );
  for (const connected of [["b"], ["b"], [], ["b", "c"]]) activity.endSecond(connected);
  assert.deepEqual(
    activity.links.map(({ member, isConnected }) => `${member} ${isConnected}`),
    ["b true", "b false", "b true", "c true"],
  );
});
