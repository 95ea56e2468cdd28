// Users, roles and permissions over gRPC.

import assert from "node:assert/strict";
import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import type { DescService } from "@bufbuild/protobuf";
import { hash } from "@node-rs/bcrypt";
import { decodeJwt, SignJWT } from "jose";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { type AccessEvent, createApiHost, parseJwtKeys, requireUser } from "../../../src/db/api/index.ts";
import {
  Auth,
  Cluster,
  Election,
  KV,
  Lease,
  Lock,
  Maintenance,
  Watch,
} from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { serveMember } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { serveFollower } from "./member-states.ts";
import { DENIED, INVALID_TOKEN, NOT_SIGNED_IN, SECRET, serveUsers } from "./serve-users.ts";
import { bytes, text } from "./text.ts";

test("AuthStatus and Authenticate are the only unary RPCs that need no authentication", async () => {
  await using users = await serveUsers();
  const open: string[] = [];
  for (const service of [KV, Lease, Cluster, Maintenance, Auth, Lock, Election] as readonly DescService[]) {
    for (const { localName, methodKind } of service.methods) {
      if (methodKind !== "unary") continue;
      const call = users.client.call(service, localName as never, {} as never);
      const refused = await call.then(
        () => undefined,
        ({ code, details }) => ({ code, details }),
      );
      if (refused?.details !== NOT_SIGNED_IN.details) open.push(localName);
      else assert.equal(refused.code, NOT_SIGNED_IN.code);
    }
  }
  assert.deepEqual(open, ["authStatus", "authenticate"]);
});

test("the web UI's authentication check responds immediately on a member without a leader", async () => {
  await using users = await serveUsers({}, { serve: serveFollower });
  const { member, ann } = users;
  await users.hosted.isolate();
  await requireUser({ authorization: ann.metadata.token }, { member, host: createApiHost(systemClock) });
  await assert.rejects(requireUser({}, { member, host: createApiHost(systemClock) }), {
    message: "etcdserver: user name is empty",
  });
});

test("requests outside a user's permissions are denied, including in nested transactions and through leases", async () => {
  await using users = await serveUsers();
  const { client, ann } = users;
  const [own, other] = [bytes("app/w1"), bytes("other")];
  const put = (request: object) => ({ request: { case: "requestPut" as const, value: request } });
  const get = (request: object) => ({ request: { case: "requestRange" as const, value: request } });
  const nested = (request: object) => ({ request: { case: "requestTxn" as const, value: request } });
  await client.call(Lease, "leaseGrant", { ID: 7n, TTL: 60n }, users.root);
  await client.call(KV, "put", { key: other, value: bytes(SECRET), lease: 7n }, users.root);
  await client.call(KV, "put", { key: own, value: bytes("1") }, ann);
  const denied: readonly (() => Promise<unknown>)[] = [
    () => client.call(KV, "range", { key: other }, ann),
    () => client.call(KV, "range", { key: other, serializable: true }, ann),
    () => client.call(KV, "range", { key: bytes("\0"), rangeEnd: bytes("\0"), countOnly: true }, ann),
    () => client.call(KV, "range", { key: bytes("app/"), rangeEnd: bytes("\0") }, ann),
    () => client.call(KV, "put", { key: bytes("app/a"), value: own }, ann),
    () => client.call(KV, "put", { key: own, lease: 7n }, ann),
    () => client.call(KV, "deleteRange", { key: bytes("app/"), rangeEnd: bytes("app0") }, ann),
    () => client.call(KV, "compact", { revision: 3n }, ann),
    () => client.call(KV, "txn", { compare: [{ key: other }] }, ann),
    () => client.call(KV, "txn", { success: [get({ key: other })] }, ann),
    () => client.call(KV, "txn", { failure: [get({ key: other })] }, ann),
    () => client.call(KV, "txn", { success: [put({ key: own }), nested({ failure: [get({ key: other })] })] }, ann),
    () => client.call(KV, "txn", { success: [nested({ compare: [{ key: other }] })] }, ann),
    () => client.call(KV, "txn", { success: [nested({ success: [put({ key: own, lease: 7n })] })] }, ann),
    () => client.call(Lease, "leaseRevoke", { ID: 7n }, ann),
    () => client.call(Lease, "leaseTimeToLive", { ID: 7n, keys: true }, ann),
    () => client.call(Lease, "leaseLeases", {}, ann),
    () => client.call(Maintenance, "defragment", {}, ann),
    () => client.call(Maintenance, "alarm", { action: 1, alarm: 1 }, ann),
    () => client.call(Cluster, "memberRemove", { ID: 1n }, ann),
    () => client.call(Auth, "userList", {}, ann),
    () => client.call(Auth, "userGet", { name: "root" }, ann),
    () => client.call(Auth, "userGrantRole", { user: "ann", role: "root" }, ann),
  ];
  for (const [at, call] of denied.entries()) assert.deepEqual(await failureOf(call()), DENIED, `request ${at}`);
  const allowed = await client.call(
    KV,
    "txn",
    { compare: [{ key: own }], failure: [nested({ success: [put({ key: own, prevKv: true })] })] },
    ann,
  );
  assert.equal(allowed.responses.length, 1);
  assert.deepEqual((await client.call(Auth, "userGet", { name: "ann" }, ann)).roles, ["app"]);
  assert.equal((await client.call(Auth, "roleGet", { role: "app" }, ann)).perm.length, 2);
});

