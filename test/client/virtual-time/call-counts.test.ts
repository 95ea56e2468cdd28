// Counts the logins, connections and calls that ordinary programs cause, as the members see them. A change that adds
// some fails no other test, but can overload a cluster with many clients.
import assert from "node:assert/strict";
import { syncLive } from "../../../src/client/index.ts";
import { type Program, type Stage, testOnStage } from "./stage.ts";

const CREDENTIALS = { user: "app", password: "secret" };
/** Longer than the five minutes for which etcd's tokens last. */
const IDLE_MS = 6 * 60_000;

type Counts = Readonly<Record<string, number>>;

testCounts("concurrent and later calls share one login and one connection", async ({ client }) => {
  await Promise.all(Array.from({ length: 50 }, (_, at) => client.put(`key/${at}`, "")));
  for (let at = 0; at < 50; at++) await client.getKey(`key/${at}`);
  await client.txn().commit();
  await client.delete("key/", { prefix: true });
  return { connections: 1, "Auth/Authenticate": 1, "KV/Put": 50, "KV/Range": 50, "KV/Txn": 1, "KV/DeleteRange": 1 };
});

testCounts("watchers, a live map and downloads need no further logins", async ({ client }, stage) => {
  for (let round = 0; round < 10; round++) {
    await using watcher = client.watch("key");
    await watcher.ready();
    await Array.fromAsync(client.list("key"));
    await Array.fromAsync(client.maintenance.snapshot());
  }
  await using map = await client.live("key");
  await stage.sleep(1000);
  await syncLive(map);
  return { connections: 1, "Auth/Authenticate": 1, "Watch/Watch": 11, "KV/Range": 12, "Maintenance/Snapshot": 10 };
});

testCounts("each lease and each lock costs a fixed number of calls", async ({ client }) => {
  for (let round = 0; round < 10; round++) {
    await (await client.lease(10)).revoke();
    await client.lock("job", () => undefined);
  }
  // A lock's transaction grants its own lease.
  return { connections: 1, "Auth/Authenticate": 1, "Lease/LeaseGrant": 10, "KV/Txn": 10, "Lease/LeaseRevoke": 20 };
});

testCounts("an idle program with a watcher and a lease only renews its lease", async (program, stage) => {
  await using watcher = program.client.watch("key");
  await watcher.ready();
  const lease = await program.client.lease(60);
  await stage.sleep(IDLE_MS);
  await program.client.put("key", "", { lease });
  // The members do not log renewals, which are due after a third of the TTL.
  assert.ok(program.timesOf("LeaseKeepAlive").length <= IDLE_MS / 20_000);
  const calls = { "Watch/Watch": 1, "Lease/LeaseGrant": 1, "Maintenance/Status": 1, "KV/Put": 1 };
  return { connections: 1, "Auth/Authenticate": 1, ...calls };
});

testCounts(
  "after a lost connection, all streams share one new connection and keep the token",
  async (program, stage) => {
    const watchers = Array.from({ length: 10 }, (_, at) => program.client.watch(`key/${at}`));
    await Promise.all(watchers.map((watcher) => watcher.ready()));
    const events = Promise.all(watchers.map((watcher) => watcher[Symbol.asyncIterator]().next()));
    const lease = await program.client.lease(10);
    program.disconnect();
    await stage.sleep(30_000);
    for (let at = 0; at < 10; at++) await program.client.put(`key/${at}`, "", { lease });
    await events;
    const calls = { "Watch/Watch": 20, "Lease/LeaseGrant": 1, "Maintenance/Status": 1, "KV/Put": 10 };
    return { connections: 2, "Auth/Authenticate": 1, ...calls };
  },
);

/** Runs a program that has a password against three members. `body` returns the counts that it expects. */
function testCounts(name: string, body: (program: Program, stage: Stage) => Promise<Counts>): void {
  let counts: Record<string, number> = {};
  const accessed = ({ call }: { readonly call: string }): void => {
    counts[call] = (counts[call] ?? 0) + 1;
  };
  const run = async (stage: Stage): Promise<void> => {
    await stage.other.auth.addUser(CREDENTIALS.user, CREDENTIALS.password);
    await stage.other.auth.grantRole(CREDENTIALS.user, "root");
    await stage.enableAuthentication();
    counts = {};
    const program = stage.program({ credentials: CREDENTIALS });
    const expected = await body(program, stage);
    assert.deepEqual({ connections: program.sockets.length, ...counts }, expected);
  };
  testOnStage(name, run, { size: 3, limitMs: 2 * IDLE_MS, api: { accessed } });
}
