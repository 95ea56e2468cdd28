// A member must not authorize a call with outdated users and permissions, or serve data that it knows to be corrupt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, type MessageInitShape } from "@bufbuild/protobuf";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { issueToken } from "../../../src/db/api/access/tokens.ts";
import { createApi } from "../../../src/db/api/api.ts";
import { apiOptions, createApiHost, METHODS, type Member, requireUser } from "../../../src/db/api/index.ts";
import type { Call, Responses } from "../../../src/db/api/service.ts";
import type { AuthChange } from "../../../src/db/auth/index.ts";
import type { ReplicatedMember } from "../../../src/db/member/index.ts";
import { Auth, KV, Lease, Lock, Watch } from "../../../src/protocol/etcd/proto/index.ts";
import { memberInMemory, serveMember } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { serveFollower, serveJoining } from "./member-states.ts";
import { DENIED, serveUsers } from "./serve-users.ts";
import { bytes } from "./text.ts";

const EVERY_KEY = { key: bytes("\0"), rangeEnd: bytes("\0") };
const ENABLE: readonly AuthChange[] = [
  { type: "user-add", user: "root", passwordHash: undefined },
  { type: "user-grant", user: "root", role: "root" },
  { type: "enable", tokenKey: bytes("a key") },
];

function apply(member: ReplicatedMember, ...changes: readonly AuthChange[]): void {
  const { auth } = wholeReplica(member);
  for (const change of changes) auth.apply({ type: "auth", change, by: "cluster" });
}

interface Calling {
  readonly request?: object;
  readonly headers?: Readonly<Record<string, string>>;
  /** A stream waits for this after each response. */
  readonly drain?: () => Promise<void>;
}

/** Returns a function that calls handlers directly, so that a test can control a stream's backpressure. */
function callerOf(member: Member): (name: string, calling?: Calling) => Promise<unknown> {
  const methods = [...createApi(member, { ...apiOptions(), host: createApiHost(systemClock) }).methods.values()];
  return async (name, { request = {}, headers = {}, drain = async () => {} } = {}) => {
    const method = methods.find(({ path }) => path.endsWith(name)) ?? assert.fail(name);
    const message = create(method.input, request as MessageInitShape<DescMessage>);
    const call: Call = { requestBytes: 0, metadata: (header) => headers[header], onCancel: () => undefined };
    const responses: Responses<unknown> = { writable: false, send() {}, sendSeries() {}, drain };
    if (method.kind === "unary") return method.handle(message, call);
    if (method.kind === "server_stream") return method.handle(message, responses, call);
    return method.handle(ReadableStream.from([message]), responses, call);
  };
}

test("a member that has never caught up rejects web UI requests and every RPC except health checks", async () => {
  await using joining = await serveJoining();
  const { member } = joining;
  assert.equal(member.isLearner, false, "a learner would return the same error");
  const call = callerOf(member);
  const refusal = { code: "unavailable", message: "etcdserver: rpc not supported for learner" };
  for (const { path } of METHODS.filter(({ service }) => service !== "grpc.health.v1.Health"))
    await assert.rejects(call(path, { request: { serializable: true } }), refusal, path);
  await call("Health/Check");
  await assert.rejects(requireUser({}, { member, host: createApiHost(systemClock) }), refusal);
  await assert.rejects(call("/Put", { headers: { hasleader: "true" } }), refusal);
  const fromKeelson = { hasleader: "true", "user-agent": "keelson" };
  await assert.rejects(call("/Put", { headers: fromKeelson }), { message: "etcdserver: no leader" });
});

test("a call that waits for a joining member to catch up is authorized against the caught-up auth state", async () => {
  await using joining = await serveJoining({ config: { electionTimeoutMs: 50_000 } });
  for (const change of ENABLE) await joining.cluster.at(0).member.changeUsers({ type: "auth", change, by: "cluster" });
  const refused = assert.rejects(callerOf(joining.member)("/Status"), /user name is empty/);
  await joining.hosted.rejoin();
  await refused;
});