test("with auth enabled, root can change the membership and alarms", async () => {
  await using users = await serveUsers({}, { config: { strictReconfigCheck: false } });
  const { client, root } = users;
  const peerURLs = ["http://127.0.0.1:1"];
  const { member } = await client.call(Cluster, "memberAdd", { peerURLs, isLearner: true }, root);
  const ID = member?.ID ?? 0n;
  await users.cluster.adopt(ID).start();
  await eventually("the learner is promoted", () => client.call(Cluster, "memberPromote", { ID }, root));
  await client.call(Cluster, "memberUpdate", { ID, peerURLs }, root);
  await client.call(Cluster, "memberRemove", { ID }, root);
  for (const action of [1, 2] as const)
    assert.equal((await client.call(Maintenance, "alarm", { action, alarm: 1 }, root)).alarms.length, 1);
});

test("a password change, user deletion or AuthDisable invalidates a token, but adding a role does not", async () => {
  await using users = await serveUsers();
  const { client, root, ann } = users;
  const read = (caller: typeof ann) => client.call(KV, "range", { key: bytes("app/w1") }, caller);
  const wrong = { code: 3, details: "etcdserver: authentication failed, invalid user ID or password" };
  assert.deepEqual(await failureOf(users.signIn("ann", "no")), wrong);
  assert.deepEqual(await failureOf(users.signIn("nobody")), wrong);
  const forged = [`${ann.metadata.token}x`, ann.metadata.token.replace(/^\d+/, "99"), "abc.1", ""];
  for (const token of forged) assert.deepEqual(await failureOf(read({ metadata: { token } })), INVALID_TOKEN);
  await client.call(Auth, "roleAdd", { name: "another" }, root);
  await read(ann);
  await client.call(Auth, "userChangePassword", { name: "ann", password: "new" }, root);
  assert.deepEqual(await failureOf(read(ann)), INVALID_TOKEN);
  const again = await users.signIn("ann", "new");
  await read(again);
  await client.call(Auth, "userDelete", { name: "ann" }, root);
  await client.call(Auth, "userAdd", { name: "ann", password: "new" }, root);
  assert.deepEqual(await failureOf(read(again)), INVALID_TOKEN);
  await client.call(Auth, "authDisable", {}, root);
  await client.call(Auth, "authEnable", {});
  assert.deepEqual(await failureOf(read(root)), INVALID_TOKEN);
});

const pem = (curve: string) =>
  Buffer.from(generateKeyPairSync("ec", { namedCurve: curve }).privateKey.export({ type: "pkcs8", format: "pem" }));
const newJwt = () => ({
  algorithm: "ES256",
  ttlSeconds: 60,
  ...parseJwtKeys("ES256", { privateKey: pem("P-256"), publicKey: undefined }),
});

test("Authenticate issues no JWT if the password changes during verification", async () => {
  await using users = await serveUsers({ jwt: newJwt(), bcryptCost: 10 });
  const signIn = failureOf(users.signIn("ann"));
  await users.client.call(Auth, "userChangePassword", { name: "ann", password: "" }, users.root); // needs no bcrypt
  assert.equal((await signIn).code, 3);
});

