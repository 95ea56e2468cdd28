// Leases, cluster, maintenance, auth and health over gRPC.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { runAllSteps } from "../../../src/base/index.ts";
import { MemoryEngine, restoreBackup, Store } from "../../../src/db/mvcc/index.ts";
import { Auth, Cluster, Health, KV, Lease, Maintenance } from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { serveMember } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { serveFollower, serveLeader } from "./member-states.ts";
import { bytes, text } from "./text.ts";

test("the Lease service enforces TTL limits, accepts explicit IDs, lists keys and deletes them on revoke", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  served.clock.freeze();
  for (const TTL of [0n, -5n, 1n]) assert.equal((await client.call(Lease, "leaseGrant", { TTL })).TTL, 2n);
  const { ID } = await client.call(Lease, "leaseGrant", { TTL: 30n, ID: 77n });
  assert.equal(ID, 77n);
  const { TTL: _ttl, ID: own } = await client.call(Lease, "leaseGrant", { TTL: 30n });
  assert.ok(own > 0n);
  assert.deepEqual(await failureOf(client.call(Lease, "leaseGrant", { TTL: 30n, ID: 77n })), {
    code: 9,
    details: "etcdserver: lease already exists",
  });
  assert.deepEqual(await failureOf(client.call(Lease, "leaseGrant", { TTL: 9_000_000_001n })), {
    code: 11,
    details: "etcdserver: too large lease TTL",
  });
  await client.call(KV, "put", { key: bytes("b"), lease: ID });
  await client.call(KV, "put", { key: bytes("a"), lease: ID });
  const time = await client.call(Lease, "leaseTimeToLive", { ID, keys: true });
  assert.deepEqual([time.TTL, time.grantedTTL, time.keys.map(text)], [30n, 30n, ["a", "b"]]);
  assert.equal((await client.call(Lease, "leaseTimeToLive", { ID: 5n })).TTL, -1n);
  const { leases } = await client.call(Lease, "leaseLeases", {});
  assert.equal(leases.length, 5);
  const { header } = await client.call(Lease, "leaseRevoke", { ID });
  assert.equal(header?.revision, 4n);
  assert.equal((await client.call(KV, "range", { key: bytes("a"), rangeEnd: bytes("c") })).count, 0n);
  assert.deepEqual(await failureOf(client.call(Lease, "leaseRevoke", { ID })), {
    code: 5,
    details: "etcdserver: requested lease not found",
  });
});

test("the keys of a lease are read linearizably", async (t) => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { member } = served;
  await client.call(Lease, "leaseGrant", { ID: 7n, TTL: 600n });
  // The member applies an earlier write only while it catches up with the leader.
  const request = { key: bytes("k"), value: bytes(""), lease: 7n };
  t.mock.method(member, "linearize", () => member.execute({ type: "put", request }));
  const { keys } = await client.call(Lease, "leaseTimeToLive", { ID: 7n, keys: true });
  assert.deepEqual(keys.map(text), ["k"]);
});

test("leases are listed in the order in which they were granted", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const granted = [30n, 7n, 900n, 8n];
  for (const ID of granted) await client.call(Lease, "leaseGrant", { ID, TTL: 60n });
  const { leases } = await client.call(Lease, "leaseLeases", {});
  assert.deepEqual(
    leases.map(({ ID }) => ID),
    granted,
  );
});

test("LeaseKeepAlive responds in request order, and returns TTL 0 for an unknown lease", async (t) => {
  await using served = await serveMember();
  const keepAlive = t.mock.method(served.member.leases, "keepAlive");
  using client = new TestClient(served.address);
  await client.call(Lease, "leaseGrant", { TTL: 30n, ID: 7n });
  const stream = client.stream(Lease, "leaseKeepAlive");
  for (const ID of [7n, 8n, 7n]) stream.send({ ID });
  const answers = [await stream.next(), await stream.next(), await stream.next()];
  assert.deepEqual(
    answers.map(({ ID, TTL }) => [ID, TTL]),
    [
      [7n, 30n],
      [8n, 0n],
      [7n, 30n],
    ],
  );
  assert.deepEqual(
    keepAlive.mock.calls.flatMap((call) => call.arguments),
    [7n, 8n, 7n],
  );
  stream.end();
  assert.equal((await stream.ended()).code, 0);
});

test("the Cluster service adds, promotes, updates and removes members, and validates peer URLs", async () => {
  await using served = await serveLeader({ config: { strictReconfigCheck: false } });
  using client = new TestClient(served.address);
  const invalid = { code: 3, details: "etcdserver: given member URLs are invalid" };
  for (const peerURLs of [[], ["127.0.0.1:1"], ["http://a"], ["http://a:1/path"], ["ftp://a:1"], ["http://a:1", ""]]) {
    assert.deepEqual(await failureOf(client.call(Cluster, "memberAdd", { peerURLs })), invalid, peerURLs.join());
  }
  const added = await client.call(Cluster, "memberAdd", { peerURLs: ["http://10.0.0.1:2380"], isLearner: true });
  assert.deepEqual([added.member?.isLearner, added.member?.name, added.members.length], [true, "", 2]);
  const ID = added.member?.ID ?? 0n;
  await served.cluster.adopt(ID).start();
  const promoted = await eventually("the learner is promoted", () => client.call(Cluster, "memberPromote", { ID }));
  assert.equal(promoted.members.find((member) => member.ID === ID)?.isLearner, false);
  await client.call(Cluster, "memberUpdate", { ID, peerURLs: ["unix://127.0.0.1:2100300003"] });
  const moved = await client.call(Cluster, "memberUpdate", { ID, peerURLs: ["http://10.0.0.2:2380"] });
  assert.deepEqual(moved.members.find((member) => member.ID === ID)?.peerURLs, ["http://10.0.0.2:2380"]);
  assert.equal((await client.call(Cluster, "memberRemove", { ID })).members.length, 1);
  assert.deepEqual(await failureOf(client.call(Cluster, "memberRemove", { ID })), {
    code: 5,
    details: "etcdserver: member not found",
  });
  const { members } = await client.call(Cluster, "memberList", { linearizable: true });
  assert.deepEqual([members[0]?.ID, members[0]?.name], [served.member.memberId, "m1"]);
});

