// Tests authentication on three real members: a change on one member applies to all, even across pauses and restarts.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import net from "node:net";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { Channel } from "../../support/wire/channel.ts";
import type { Message } from "../../support/wire/messages.ts";
import { decode, encode } from "../../support/wire/protobuf.ts";
import { callRpc, type RequestOf, type ResponseOf, type Rpc, WATCH_PATH } from "../../support/wire/rpcs.ts";

let cluster: Cluster;
let root: string;
/** These resolve when the member closes the connections that never send a complete request. */
let silent: readonly Promise<unknown>[];

/** Calls one member, and throws if the call is rejected. */
async function call<R extends Rpc>(
  { clientUrl }: MemberProcess,
  rpc: R,
  request: RequestOf<R>,
  token?: string,
): Promise<ResponseOf<R>> {
  const channel = await Channel.connect(clientUrl);
  const answer = await callRpc(channel, rpc, request, { token });
  channel.close();
  if (!answer.ok) throw new Error(answer.message);
  return answer.response;
}

async function signIn(member: MemberProcess, name: string, password = "1"): Promise<string> {
  return (await call(member, "Authenticate", { name, password })).token ?? "";
}

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const key = (name: string) => ({ key: name, value: "1" });
const DENIED = /^Error: etcdserver: permission denied$/;

before(async () => {
  cluster = await Cluster.start({ product: "keelson", size: 3, flags: ["--bcrypt-cost=4"] });
  const member = cluster.member(0);
  await call(member, "UserAdd", { name: "root", password: "1" });
  await call(member, "UserGrantRole", { user: "root", role: "root" });
  await call(member, "AuthEnable", {});
  root = await signIn(member, "root");
  silent = ["", PREFACE, "POST /v3/auth/authenticate HTTP/1.1\r\n"].map((beginning) => {
    const socket = net.connect(Number(new URL(cluster.member(1).clientUrl).port), "127.0.0.1").resume();
    socket.write(beginning);
    return once(socket, "close");
  });
});
after(() => cluster.stop());

/** Adds a user who may read and write the key of its name. */
async function addUser(member: MemberProcess, name: string): Promise<void> {
  await call(member, "UserAdd", { name, password: "1" }, root);
  await call(member, "RoleAdd", { name }, root);
  await call(member, "RoleGrantPermission", { name, perm: { permType: 2, key: name } }, root);
  await call(member, "UserGrantRole", { user: name, role: name }, root);
}

test("CVE-2026-33413: streaming RPCs and the JSON gateway require authentication", async () => {
  const member = cluster.member(0);
  const channel = await Channel.connect(member.clientUrl);
  const streams = {
    "etcdserverpb.Lease/LeaseKeepAlive": encode("LeaseKeepAliveRequest", { ID: 1 }),
    "etcdserverpb.KV/RangeStream": encode("RangeRequest", { key: "\0", range_end: "\0" }),
    "etcdserverpb.Maintenance/Snapshot": encode("AuthEmptyRequest", {}),
    "v3electionpb.Election/Observe": encode("AuthNameRequest", { name: "e" }),
  };
  for (const [path, request] of Object.entries(streams)) {
    const answer = await channel.call(`/${path}`, request);
    assert.equal(!answer.ok && answer.message, "etcdserver: user name is empty", path);
  }
  channel.close();
  const paths = ["cluster/member/list", "maintenance/alarm", "maintenance/snapshot", "lease/grant", "lease/leases"];
  for (const path of [...paths, "lease/keepalive", "kv/txn", "auth/user/list"]) {
    const response = await fetch(`${member.clientUrl}/v3/${path}`, { method: "POST", body: "{}" });
    assert.match(await response.text(), /"message":"etcdserver: user name is empty"/, path);
  }
});

test("CVE-2026-44283: a user who may only write a key doesn't get its value from a transaction", async () => {
  const member = cluster.member(0);
  await addUser(member, "writer");
  await call(member, "RoleGrantPermission", { name: "writer", perm: { permType: 1, key: "writer" } }, root);
  const writer = await signIn(member, "writer");
  await call(member, "Put", key("writer"), writer);
  const put = { request_put: { ...key("writer"), prev_kv: true } };
  const remove = { request_delete_range: { key: "writer", prev_kv: true } };
  for (const op of [put, remove, { request_txn: { success: [put] } }, { request_txn: { failure: [remove] } }])
    await assert.rejects(call(member, "Txn", { success: [op] }, writer), DENIED);
});