test("a JWT is rejected if it is malformed, unsigned, wrongly signed or older than the user's password", async () => {
  await using users = await serveUsers({ jwt: newJwt() });
  const { client, root, ann } = users;
  const read = (token: string) => client.call(KV, "range", { key: bytes("app/w1") }, { metadata: { token } });
  await read(ann.metadata.token);
  const [header = "", claims = "", signature = ""] = ann.metadata.token.split(".");
  assert.equal(JSON.parse(Buffer.from(claims, "base64url").toString()).username, "ann");
  const unsigned = Buffer.from('{"alg":"none"}').toString("base64url");
  const forged = [`${unsigned}.${claims}.`, `${header}.${claims}.${signature.slice(0, -4)}AAAA`, "x", `${header}.x.y`];
  for (const token of forged) assert.deepEqual(await failureOf(read(token)), INVALID_TOKEN, token);
  await client.call(Auth, "userChangePassword", { name: "ann", password: "new" }, root);
  assert.deepEqual(await failureOf(read(ann.metadata.token)), INVALID_TOKEN);
  const spki = createPublicKey(pem("P-256")).export({ type: "spki", format: "pem" });
  const pair = { privateKey: pem("P-256"), publicKey: Buffer.from(spki) };
  assert.throws(() => parseJwtKeys("ES256", pair), /not a pair/);
});

test("a JWT is invalid in a restored cluster with the same signing keys, and after auth is re-enabled", async () => {
  const jwt = newJwt();
  await using before = await serveUsers({ jwt });
  await using restored = await serveUsers({ jwt });
  await before.client.call(Auth, "roleAdd", { name: "after the backup" }, before.root);
  const ann = await before.signIn("ann");
  const read = ({ client }: typeof before, token: string) =>
    client.call(KV, "range", { key: bytes("app/w1") }, { metadata: { token } });
  await read(before, ann.metadata.token);
  assert.deepEqual(await failureOf(read(restored, ann.metadata.token)), INVALID_TOKEN);
  const { username, revision } = decodeJwt(ann.metadata.token);
  const fromElsewhere = new SignJWT({ username, revision })
    .setProtectedHeader({ alg: "ES256" })
    .setExpirationTime("1m");
  await read(restored, await fromElsewhere.sign(jwt.signingKey ?? assert.fail()));
  await before.client.call(Auth, "authDisable", {}, before.root);
  await before.client.call(Auth, "authEnable", {});
  assert.deepEqual(await failureOf(read(before, ann.metadata.token)), INVALID_TOKEN);
});

test("the first login to a restored cluster generates the token key, even in JWT mode", async () => {
  await using served = await serveMember({ limits: { jwt: newJwt(), bcryptCost: 4 } });
  using client = new TestClient(served.address);
  await client.call(Auth, "userAdd", { name: "root", password: "secret" });
  await client.call(Auth, "userGrantRole", { user: "root", role: "root" });
  const { auth } = wholeReplica(served.member);
  const enable = { type: "enable", tokenKey: new Uint8Array(0) } as const; // a backup has no key
  assert.deepEqual(auth.apply({ type: "auth", change: enable, by: "cluster" }), { type: "auth" });
  const { token } = await client.call(Auth, "authenticate", { name: "root", password: "secret" });
  assert.equal(auth.tokenKey.length, 32);
  await client.call(Auth, "userList", {}, { metadata: { token } });
});

test("a no-password user cannot log in with a password, and root cannot be deleted or lose its role", async () => {
  await using users = await serveUsers();
  const { client, root } = users;
  await client.call(Auth, "userAdd", { name: "certificate", options: { noPassword: true } }, root);
  for (const password of ["", "x"]) assert.equal((await failureOf(users.signIn("certificate", password))).code, 3);
  const change = { name: "certificate", password: "x" };
  const { revision } = users.member.auth;
  const { code, details } = await failureOf(client.call(Auth, "userChangePassword", change, root));
  assert.deepEqual([code, users.member.auth.revision], [9, revision]);
  assert.match(details, /user certificate, which was created without a password: delete the user/);
  assert.deepEqual(await failureOf(client.call(Auth, "userChangePassword", change, users.ann)), DENIED);
  assert.equal((await failureOf(users.signIn("certificate", "x"))).code, 3);
  const needed = { code: 3, details: "etcdserver: invalid auth management" };
  assert.deepEqual(await failureOf(client.call(Auth, "userDelete", { name: "root" }, root)), needed);
  assert.deepEqual(await failureOf(client.call(Auth, "userRevokeRole", { name: "root", role: "root" }, root)), needed);
  assert.equal((await failureOf(client.call(Auth, "userAdd", { name: "x", password: "é".repeat(37) }, root))).code, 3);
});