/** Calls that read without going through the log. */
const READS: readonly (readonly [name: string, request: object])[] = [
  ["/Range", EVERY_KEY],
  ["/RangeStream", EVERY_KEY],
  ["/Txn", { compare: [EVERY_KEY] }],
  ["/LeaseTimeToLive", { ID: 7n, keys: true }],
  ["/LeaseLeases", {}],
  ["/MemberList", { linearizable: true }],
  ["/Alarm", {}],
  ["/Defragment", {}],
  ["/Hash", {}],
  ["/HashKV", {}],
  ["/Snapshot", {}],
  ["/MoveLeader", {}],
  ["/UserGet", { name: "root" }],
  ["/UserList", {}],
  ["/RoleGet", { role: "root" }],
  ["/RoleList", {}],
  ["/Leader", { name: bytes("e") }],
  ["/Observe", { name: bytes("e") }],
];

test("a lagging member rejects unauthenticated reads once it learns from the leader that auth is enabled", async () => {
  for (const [name, request] of READS) {
    await using hosted = await memberInMemory();
    const { member } = hosted;
    await member.execute({ type: "lease-grant", id: 7n, ttlSeconds: 60 });
    member.linearize = async () => apply(member, ...ENABLE);
    await assert.rejects(callerOf(member)(name, { request }), /user name is empty/, name);
  }
});

test("a read fails if the caller's password changes while the read is waiting", async () => {
  await using users = await serveUsers();
  const { member } = users;
  await users.client.call(Lease, "leaseGrant", { ID: 7n, TTL: 60n }, users.root);
  const passwordHash = member.auth.user("root")?.passwordHash;
  const change = async () => apply(member, { type: "user-password", user: "root", passwordHash });
  const changeAtWait = (last: number) => {
    let waits = 0;
    const wait = async () => (++waits === last ? change() : undefined);
    return Object.assign(member, { linearize: wait, compacted: wait });
  };
  const waitingTwice = ["/Hash", "/MoveLeader", "/UserList", "/RoleList"];
  for (const [name, request] of READS) {
    const { metadata: headers } = await users.signIn("root");
    const call = callerOf(changeAtWait(waitingTwice.includes(name) ? 2 : 1));
    await assert.rejects(call(name, { request, headers }), /invalid auth token/, name);
  }
});

test("a queued backup sends nothing once its user has lost the role root", async () => {
  await using users = await serveUsers();
  const { member, root, ann } = users;
  apply(member, { type: "user-grant", user: "ann", role: "root" });
  const call = callerOf(member);
  const read = Promise.withResolvers<void>();
  const running = [1, 2, 3, 4].map(() => call("/Snapshot", { headers: root.metadata, drain: () => read.promise }));
  const queued = call("/Snapshot", { headers: ann.metadata, drain: () => assert.fail("a chunk was sent") });
  await users.client.call(Auth, "userRevokeRole", { name: "ann", role: "root" }, root);
  read.resolve();
  await Promise.all([...running, assert.rejects(queued, /permission denied/)]);
});

test("Snapshot and RangeStream send no further chunks after the caller's permission is revoked", async () => {
  await using users = await serveUsers();
  const { member, client, root, ann } = users;
  for (const key of ["a", "b", "c"])
    await client.call(KV, "put", { key: bytes(key), value: new Uint8Array(300_000) }, root);
  for (const name of ["/Snapshot", "/RangeStream"]) {
    apply(member, { type: "user-grant", user: "ann", role: "root" });
    let chunks = 0;
    const drain = async (): Promise<void> => {
      chunks++;
      apply(member, { type: "user-revoke", user: "ann", role: "root" });
    };
    await assert.rejects(callerOf(member)(name, { request: EVERY_KEY, headers: ann.metadata, drain }), /denied/, name);
    assert.equal(chunks, 1, name);
  }
});

