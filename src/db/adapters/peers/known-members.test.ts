// Admission to the peer port: a leader that this member's log doesn't name yet is accepted; unknown and removed members
// are refused.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { KnownMembers } from "./known-members.ts";

const member = (id: bigint) => ({ id, name: "", peerUrls: [`http://peer-${id}`], clientUrls: [], isLearner: false });

test("KnownMembers rejects unknown and removed members, but accepts a new leader that its peers list", async () => {
  let changes = 0;
  let questions = 0;
  const known = new KnownMembers({
    clock: { now: () => 0 },
    clusterId: () => 7n,
    memberId: () => 1n,
    members: () => [member(1n), member(2n)],
    wasRemoved: (id) => id === 3n,
    ask: (peerUrls) => {
      assert.deepEqual(peerUrls, ["http://peer-1", "http://peer-2"]);
      questions++;
      const lists = [
        { clusterId: 7n, members: [member(1n), member(2n), member(3n), member(10n)] },
        { clusterId: 8n, members: [member(11n)] },
      ];
      return Promise.resolve(lists);
    },
    onChange: () => changes++,
  });
  assert.equal(known.refusalOf("2"), undefined);
  assert.equal(known.refusalOf("3")?.reason, "removed");
  assert.equal(known.refusalOf("a")?.reason, "transient", "a member's list may have it");
  await setImmediate();
  assert.equal(known.refusalOf("a"), undefined, "a new leader");
  assert.deepEqual([changes, known.introduced.map(({ id }) => id)], [1, [10n]], "this member also dials it");
  for (const stranger of ["b", "deadbeef", "no id", ""]) assert.notEqual(known.refusalOf(stranger), undefined);
  assert.equal(questions, 1, "lookups are rate-limited");
});

test("KnownMembers looks up an unknown ID again, and accepts it once a peer lists it", async () => {
  let nowMs = 0;
  const listed = [member(1n), member(2n)];
  const known = new KnownMembers({
    clock: { now: () => nowMs },
    clusterId: () => 7n,
    memberId: () => 1n,
    members: () => [member(1n), member(2n)],
    wasRemoved: () => false,
    ask: () => Promise.resolve([{ clusterId: 7n, memberId: 2n, members: [...listed] }]),
    onChange: () => undefined,
  });
  const callTwice = async () => {
    known.refusalOf("4");
    await setImmediate();
    return known.refusalOf("4");
  };
  assert.equal((await callTwice())?.refusal, "the cluster has no member 4");
  listed.push(member(4n)); // member 2 has caught up
  nowMs += 1000;
  assert.equal(await callTwice(), undefined);
});

test("a member whose peers were all replaced while it was down accepts any peer with its cluster ID", async () => {
  const answers = async (members: readonly ReturnType<typeof member>[], caller: string): Promise<boolean> => {
    const own = { clusterId: 7n, memberId: 3n, members };
    const newcomer = { clusterId: 7n, memberId: 5n, members: [] }; // at the address of a replaced member
    const known = new KnownMembers({
      clock: { now: () => 0 },
      clusterId: () => 7n,
      memberId: () => 3n,
      members: () => members,
      wasRemoved: () => false,
      ask: () => Promise.resolve([own, newcomer]),
      onChange: () => undefined,
    });
    assert.notEqual(known.refusalOf(caller), undefined);
    await setImmediate();
    return known.refusalOf(caller) === undefined;
  };
  assert.ok(await answers([member(1n), member(2n), member(3n)], "4"));
  assert.ok(!(await answers([member(3n)], "4")), "a single-member cluster accepts no unknown peer");
});