test("a user who is added at one member can sign in at the others at once, and use each token everywhere", async () => {
  for (const [at, member] of cluster.members.entries()) {
    await addUser(member, `user${at}`);
    const tokens = await Promise.all(cluster.members.map((other) => signIn(other, `user${at}`)));
    for (const other of cluster.members)
      await Promise.all(tokens.map((token) => call(other, "Put", key(`user${at}`), token)));
  }
});

test("a member that was paused during a revocation enforces the revocation when it resumes", async () => {
  const leader = cluster.member(await cluster.leader({ token: root }));
  const late = cluster.members.find((member) => member !== leader);
  assert.ok(late !== undefined);
  await addUser(leader, "ann");
  const ann = await signIn(late, "ann");
  await call(late, "Put", key("ann"), ann);
  const channel = await Channel.connect(late.clientUrl);
  late.signal("SIGSTOP");
  await delay(50); // it may still run for a moment
  const put = callRpc(channel, "Put", key("ann"), { token: ann });
  const get = callRpc(channel, "Range", { key: "ann" }, { token: ann });
  await call(leader, "UserRevokeRole", { name: "ann", role: "ann" }, root);
  late.signal("SIGCONT");
  for (const answer of [await put, await get]) assert.match(String(!answer.ok && answer.message), /permission denied/);
  channel.close();
  await assert.rejects(call(late, "Range", { key: "ann" }, ann), DENIED);
});

test("a paused member delivers no watch events that were written after a permission was revoked", async () => {
  const leader = cluster.member(await cluster.leader({ token: root }));
  const late = cluster.members.find((member) => member !== leader);
  assert.ok(late !== undefined);
  await addUser(leader, "eve");
  const eve = await signIn(late, "eve");
  await call(late, "Put", key("eve"), eve);
  const channel = await Channel.connect(late.clientUrl);
  const responses: Message<"WatchResponse">[] = [];
  const events = new EventEmitter();
  const onMessage = (message: Buffer): void => {
    responses.push(decode("WatchResponse", message));
    events.emit("response");
  };
  const until = async (isSo: () => boolean): Promise<void> => {
    while (!isSo()) await once(events, "response");
  };
  const watch = channel.stream(WATCH_PATH, { onMessage, onEnd: () => undefined }, { token: eve });
  const create = (): void => watch.send(encode("WatchRequest", { create_request: { key: "eve" } }));
  create();
  await until(() => responses.length === 1);
  late.signal("SIGSTOP");
  await delay(50); // it may still run for a moment
  create(); // this member has not seen the revocation yet
  await call(leader, "UserRevokeRole", { name: "eve", role: "eve" }, root);
  await call(leader, "Put", key("eve"), root);
  late.signal("SIGCONT");
  await until(() => responses.filter(({ canceled }) => canceled).length === 2);
  await call(late, "Range", { key: "eve" }, root);
  channel.close();
  assert.deepEqual(
    responses.flatMap((response) => response.events ?? []),
    [],
  );
});

test("CVE-2026-73500: a connection without a request is closed", async () => {
  await Promise.all(silent);
  assert.ok(cluster.members.every(({ isRunning }) => isRunning));
});

test("auth tokens stay valid after a leader crash and a full cluster restart", async () => {
  const leader = cluster.member(await cluster.leader({ token: root }));
  await addUser(leader, "ben");
  const ben = await signIn(leader, "ben");
  await leader.kill();
  const others = cluster.members.filter((member) => member !== leader);
  await Promise.all(others.map((member) => member.ready()));
  for (const member of others) await call(member, "Put", key("ben"), ben);
  for (const member of others) await member.kill();
  await cluster.startMembers();
  for (const member of cluster.members) {
    await call(member, "Put", key("ben"), ben);
    await assert.rejects(call(member, "Put", key("ann"), ben), DENIED);
  }
});
