// Tests the final checks of a torture run on a real member whose store changes after the clients have stopped.
import assert from "node:assert/strict";
import { test } from "node:test";
import { write } from "../support/cluster/auto-cluster.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import type { RecordedOperation } from "./clients.ts";
import { addressesOf } from "./network/trial.ts";
import { verdictOf } from "./outcome.ts";
import type { Watcher } from "./watchers.ts";
import { Workload } from "./workload.ts";

/** Checks a run with one put and the clients' `history`. Calls `interfere` once, after the check has read the store. */
async function verdictWith(
  interfere: (member: MemberProcess, watcher: Watcher) => unknown,
  history: readonly RecordedOperation[] = [],
) {
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  await write(member, "key/1", "v1");
  const workload = new Workload({ addresses: addressesOf(cluster, undefined), seed: 1, clients: 0, keys: 1 });
  workload.load.history.push(...history);
  for (const watcher of [...workload.watchers, ...workload.laggingWatchers]) watcher.start();

  const lagging = workload.laggingWatchers[0] ?? assert.fail();
  const catchUp = lagging.catchUp.bind(lagging);
  lagging.catchUp = async (revision, timeoutMs) => {
    lagging.catchUp = catchUp;
    await catchUp(revision, timeoutMs);
    await interfere(member, lagging);
    return lagging.catchUp(revision, timeoutMs);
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

test("the final checks report a stale read, even if the member catches up while they run", async () => {
  const input = { kind: "put", key: "key/1", value: "v2" } as const;
  const acknowledged = { process: "client", input, invokedAt: 0, returned: { at: 1, output: undefined, revision: 3 } };
  const violations = await verdictWith((member) => write(member, "key/1", "v2"), [acknowledged]);
  assert.deepEqual(violations, ["member 0: a read returned revision 2 after revision 3"]);
});

test("the final checks report a stalled watcher, even if a late write wakes it", async (t) => {
  const violations = await verdictWith(async (member, watcher) => {
    t.mock.method(watcher, "catchUp", async () => false, { times: 1 });
    await write(member, "key/1", "v2");
  });
  assert.match(violations.join("\n"), /^watcher 2 stopped at revision \d instead of 2$/);
});
