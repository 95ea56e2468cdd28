import assert from "node:assert/strict";
import { test } from "node:test";
import { Activity } from "./activity.ts";

const put = { path: "/etcdserverpb.KV/Put" };

test("requests of a second are counted by kind, and their times by bucket", () => {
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

test("roleChanges and links are kept when they change", () => {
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