test("the Snapshot RPC stops waiting for a read index when the member loses its leader", async () => {
  await using users = await serveUsers({}, { serve: serveFollower });
  const { member, root } = users;
  member.linearize = () => new Promise(() => void users.hosted.isolate());
  await callerOf(member)("/Snapshot", { headers: root.metadata });
});

test("a waiter does not acquire a lock if its permission is revoked just as the lock is released", async () => {
  await using users = await serveUsers();
  const { member, client, root, ann } = users;
  const name = bytes("app/w");
  const { key } = await client.call(Lock, "lock", { name }, root);
  member.linearize = async () => apply(member, { type: "user-revoke", user: "ann", role: "app" });
  const waiting = failureOf(client.call(Lock, "lock", { name }, ann));
  const places = { key: bytes("app/w/"), rangeEnd: bytes("app/w0") };
  while ((await client.call(KV, "range", { ...places, serializable: true }, root)).count < 2n);
  await client.call(Lock, "unlock", { key }, root);
  assert.deepEqual(await waiting, DENIED);
});

test("a member with a CORRUPT alarm rejects linearizable reads but still serves maintenance calls", async () => {
  await using users = await serveUsers();
  const { member } = users;
  await users.client.call(Lease, "leaseGrant", { ID: 7n, TTL: 60n }, users.root);
  const call = async (name: string, request = {}) =>
    callerOf(member)(name, { request, headers: (await users.signIn("root")).metadata });
  const [ACTIVATE, DEACTIVATE, CORRUPT] = [1, 2, 2];
  for (const memberID of [0n, member.memberId + 1n, member.memberId]) {
    await call("/Range", EVERY_KEY);
    await call("/Alarm", { action: ACTIVATE, alarm: CORRUPT, memberID });
  }
  for (const [name, request] of READS.filter(([path]) => /^\/(Range|Txn|Lease|Leader|Observe)/.test(path)))
    await assert.rejects(call(name, request), { code: "data-loss", message: "etcdserver: corrupt cluster" }, name);
  await call("/Range", { ...EVERY_KEY, serializable: true });
  for (const name of ["/Alarm", "/Status", "/MemberList", "/HashKV", "/Snapshot"]) await call(name);
  await call("/Alarm", { action: DEACTIVATE, alarm: CORRUPT, memberID: member.memberId });
  await call("/Range", EVERY_KEY);
});

/** Makes a member lag behind `auth enable`, which it applies when it next catches up. Returns root's token. */
async function lagBehindEnabling(member: ReplicatedMember): Promise<string> {
  await using ahead = await memberInMemory();
  apply(ahead.member, ...ENABLE);
  member.linearize = async () => (member.auth.isEnabled ? undefined : apply(member, ...ENABLE));
  return issueToken(ahead.member.auth.user("root") ?? assert.fail(), ahead.member, createApiHost(systemClock));
}

test("a watch with a token survives when a lagging member applies auth enable", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const root = { metadata: { token: await lagBehindEnabling(served.member) } };
  const stream = client.stream(Watch, "watch", root);
  stream.send({ requestUnion: { case: "createRequest", value: { key: bytes("a") } } });
  assert.equal((await stream.next()).created, true);
  await served.member.linearize();
  await client.call(KV, "put", { key: bytes("a") }, root);
  const { canceled, events } = await stream.next();
  assert.deepEqual([canceled, events.length], [false, 1]);
});

test("a lagging member serves a streamed range with a token", async () => {
  await using hosted = await memberInMemory();
  const headers = { token: await lagBehindEnabling(hosted.member) };
  await callerOf(hosted.member)("/RangeStream", { request: EVERY_KEY, headers });
});

test("a lagging member rejects a password for a user without one, whom it has not applied yet", async () => {
  await using hosted = await memberInMemory();
  const { member } = hosted;
  member.linearize = async () => apply(member, { type: "user-add", user: "root", passwordHash: undefined });
  const changed = callerOf(member)("/UserChangePassword", { request: { name: "root" } });
  await assert.rejects(changed, { code: "failed-precondition", message: /without a password: disable authentication/ });
});