test("Status and Alarm report errors and alarms in etcd's format", async () => {
  await using served = await serveFollower();
  using client = new TestClient(served.address);
  const memberID = served.member.memberId;
  await client.call(KV, "put", { key: bytes("a"), value: new Uint8Array(20_000) });
  const first = await client.call(Maintenance, "status", {});
  const { dbSize } = served.member.status();
  assert.ok(dbSize >= 20_000);
  assert.deepEqual(
    [first.leader, first.errors, first.dbSize, first.isLearner],
    [served.cluster.at(0).id, [], BigInt(dbSize), false],
  );
  assert.match(first.version, /^3\.5\.\d+$/);
  const raised = await client.call(Maintenance, "alarm", { action: 1, memberID, alarm: 1 });
  assert.deepEqual(
    raised.alarms.map(({ memberID: id, alarm }) => [id, alarm]),
    [[memberID, 1]],
  );
  assert.equal((await client.call(Maintenance, "alarm", { alarm: 2 })).alarms.length, 0);
  await served.hosted.isolate();
  const { errors } = await client.call(Maintenance, "status", {});
  assert.deepEqual(errors, ["etcdserver: no leader", `memberID:${memberID} alarm:NOSPACE `]);
  await served.hosted.rejoin();
  assert.equal((await client.call(Maintenance, "alarm", { action: 2, memberID, alarm: 1 })).alarms.length, 1);
  assert.equal((await client.call(Maintenance, "alarm", {})).alarms.length, 0);
  for (const request of [{ action: 9 as 0 }, { action: 1 as const }, { action: 1 as const, alarm: 9 as 0 }]) {
    assert.equal((await failureOf(client.call(Maintenance, "alarm", request))).code, 3);
  }
});

test("HashKV, Hash, Defragment, MoveLeader and Downgrade return the expected results and errors", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  await client.call(KV, "put", { key: bytes("a") });
  const { hash, compactRevision, hashRevision } = await client.call(Maintenance, "hashKV", {});
  const own = runAllSteps(served.member.watchable.store.hashKv(0));
  assert.deepEqual([hash, compactRevision, hashRevision], ["hash" in own && own.hash, -1n, 2n]);
  assert.equal((await failureOf(client.call(Maintenance, "hashKV", { revision: 9n }))).code, 11);
  assert.equal((await client.call(Maintenance, "hash", {})).hash, wholeReplica(served.member).watchable.store.hash());
  await client.call(Maintenance, "defragment", {});
  assert.deepEqual(await failureOf(client.call(Maintenance, "moveLeader", { targetID: 5n })), {
    code: 9,
    details: "etcdserver: bad leader transferee",
  });
  await using follower = await serveFollower();
  using ofFollower = new TestClient(follower.address);
  assert.deepEqual(
    await failureOf(ofFollower.call(Maintenance, "moveLeader", { targetID: follower.cluster.at(0).id })),
    {
      code: 9,
      details: "etcdserver: not leader",
    },
  );
  assert.equal((await failureOf(client.call(Maintenance, "downgrade", {}))).code, 12);
});

test("the Snapshot RPC streams a restorable, 512-byte aligned image followed by its SHA-256", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  for (let count = 0; count < 20; count++) {
    await client.call(KV, "put", { key: bytes(`k${count}`), value: new Uint8Array(9000).fill(count) });
  }
  const stream = client.stream(Maintenance, "snapshot");
  stream.send({});
  stream.end();
  const blobs: Uint8Array[] = [];
  let remaining = 1n;
  while (remaining > 0n) {
    const { blob, remainingBytes } = await stream.next();
    blobs.push(blob);
    remaining = remainingBytes;
  }
  const checksum = (await stream.next()).blob;
  assert.equal((await stream.ended()).code, 0);
  const image = Buffer.concat(blobs);
  assert.equal(image.length % 512, 0);
  assert.deepEqual(Buffer.from(checksum), createHash("sha256").update(image).digest());
  const engine = new MemoryEngine();
  for (const _ of restoreBackup(engine, (at, length) => image.subarray(at, at + length)));
  assert.equal(new Store(engine).revision, 21);
});

test("the Auth and Health services respond correctly while authentication is disabled", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const status = await client.call(Auth, "authStatus", {});
  assert.deepEqual([status.enabled, status.authRevision], [false, 1n]);
  assert.deepEqual(await failureOf(client.call(Auth, "authenticate", { name: "root" })), {
    code: 9,
    details: "etcdserver: authentication is not enabled",
  });
  assert.equal((await failureOf(client.call(Auth, "authEnable", {}))).details, "etcdserver: root user does not exist");
  assert.deepEqual((await client.call(Auth, "userList", {})).users, []);
  assert.equal((await failureOf(client.call(Auth, "roleGet", {}))).details, "etcdserver: role name not found");
  assert.deepEqual(await failureOf(client.call(Auth, "userAdd", {})), {
    code: 3,
    details: "etcdserver: user name is empty",
  });
  assert.equal((await client.call(Health, "check", {})).status, 1);
  assert.equal((await failureOf(client.call(Health, "check", { service: "x" }))).code, 5);
  const watch = client.stream(Health, "watch");
  watch.send({});
  watch.end();
  assert.equal((await watch.next()).status, 1);
});
