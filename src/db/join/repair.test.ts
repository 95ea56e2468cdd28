import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterHealth, isAtSize, nextRepair, type RepairPolicy, replacementObstacle } from "./repair.ts";

const ALL = [1n, 2n, 3n];
const corrupt = (...ids: readonly bigint[]) => ids.map((memberId) => ({ memberId, type: "corrupt" }) as const);
const health = (more: Partial<ClusterHealth>): ClusterHealth => ({
  leader: 1n,
  members: ALL,
  voters: ALL,
  joining: [],
  connected: ALL,
  rolledBack: [],
  forked: [],
  alarms: [],
  agreeing: ALL,
  ...more,
});
const repair = (more: Partial<ClusterHealth>, policy: Partial<RepairPolicy> = {}) =>
  nextRepair(health(more), { isAuto: true, clusterSize: undefined, dead: [], ...policy });

test("a member is replaced only if a healthy quorum has matching data and no other member is catching up", () => {
  assert.equal(replacementObstacle(3n, health({ connected: [1n, 2n], agreeing: [1n, 2n] })), undefined);
  for (const more of [{ connected: [1n, 3n] }, { rolledBack: [2n] }, { alarms: corrupt(2n) }])
    assert.match(replacementObstacle(3n, health(more)) ?? "", /do not form a quorum; start those/);
  assert.match(replacementObstacle(3n, health({ agreeing: [1n, 3n] })) ?? "", /confirmed to have the same data/);
  assert.match(replacementObstacle(3n, health({ alarms: corrupt(1n) })) ?? "", /its own data may be corrupt/);
  assert.match(
    replacementObstacle(3n, health({ joining: [4n], connected: [...ALL, 4n] })) ?? "",
    /4 is still catching up/,
  );
});

test("a rolled-back member stops voting at once, and a corrupt one only if it can be replaced", () => {
  const connected = [1n, 3n];
  assert.deepEqual(repair({ rolledBack: [3n], connected }), { type: "notify", id: 3n, unfitness: "rolled-back" });
  assert.deepEqual(repair({ alarms: corrupt(3n) }), { type: "notify", id: 3n, unfitness: "corrupt" });
  assert.deepEqual(repair({ alarms: corrupt(1n, 2n) }), { type: "hand-over", to: 3n });
  for (const more of [
    { alarms: corrupt(3n), connected },
    { alarms: corrupt(1n, 3n), connected },
    { alarms: corrupt(2n, 3n) },
  ])
    assert.equal(repair(more), undefined);
  assert.equal(repair({ rolledBack: [3n], alarms: corrupt(9n) }, { isAuto: false }), undefined);
});

test("a removed member's CORRUPT alarm is cleared, along with one for member 0 if all hashes match", () => {
  assert.deepEqual(repair({ alarms: corrupt(9n) }), { type: "disarm", alarm: corrupt(9n)[0] });
  assert.deepEqual(repair({ alarms: corrupt(0n, 9n) }), { type: "disarm", alarm: corrupt(0n)[0] });
  assert.equal(repair({ alarms: corrupt(0n, 9n), agreeing: [1n, 2n] }), undefined);
  assert.equal(repair({ alarms: corrupt(0n) }), undefined);
  assert.equal(repair({ alarms: [{ memberId: 9n, type: "nospace" }] }), undefined);
});

test("a diverged member is neither replaced nor removed, and the CORRUPT alarm that it caused is cleared", () => {
  const forked = { forked: [3n], agreeing: [1n, 2n] };
  for (const isAuto of [true, false])
    for (const id of [3n, 0n])
      assert.deepEqual(repair({ ...forked, alarms: corrupt(id) }, { isAuto }), {
        type: "disarm",
        alarm: corrupt(id)[0],
      });
  assert.equal(repair({ ...forked, agreeing: [1n], alarms: corrupt(0n) }), undefined, "the others differ, too");
  assert.equal(repair({ forked: [4n], voters: [...ALL, 4n] }, { clusterSize: 3, dead: [4n] }), undefined);
  assert.match(replacementObstacle(2n, health({ forked: [3n] })) ?? "", /do not form a quorum; start those/);
});

test("a dead voter is removed only if --cluster-size is set and that many other voters are healthy", () => {
  const [four, policy] = [{ voters: [...ALL, 4n] }, { isAuto: false, clusterSize: 3, dead: [4n] }];
  assert.deepEqual(repair(four, policy), { type: "remove", id: 4n });
  assert.equal(repair(four, { dead: [4n] }), undefined);
  assert.equal(repair(four, { ...policy, dead: [] }), undefined);
  assert.equal(repair({ ...four, rolledBack: [2n] }, policy), undefined);
  assert.equal(repair({ voters: [1n, 2n, 4n], joining: [3n] }, policy), undefined);
});

test("restarting and joining voters count towards --cluster-size, but dead, diverged or corrupt ones don't", () => {
  const isFull = (more: Partial<ClusterHealth>, dead: bigint[] = []) =>
    isAtSize(health(more), { clusterSize: 3, dead });
  assert.deepEqual([isFull({ connected: [1n, 2n] }), isFull({ voters: [1n, 2n], joining: [3n] })], [true, true]);
  assert.deepEqual(
    [isFull({}, [3n]), isFull({ forked: [3n] }), isFull({ alarms: corrupt(3n) })],
    [false, false, false],
  );
  assert.equal(isAtSize(health({}), { clusterSize: undefined, dead: [] }), false);
});