test("a password can be set as a bcrypt hash, after which an empty password is rejected", async () => {
  await using users = await serveUsers();
  const { client, root } = users;
  const hashedPassword = btoa(await hash("hashed", { cost: 4 }));
  await client.call(Auth, "userAdd", { name: "ben", hashedPassword }, root);
  await client.call(Auth, "userChangePassword", { name: "ann", hashedPassword }, root);
  for (const name of ["ann", "ben"]) {
    await users.signIn(name, "hashed");
    assert.equal((await failureOf(users.signIn(name, ""))).code, 3);
  }
  const noHash = client.call(Auth, "userChangePassword", { name: "ann", hashedPassword: btoa("hashed") }, root);
  assert.match((await failureOf(noHash)).details, /is not a bcrypt hash/);
  await client.call(Auth, "userChangePassword", { name: "ann", password: "plain", hashedPassword }, root);
  await users.signIn("ann", "plain");
});

test("RoleGrantPermission rejects an empty key, an empty range and a reversed range", async () => {
  await using users = await serveUsers();
  const { client, root } = users;
  const grant = (key: string, rangeEnd: string) =>
    client.call(
      Auth,
      "roleGrantPermission",
      { name: "app", perm: { key: bytes(key), rangeEnd: bytes(rangeEnd) } },
      root,
    );
  const invalid = { code: 3, details: "etcdserver: invalid auth management" };
  for (const [key, rangeEnd] of [
    ["b", "a"],
    ["b", "b"],
    ["", "b"],
    ["", "\0"],
  ] as const)
    assert.deepEqual(await failureOf(grant(key, rangeEnd)), invalid, `from "${key}" to "${rangeEnd}"`);
  await grant("b", "\0");
});

test("a watch on the empty key is authorized as a watch on the smallest key, 0x00", async () => {
  await using users = await serveUsers();
  const { client, root, ann } = users;
  await client.call(Auth, "roleGrantPermission", { name: "app", perm: { key: bytes("\0") } }, root);
  const watch = client.stream(Watch, "watch", ann);
  watch.send({ requestUnion: { case: "createRequest", value: {} } });
  assert.equal((await watch.next()).canceled, false);
  watch.cancel();
});

test("a Lock call that is denied permission leaves no key behind", async () => {
  await using users = await serveUsers();
  const { client, root, ann } = users;
  const perm = { permType: 2, key: bytes("lock/"), rangeEnd: bytes("lock/z") } as const;
  await client.call(Auth, "roleGrantPermission", { name: "app", perm }, root);
  assert.deepEqual(await failureOf(client.call(Lock, "lock", { name: bytes("lock") }, ann)), DENIED);
  const left = await client.call(KV, "range", { key: bytes("lock/"), rangeEnd: bytes("lock0") }, root);
  assert.equal(left.count, 0n);
});

test("a watch without read permission is rejected, and revoking the permission cancels an active watch", async () => {
  await using users = await serveUsers();
  const { client, root, ann } = users;
  const watch = client.stream(Watch, "watch", ann);
  const create = (key: string, rangeEnd: string) =>
    watch.send({
      requestUnion: { case: "createRequest", value: { key: bytes(key), rangeEnd: bytes(rangeEnd) } },
    });
  create("\0", "\0");
  const refused = await watch.next();
  assert.deepEqual(
    [refused.watchId, refused.created, refused.canceled, refused.cancelReason],
    [-1n, true, true, "rpc error: code = PermissionDenied desc = etcdserver: permission denied"],
  );
  create("app/", "app0");
  assert.equal((await watch.next()).created, true);
  await client.call(KV, "put", { key: bytes("app/w1"), value: bytes("seen") }, ann);
  assert.equal(text((await watch.next()).events[0]?.kv?.value), "seen");
  await client.call(Auth, "userRevokeRole", { name: "ann", role: "app" }, root);
  assert.equal((await watch.next()).canceled, true);
  watch.cancel();
});

