// Tests the final checks of a torture run on a real member whose store changes after the clients have stopped.
import assert from "node:assert/strict";
import { test } from "node:test";
import { write } from "../support/cluster/auto-cluster.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { addressesOf } from "./network/trial.ts";
import { verdictOf } from "./outcome.ts";
import type { Watcher } from "./watchers.ts";
import { Workload } from "./workload.ts";

/** Checks a run with one put. Calls `interfere` once, after the check has read the store. */
async function verdictWith(interfere: (member: MemberProcess, watcher: Watcher) => unknown) {
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  await write(member, "key/1", "v1");
  const workload = new Workload({ addresses: addressesOf(cluster, undefined), seed: 1, clients: 0, keys: 1 });
  for (const watcher of [...workload.watchers, ...workload.laggingWatchers]) watcher.start();

  const lagging = workload.laggingWatchers[0] ?? assert.fail();
  const catchUp = lagging.catchUp.bind(lagging);
  lagging.catchUp = async (revision, timeoutMs) => {
    lagging.catchUp = catchUp;
    await catchUp(revision, timeoutMs);
    await interfere(member, lagging);
    return catchUp(revision, timeoutMs);
  };
  return await verdictOf(cluster, workload).finally(() => workload.abort());
}

test("the final checks accept a write that arrives while they run", async () => {
  assert.deepEqual(await verdictWith((member) => write(member, "key/1", "v2")), []);
});

test("the final checks report a duplicate write that arrives while they run", async () => {
  assert.deepEqual(await verdictWith((member) => write(member, "key/1", "v1")), ["v1 was written at revisions 2, 3"]);
});

test("the final checks report a watch event after the store's last revision", async () => {
  const event = { revision: 3, type: "put", key: "key/1", value: "v2" } as const;
  const violations = await verdictWith((_, watcher) => watcher.events.push(event));
  assert.match(violations.join("\n"), /^lagging watcher 0: event 1 .*3 put key\/1 v2$/);
});
