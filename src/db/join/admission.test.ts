import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterMember } from "../../base/index.ts";
import { addressRefusal, nextJoinStep } from "./admission.ts";

const peerUrls = ["http://c:2380"];
const former: ClusterMember = { id: 3n, name: "c", peerUrls, clientUrls: [], isLearner: false };

function stepFor(
  members: readonly ClusterMember[],
  {
    replaces = 3n,
    voters = [3n],
    isConnected = false,
    clusterVersion = 4,
    clusterId = 7n,
    hasData = false,
    isFull = false,
    more = {},
  } = {},
) {
  const replica = { role: "leader", members: () => members, voters: () => voters, clusterVersion } as const;
  const request = {
    clusterId,
    name: "c",
    peerUrls,
    replaces,
    isLearner: false,
    ...(hasData && { formerId: 3n }),
    ...more,
  };
  const step = nextJoinStep(request, { clusterId: 7n, replica, isConnected: () => isConnected, isFull, newId: 9n });
  return step.type === "refused" ? step.reason : `${step.command.type}, admits ${step.admits}`;
}

test("an id is handed out only if it has neither a name nor a vote", () => {
  assert.equal(stepFor([]), "member-add, admits undefined");
  assert.equal(stepFor([{ ...former, name: "" }], { voters: [] }), "member-publish, admits 3");
  assert.equal(stepFor([{ ...former, name: "" }]), "member-remove, admits undefined");
  assert.equal(stepFor([former], { voters: [] }), "member-remove, admits undefined");
});

test("the leader removes no member that runs, or that the request doesn't name", () => {
  assert.equal(stepFor([former], { isConnected: true }), "member 3 has these peer URLs, and is running");
  assert.equal(stepFor([former], { replaces: 2n }), "member 3 has these peer URLs");
  assert.match(stepFor([{ ...former, peerUrls: ["http://d:2380"] }]), /^member 3 has the name "c" and other peer URLs/);
  assert.match(stepFor([former, { ...former, id: 4n }]), /^members 3 and 4 each have one/);
});

test("a copy of a running member's directory doesn't replace that member", () => {
  assert.match(
    stepFor([former], { hasData: true, isConnected: true }),
    /^member 3 is running, so this directory is a copy/,
  );
});

test("a cluster that has its size keeps out only the members that it has removed", () => {
  for (const returning of [{ hasData: true }, { more: { wasRemoved: true } }]) {
    assert.match(stepFor([], { ...returning, isFull: true }), /^this member was removed, and --cluster-size/);
    assert.equal(stepFor([], returning), "member-add, admits undefined");
  }
  assert.equal(stepFor([], { isFull: true }), "member-add, admits undefined");
  const addedByHand = stepFor([{ ...former, name: "" }], { voters: [], isFull: true, more: { wasRemoved: true } });
  assert.equal(addedByHand, "member-publish, admits 3");
});

test("a member that only leaves is removed, and gets no new id", () => {
  const more = { onlyLeaves: true };
  assert.equal(stepFor([former], { more }), "member-remove, admits undefined");
  assert.equal(stepFor([], { more }), "the member only asked to leave");
});

test("a request that was meant for another cluster is refused", () => {
  assert.equal(stepFor([], { clusterId: 8n }), "it now belongs to cluster 7");
});

test("adding waits for the cluster version; removing doesn't, because a lost member may be what holds it back", () => {
  assert.match(stepFor([], { clusterVersion: 3 }), /^the cluster has version 3, and joining needs 4/);
  assert.equal(stepFor([former], { clusterVersion: 1 }), "member-remove, admits undefined");
});

test("the process that asks must be the only one that answers at its URLs", () => {
  const request = { name: "c", peerUrls, replaces: undefined, isLearner: false, processId: 5n };
  assert.equal(addressRefusal(request, [5n, 5n]), undefined);
  assert.equal(addressRefusal({ ...request, processId: undefined }, [undefined]), undefined);
  for (const answering of [[], [6n], [5n, 6n], [undefined]])
    assert.equal(addressRefusal(request, answering)?.type, "refused");
  assert.equal(addressRefusal({ ...request, processId: undefined }, [5n])?.type, "refused");
});
