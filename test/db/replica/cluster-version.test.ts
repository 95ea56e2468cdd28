// The commands that a cluster may write to its log while some members still run an older version.
import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_VERSION } from "../../../src/db/replica/index.ts";
import { Cluster, type Host } from "./cluster.ts";
import { requireSameStores, resultOf } from "./scenario.ts";

const RAISE = { type: "cluster-version", version: NEWEST_VERSION } as const;
const put = { type: "put", request: { key: Buffer.from("k"), value: Buffer.from("v") } } as const;

/** Starts three members, of which the last two support only cluster version 1. */
function oldCluster(): { readonly cluster: Cluster; readonly old: readonly Host[] } {
  const cluster = new Cluster({ seed: 1, voters: 3 });
  const old = [cluster.host(2n), cluster.host(3n)];
  for (const host of old) host.version = 1;
  cluster.start();
  cluster.awaitLeader();
  cluster.run(2000);
  return { cluster, old };
}

function upgrade(cluster: Cluster, host: Host): void {
  host.kill();
  host.version = NEWEST_VERSION;
  host.start();
  cluster.run(5000);
}

const versions = (cluster: Cluster): readonly number[] => cluster.up.map(({ replica }) => replica.clusterVersion);

test("a new cluster starts at the newest cluster version", () => {
  for (const voters of [1, 3]) {
    const cluster = new Cluster({ seed: 1, voters });
    cluster.start();
    cluster.propose(cluster.awaitLeader(), put);
    cluster.run(500);
    assert.deepEqual(versions(cluster), Array(voters).fill(NEWEST_VERSION));
  }
});

test("the cluster version is raised only when every member supports the new version", () => {
  const { cluster, old } = oldCluster();
  for (const host of old) {
    assert.deepEqual(versions(cluster), [1, 1, 1]);
    upgrade(cluster, host);
  }
  assert.deepEqual(versions(cluster), Array(3).fill(NEWEST_VERSION));
  for (const host of cluster.up) host.crash();
  cluster.start();
  assert.deepEqual(versions(cluster), Array(3).fill(NEWEST_VERSION), "it survives a restart");
});

test("a member that was added but has not started blocks a cluster version upgrade", () => {
  const { cluster, old } = oldCluster();
  const leader = cluster.awaitLeader();
  cluster.propose(leader, { type: "member-add", id: 4n, peerUrls: ["http://peer-4"], isLearner: true });
  for (const host of old) upgrade(cluster, host);
  assert.deepEqual(versions(cluster), [1, 1, 1]);
  cluster.host(4n).start();
  cluster.run(5000);
  assert.deepEqual(versions(cluster), Array(4).fill(NEWEST_VERSION));
});

test("a command that some members do not support is rejected before it enters the log", () => {
  const { cluster } = oldCluster();
  const { replica, now } = cluster.awaitLeader();
  assert.deepEqual(replica.propose(RAISE, now), { refused: "unsupported-by-members" });
});

test("token key rotation requires cluster version 4", () => {
  const cluster = new Cluster({ seed: 1, voters: 3 });
  cluster.host(3n).version = 3;
  cluster.start();
  const { replica } = cluster.awaitLeader();
  cluster.run(2000);
  const rotate = { type: "auth", change: { type: "rotate-token-key", tokenKey: Buffer.from("new") } } as const;
  assert.deepEqual(replica.propose(rotate, cluster.awaitLeader().now), { refused: "unsupported-by-members" });
  upgrade(cluster, cluster.host(3n));
  assert.deepEqual(resultOf(cluster.propose(cluster.awaitLeader(), rotate)), { refused: "not-enabled" });
});

test("the increment command requires cluster version 6", () => {
  const cluster = new Cluster({ seed: 1, voters: 3 });
  cluster.host(3n).version = 5;
  cluster.start();
  const { replica } = cluster.awaitLeader();
  cluster.run(2000);
  const increment = { type: "increment", request: { key: Buffer.from("n"), delta: 7 } } as const;
  assert.deepEqual(replica.propose(increment, cluster.awaitLeader().now), { refused: "unsupported-by-members" });
  upgrade(cluster, cluster.host(3n));
  const result = resultOf(cluster.propose(cluster.awaitLeader(), increment));
  assert.deepEqual(result, { type: "increment", revision: 2, value: 7, lease: 0n });
});

test("a member that restarts with a version older than the cluster version cannot rejoin", () => {
  const { cluster, old } = oldCluster();
  for (const host of old) upgrade(cluster, host);
  const [back] = old;
  assert.ok(back !== undefined);
  back.kill();
  back.version = 1;
  cluster.propose(cluster.awaitLeader(), put);
  back.start();
  cluster.run(5000);
  assert.equal(back.isUp, false);
  upgrade(cluster, back);
  cluster.converge();
});

test("a Txn's visitsMax limit takes effect once all members support it, and they all enforce it", () => {
  const { cluster, old } = oldCluster();
  const leader = cluster.awaitLeader();
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  const success = [
    { type: "put", request: { key: Buffer.from("new"), value: Buffer.from("v") } },
    { type: "range", request: everything },
    { type: "range", request: everything },
  ] as const;
  const txn = { type: "txn", request: { compare: [], success, failure: [] }, visitsMax: 1 } as const;
  cluster.propose(leader, put);
  assert.ok("responses" in resultOf(cluster.propose(leader, txn)), "no limit while there are old members");
  for (const host of old) upgrade(cluster, host);
  assert.deepEqual(resultOf(cluster.propose(cluster.awaitLeader(), txn)), { refused: "txn-too-large" });
  requireSameStores(cluster);
});
