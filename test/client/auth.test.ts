// The client on a cluster with authentication.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { Client, type ConnectionOptions } from "../../src/client/index.ts";
import { serveMember } from "../api/memory-member.ts";

async function serveUsers() {
  const served = await serveMember({ limits: { bcryptCost: 4 } });
  const connect = (options: Omit<ConnectionOptions, "endpoints"> = {}) =>
    new Client({ endpoints: [served.address], ...options });
  await using anybody = connect();
  await anybody.auth.addUser("root", { password: "secret" });
  await anybody.auth.grantRole("root", "root");
  await anybody.auth.addUser("ann", { password: "ann's" });
  await anybody.auth.addRole("app");
  await anybody.auth.grant("app", "readwrite", "app/", { prefix: true });
  await anybody.auth.grantRole("ann", "app");
  await anybody.auth.enable();
  const root = connect({ credentials: { user: "root", password: "secret" } });
  return {
    connect,
    root,
    ann: connect({ credentials: { user: "ann", password: "ann's" } }),
    [Symbol.asyncDispose]: async () => {
      root.close();
      await served[Symbol.asyncDispose]();
    },
  };
}

test("signs in by itself, for calls, watches and leases, and again when a token is void", async () => {
  await using users = await serveUsers();
  await using ann = users.ann;
  const { root } = users;
  await ann.put("app/a", "1");
  await assert.rejects(ann.put("other", "1"), { code: "permission-denied" });
  await using lease = await ann.lease(60);
  const watcher = ann.watch("app/", { prefix: true });
  const events = watcher[Symbol.asyncIterator]();
  await watcher.ready();
  await ann.put("app/a", "2", { lease: lease.id });
  assert.equal((await events.next()).value?.events[0]?.kv.text, "2");
  // Every token of before is void now.
  await root.auth.disable();
  await root.auth.enable();
  await ann.put("app/a", "3");
  assert.equal((await events.next()).value?.events[0]?.kv.text, "3");
  watcher.close();
});

test("the history of a key ends for a user with a password, though other keys changed later", async () => {
  await using users = await serveUsers();
  await using ann = users.ann;
  await ann.put("app/a", "1");
  await ann.put("app/b", "1");
  const signal = AbortSignal.timeout(5000);
  const values: (string | undefined)[] = [];
  for await (const { events } of ann.history("app/a", { signal })) values.push(...events.map(({ kv }) => kv.text));
  assert.deepEqual([values, signal.aborted], [["1"], false]);
});

test("one client manages users and roles; another password is an error of the call", async () => {
  await using users = await serveUsers();
  await using ann = users.ann;
  const { auth } = users.root;
  assert.deepEqual([await auth.users(), await auth.roles()], [["ann", "root"], ["app"]]);
  assert.deepEqual((await auth.user("ann")).roles, ["app"]);
  const [permission] = await auth.role("app");
  assert.deepEqual([permission?.type, Buffer.from(permission?.rangeEnd ?? []).toString()], ["readwrite", "app0"]);
  assert.equal((await auth.status()).isEnabled, true);
  await ann.get("app/a");
  await auth.changePassword("ann", "new");
  await assert.rejects(ann.get("app/a"), /authentication failed, invalid user ID or password/);
  await using again = users.connect({ credentials: { user: "ann", password: "new" } });
  await again.get("app/a");
  await auth.revoke("app", "app/", { prefix: true });
  await assert.rejects(again.get("app/a"), { code: "permission-denied" });
  await auth.revokeRole("ann", "app");
  await auth.removeRole("app");
  await auth.removeUser("ann");
  assert.deepEqual([await auth.users(), await auth.roles()], [["root"], []]);
});

test("credentials do no harm while authentication is off", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address], credentials: { user: "ann", password: "x" } });
  await client.put("a", "1");
});

test("a backup signs in again when its token is void, but not when its user is denied", async () => {
  await using users = await serveUsers();
  await using ann = users.ann;
  const { root } = users;
  const backUp = (client: Client) => Readable.from(client.maintenance.snapshot()).toArray();
  const chunks = await backUp(root);
  await root.auth.rotateTokenKey();
  assert.equal((await backUp(root)).length, chunks.length);
  await assert.rejects(backUp(ann), { code: "permission-denied" });
});