test("the access log records each call once with its user and outcome, and omits values and credentials", async () => {
  const events: AccessEvent[] = [];
  await using users = await serveUsers({}, { accessed: (event) => events.push(event) });
  const { client, ann } = users;
  const put = (key: string) => ({
    request: { case: "requestPut" as const, value: { key: bytes(key), value: bytes(SECRET) } },
  });
  events.length = 0;
  await client.call(KV, "txn", { success: [put("app/w1"), put("app/w2")] }, ann);
  await failureOf(client.call(KV, "put", { key: bytes("other"), value: bytes(SECRET) }, ann));
  await failureOf(users.signIn("ann", "wrong"));
  const watch = client.stream(Watch, "watch", { metadata: { ...ann.metadata, hasleader: "true" } });
  watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("app/w1") } } });
  await watch.next();
  watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("other") } } });
  assert.equal((await watch.next()).canceled, true);
  watch.end();
  const unsigned = client.stream(Watch, "watch");
  unsigned.send({ requestUnion: { case: "createRequest", value: { key: bytes("app/w1") } } });
  assert.equal((await unsigned.next()).canceled, true);
  unsigned.cancel();
  const operations = ["app/w1", "app/w2"].map((key) => ({ request: { type: "requestPut", value: { key } } }));
  assert.deepEqual(
    events.map(({ call, user, outcome, request }) => [call, user, outcome, request]),
    [
      ["KV/Txn", "ann", "ok", { compare: [], success: operations, failure: [] }],
      ["KV/Put", "ann", "permission-denied", { key: "other" }],
      ["Auth/Authenticate", undefined, "invalid-argument", { name: "ann" }],
      ["Watch/Watch", "ann", "ok", { key: "app/w1" }],
      ["Watch/Watch", "ann", "permission-denied", { key: "other" }],
      ["Watch/Watch", undefined, "invalid-argument", { key: "app/w1" }],
    ],
  );
  const logged = JSON.stringify(events);
  for (const secret of [SECRET, "wrong", ann.metadata.token]) assert.equal(logged.includes(secret), false);
  watch.cancel();
});

test("root can call HashKV and Defragment on a member that has lost quorum", async () => {
  await using users = await serveUsers({}, { serve: serveFollower });
  const { client, root, ann, member, hosted } = users;
  await hosted.isolate();
  assert.ok((await client.call(Maintenance, "hashKV", {}, root)).hash > 0);
  await client.call(Maintenance, "defragment", {}, root);
  // The other calls wait for a leader until they time out.
  using _hurrying = setInterval(() => hosted.clock.skip(member.requestTimeoutMs), 10);
  await assert.rejects(client.call(Maintenance, "defragment", {}, ann));
  await assert.rejects(client.call(Auth, "userList", {}, root), /timed out/);
});

test("a user authenticated by certificate can create watchers on an open stream after a password change", async () => {
  await using users = await serveUsers({}, { certificateUser: () => "ann" });
  const { client, root } = users;
  const stream = client.stream(Watch, "watch");
  const create = { requestUnion: { case: "createRequest" as const, value: { key: bytes("app/1") } } };
  stream.send(create);
  assert.equal((await stream.next()).canceled, false);
  await client.call(Auth, "userChangePassword", { name: "ann", password: "new" }, root);
  stream.send(create);
  const next = await stream.next();
  assert.deepEqual([next.created, next.cancelReason], [true, ""]);
  stream.cancel();
});

test("a client certificate that matches no user can make only health and monitoring calls", async () => {
  await using users = await serveUsers({}, { certificateUser: () => "monitoring" });
  const { client, member } = users;
  const alarms = () => client.call(Maintenance, "alarm", {});
  assert.deepEqual((await alarms()).alarms, []);
  assert.equal((await client.call(Maintenance, "status", {})).leader, member.leader);
  await client.call(Cluster, "memberList", {});
  const change = { action: 1, alarm: 1 } as const;
  assert.deepEqual(await failureOf(client.call(Maintenance, "alarm", change)), DENIED);
  assert.deepEqual(await failureOf(client.call(KV, "range", { key: bytes("app/1") })), DENIED);
  assert.deepEqual(await failureOf(client.call(Lease, "leaseGrant", { TTL: 10n })), DENIED);
  const forged = { metadata: { token: "forged" } };
  assert.equal((await failureOf(client.call(Maintenance, "status", {}, forged))).code, INVALID_TOKEN.code);
});

test("a lagging member catches up before a root-only call, in case authentication was just enabled", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { auth } = wholeReplica(served.member);
  await client.call(Auth, "userAdd", { name: "root", password: "secret" });
  await client.call(Auth, "userGrantRole", { user: "root", role: "root" });
  served.member.linearize = async () => {
    auth.apply({ type: "auth", change: { type: "enable", tokenKey: bytes("a key") }, by: "cluster" });
    await Promise.resolve();
  };
  assert.deepEqual(await failureOf(client.call(Auth, "userList", {})), NOT_SIGNED_IN);
});
