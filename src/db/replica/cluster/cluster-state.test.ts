import assert from "node:assert/strict";
import { test } from "node:test";
import { membershipOf } from "../../../raft/index.ts";
import { MemoryEngine, Store } from "../../mvcc/index.ts";
import { ClusterState } from "./cluster-state.ts";

const firstMembers = [1n, 2n, 3n].map((id) => ({ id, name: "", peerUrls: [`http://m${id}:2380`], clientUrls: [] }));

test("a replacement member that replays the whole log reaches the same state hash as the initial members", () => {
  const hashes = [firstMembers, []].map((known) => {
    const store = new Store(new MemoryEngine());
    const cluster = new ClusterState(store, membershipOf(known.map(({ id }) => `${id}`)), known);
    cluster.apply({ type: "bootstrap", members: firstMembers });
    cluster.apply({ type: "cluster-version", version: 2 });
    cluster.apply({ type: "member-remove", id: 3n });
    cluster.changeMembership(membershipOf(["1", "2"]));
    assert.ok(cluster.wasRemoved(3n));
    cluster.apply({ type: "member-add", id: 4n, peerUrls: ["http://m4:2380"], isLearner: false });
    cluster.changeMembership({ ...membershipOf(["1", "2"]), learners: ["4"] });
    return store.hash();
  });
  assert.equal(hashes[0], hashes[1]);
});

test("a late member-publish command without client URLs keeps the URLs that were already published", () => {
  const cluster = new ClusterState(new Store(new MemoryEngine()), membershipOf(["1", "2", "3"]), firstMembers);
  cluster.apply({ type: "bootstrap", members: firstMembers });
  cluster.apply({ type: "cluster-version", version: 4 });
  cluster.apply({ type: "member-publish", id: 1n, name: "m1", clientUrls: ["http://m1:2379"] });
  cluster.apply({ type: "member-publish", id: 1n, name: "m1", clientUrls: [] });
  assert.deepEqual(cluster.attributesOf(1n)?.clientUrls, ["http://m1:2379"]);
});

test("deactivating an alarm leaves other alarms of the same member or type active", () => {
  const cluster = new ClusterState(new Store(new MemoryEngine()), membershipOf(["1", "2", "3"]), firstMembers);
  const alarm = { memberId: 1n, type: "corrupt" } as const;
  const others = [
    { memberId: 1n, type: "nospace" },
    { memberId: 2n, type: "corrupt" },
  ] as const;
  for (const raised of [...others, alarm]) cluster.apply({ type: "alarm", action: "activate", alarm: raised });
  assert.deepEqual(cluster.apply({ type: "alarm", action: "deactivate", alarm }), { type: "alarms", alarms: others });
});
