// Regression tests for API bugs that were fixed in etcd 3.5.22 to 3.5.33. Keelson must not have these bugs, because
// vulnerability scanners trust the version that /version reports. The other fixes are tested with their components:
// membership and leases in test/db/replica, certificates in src/server/tls, and permissions in auth.test.ts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Auth, Cluster, KV, Maintenance, Watch } from "../../../src/protocol/etcd/proto/index.ts";
import { type ServedMember, serveMember } from "../../support/memory-host.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { bytes, text } from "./text.ts";

/** Turns authentication on. Ann may read the key "k", and nothing else. */
async function signInAnn({ address }: ServedMember): Promise<{ readonly metadata: { readonly token: string } }> {
  using client = new TestClient(address);
  for (const name of ["root", "ann"]) await client.call(Auth, "userAdd", { name, password: name });
  await client.call(Auth, "userGrantRole", { user: "root", role: "root" });
  await client.call(Auth, "roleAdd", { name: "reader" });
  await client.call(Auth, "roleGrantPermission", { name: "reader", perm: { permType: 0, key: bytes("k") } });
  await client.call(Auth, "userGrantRole", { user: "ann", role: "reader" });
  await client.call(Auth, "authEnable", {});
  const { token } = await client.call(Auth, "authenticate", { name: "ann", password: "ann" });
  return { metadata: { token } };
}

const create = (request: { key: Uint8Array; rangeEnd?: Uint8Array; startRevision?: bigint }) => ({
  requestUnion: { case: "createRequest" as const, value: request },
});

test("3.5.22: a watch that starts at a future revision receives no earlier events", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const watch = client.stream(Watch, "watch");
  watch.send(create({ key: bytes("k"), startRevision: 4n }));
  assert.equal((await watch.next()).created, true);
  for (const value of ["2", "3", "4"]) await client.call(KV, "put", { key: bytes("k"), value: bytes(value) });
  const { events } = await watch.next();
  assert.deepEqual(
    events.map(({ kv }) => text(kv?.value)),
    ["4"],
  );
  watch.cancel();
});

test("3.5.28: the request metrics count calls that are rejected before their handler runs", async () => {
  const handled: (readonly [name: string, status: number])[] = [];
  const observer = { handled: ({ name }: { name: string }, status: number) => void handled.push([name, status]) };
  await using served = await serveMember({ observer, limits: { bcryptCost: 4 } });
  await signInAnn(served);
  using client = new TestClient(served.address);
  await failureOf(client.call(KV, "range", { key: bytes("k") }));
  assert.deepEqual(handled.at(-1), ["Range", 3]);
});

test("3.5.28 to 3.5.32: Status, MemberList and Alarm require authentication", async () => {
  await using served = await serveMember({ limits: { bcryptCost: 4 } });
  const ann = await signInAnn(served);
  using client = new TestClient(served.address);
  for (const caller of [ann, undefined]) {
    const calls = [
      client.call(Maintenance, "status", {}, caller),
      client.call(Cluster, "memberList", {}, caller),
      client.call(Maintenance, "alarm", {}, caller),
    ];
    for (const call of calls)
      if (caller === undefined) assert.equal((await failureOf(call)).details, "etcdserver: user name is empty");
      else await call;
  }
});

test("3.5.33: the permission to read one key doesn't allow watching the keys after it", async () => {
  await using served = await serveMember({ limits: { bcryptCost: 4 } });
  const ann = await signInAnn(served);
  using client = new TestClient(served.address);
  const watch = client.stream(Watch, "watch", ann);
  for (const rangeEnd of ["\0", "l"]) {
    watch.send(create({ key: bytes("k"), rangeEnd: bytes(rangeEnd) }));
    assert.match((await watch.next()).cancelReason, /permission denied/);
  }
  watch.send(create({ key: bytes("k") }));
  assert.equal((await watch.next()).canceled, false);
  watch.cancel();
});

test("3.5.32: a WebSocket client can authenticate with a Bearer token", async () => {
  await using served = await serveMember({ limits: { bcryptCost: 4 } });
  const { metadata } = await signInAnn(served);
  const answerWith = async (protocols: string[]): Promise<string> => {
    const socket = new WebSocket(`ws://${served.address}/v3/watch`, protocols);
    const answer = new Promise<string>((resolve) =>
      socket.addEventListener("message", ({ data }) => resolve(String(data))),
    );
    socket.addEventListener("open", () => socket.send('{"create_request":{"key":"aw=="}}'));
    try {
      return await answer;
    } finally {
      socket.close();
    }
  };
  assert.match(await answerWith(["Bearer", metadata.token]), /"created":true\}/);
  assert.match(await answerWith([]), /user name is empty/);
});
