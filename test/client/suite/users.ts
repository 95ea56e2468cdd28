// The client on a cluster with authentication.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import type { Client } from "../../../src/client/index.ts";
import { Testbed, type Transport } from "./testbed.ts";

export function userTests(transport: Transport): void {
  test("the client authenticates automatically for calls, watches and leases, and refreshes an invalid token", async () => {
    await using testbed = await Testbed.start(transport);
    const { root, ann } = await withUsers(testbed);
    await ann.put("app/a", "1");
    await assert.rejects(ann.put("other", "1"), { code: "permission-denied" });
    await using lease = await ann.lease(60);
    const watcher = ann.watch("app/", { prefix: true });
    const events = watcher[Symbol.asyncIterator]();
    await watcher.ready();
    await ann.put("app/a", "2", { lease: lease.id });
    assert.equal((await events.next()).value?.events[0]?.kv.text, "2");
    // This invalidates all tokens.
    await root.auth.disable();
    await root.auth.enable();
    await ann.put("app/a", "3");
    assert.equal((await events.next()).value?.events[0]?.kv.text, "3");
    watcher.close();
  });

  test("history completes for an authenticated user, even if other keys changed later", async () => {
    await using testbed = await Testbed.start(transport);
    const { ann } = await withUsers(testbed);
    await ann.put("app/a", "1");
    await ann.put("app/b", "1");
    const signal = AbortSignal.timeout(5000);
    const values: (string | undefined)[] = [];
    for await (const { events } of ann.history("app/a", { signal })) values.push(...events.map(({ kv }) => kv.text));
    assert.deepEqual([values, signal.aborted], [["1"], false]);
  });

  test("the client manages users and roles, and a call with a wrong password fails", async () => {
    await using testbed = await Testbed.start(transport);
    const { root, ann } = await withUsers(testbed);
    const { auth } = root;
    assert.deepEqual([await auth.users(), await auth.roles()], [["ann", "root"], ["app"]]);
    assert.deepEqual((await auth.user("ann")).roles, ["app"]);
    const [permission] = await auth.role("app");
    assert.deepEqual([permission?.type, Buffer.from(permission?.rangeEnd ?? []).toString()], ["readwrite", "app0"]);
    assert.equal((await auth.status()).isEnabled, true);
    await ann.get("app/a");
    await auth.changePassword("ann", "new");
    await assert.rejects(ann.get("app/a"), /authentication failed, invalid user ID or password/);
    const again = testbed.client({ credentials: { user: "ann", password: "new" } });
    await again.get("app/a");
    await auth.revoke("app", "app/", { prefix: true });
    await assert.rejects(again.get("app/a"), { code: "permission-denied" });
    await auth.revokeRole("ann", "app");
    await auth.removeRole("app");
    await auth.removeUser("ann");
    assert.deepEqual([await auth.users(), await auth.roles()], [["root"], []]);
  });

  test("a client with credentials works while authentication is disabled", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client({ credentials: { user: "ann", password: "x" } });
    await client.put("a", "1");
  });

  test("a snapshot call reauthenticates after an invalid token, but fails if permission is denied", async () => {
    await using testbed = await Testbed.start(transport);
    const { root, ann } = await withUsers(testbed);
    const backUp = (client: Client) => Readable.from(client.maintenance.snapshot()).toArray();
    const chunks = await backUp(root);
    await root.auth.rotateTokenKey();
    assert.equal((await backUp(root)).length, chunks.length);
    await assert.rejects(backUp(ann), { code: "permission-denied" });
  });

  test("an empty new password is rejected before anything is sent", async () => {
    await using testbed = await Testbed.start(transport);
    const { root, ann } = await withUsers(testbed);
    const empty = { name: "TypeError", message: /the password must not be empty/ };
    await assert.rejects(root.auth.addUser("eve", ""), empty);
    await assert.rejects(root.auth.addUser("eve", { password: "" }), empty);
    await assert.rejects(root.auth.changePassword("ann", ""), empty);
    await root.auth.addUser("eve");
    await ann.put("app/k", "v");
  });
}

/** Turns authentication on, and returns a client for each user. Ann may read and write "app/". */
export async function withUsers(testbed: Testbed): Promise<{ readonly root: Client; readonly ann: Client }> {
  const { auth } = testbed.client();
  await auth.addUser("root", { password: "secret" });
  await auth.grantRole("root", "root");
  await auth.addUser("ann", { password: "ann's" });
  await auth.addRole("app");
  await auth.grant("app", "readwrite", "app/", { prefix: true });
  await auth.grantRole("ann", "app");
  await auth.enable();
  return {
    root: testbed.client({ credentials: { user: "root", password: "secret" } }),
    ann: testbed.client({ credentials: { user: "ann", password: "ann's" } }),
  };
}
