// The leader commits one random history ID, which every member keeps.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";
import { followerOf, leaderOf, put, requireSameStores, resultOf, started } from "./scenario.ts";

const historyIds = (cluster: Cluster): ReadonlySet<bigint | undefined> =>
  new Set(cluster.up.map(({ replica }) => replica.historyId));

test("a cluster of any size has a history ID when it acknowledges its first write, and lists no member for it", () => {
  for (const voters of [1, 3]) {
    const cluster = new Cluster({ seed: 1, voters });
    cluster.start();
    const leader = cluster.awaitLeader();
    resultOf(cluster.propose(leader, put("k", "v")));
    assert.notEqual(leader.replica.historyId, undefined);
    assert.equal(leader.replica.members().length, voters);
    requireSameStores(cluster);
    assert.equal(historyIds(cluster).size, 1);
  }
});

test("clusters with the same members have different history IDs", () => {
  const [one, other] = [1, 2].map((seed) => leaderOf(started({ seed })).replica.historyId);
  assert.notEqual(one, other);
});

test("the history ID survives a new leader, membership changes, a snapshot transfer and a full restart", () => {
  const cluster = started({ limits: { snapshotCount: 50, keepEntries: 10 } });
  const first = leaderOf(cluster);
  const expected = new Set([first.replica.historyId ?? assert.fail("no history ID")]);
  first.crash();
  cluster.awaitLeader();
  first.start();
  cluster.run(3000);
  const leader = leaderOf(cluster);
  for (let number = 0; number < 120; number++) cluster.propose(leader, put(`k${number}`, "v"));
  resultOf(cluster.propose(leader, { type: "member-remove", id: followerOf(cluster).id }));
  resultOf(cluster.propose(leader, { type: "member-add", id: 9n, peerUrls: ["http://peer-9"], isLearner: true }));
  cluster.run(500);
  cluster.host(9n).start();
  cluster.run(3000);
  assert.equal(cluster.host(9n).replica.members().length, 3);
  assert.ok(cluster.snapshotsInstalled > 0);
  assert.deepEqual(historyIds(cluster), expected);

  const members = cluster.up.filter(({ isRemoved }) => !isRemoved);
  for (const member of members) member.crash();
  for (const member of members) member.start();
  resultOf(cluster.propose(cluster.awaitLeader(), put("k", "v")));
  assert.deepEqual(historyIds(cluster), expected);
});

test("every member knows who raised an alarm, also after a snapshot, and an operator takes precedence", () => {
  const cluster = started({ limits: { snapshotCount: 20, keepEntries: 0 } });
  const [leader, lagging] = [leaderOf(cluster), followerOf(cluster)];
  lagging.crash();
  for (let number = 0; number < 60; number++) cluster.propose(leader, put(`k${number}`, "v"));
  const alarms = [1n, 2n, 3n].map((memberId) => ({ memberId, type: "nospace" }) as const);
  const raisers = [["cluster"], ["cluster", undefined], [undefined, "cluster"]] as const;
  for (const [at, alarm] of alarms.entries())
    for (const by of raisers[at] ?? []) cluster.propose(leader, { type: "alarm", action: "activate", alarm, by });
  cluster.run(5000);
  lagging.start();
  cluster.converge();
  assert.ok(cluster.snapshotsInstalled > 0);
  for (const { replica } of cluster.up)
    assert.deepEqual(
      alarms.map((alarm) => replica.originOf(alarm)),
      ["member", "operator", "operator"],
    );
});
