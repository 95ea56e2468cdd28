import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../../../test/support/eventually.ts";
import { MemoryCluster } from "../../../../test/support/memory-host.ts";
import { wholeReplica } from "../../../../test/support/whole-replica.ts";
import { SERVE_DEFAULTS } from "../../../lab/engine/index.ts";
import { defragmentWhenDue } from "./defragment.ts";

const NO_NOTES = { read: () => undefined, write: () => Promise.resolve() };

test("members defragment one at a time, even under continuous compaction, and release the lock's lease", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const stopping = new AbortController();
  t.after(() => stopping.abort());
  const steps: string[] = [];
  for (const { member, clock, name } of cluster.members) {
    let bytesOnDisk = 1e9;
    t.mock.method(member.maintenance, "defragment", async () => {
      steps.push("begin");
      for (let round = 0; round < 5; round++) await member.execute({ type: "lease-revoke", id: 1n });
      bytesOnDisk = 0;
      steps.push("end");
    });
    const alwaysScanning = { compaction: "running", lease: (id: bigint) => member.watchable.store.lease(id) };
    const watchable = { store: alwaysScanning };
    void defragmentWhenDue(
      {
        member: new Proxy(member, {
          get: (target, key) => (key === "watchable" ? watchable : Reflect.get(target, key)),
        }),
        replica: wholeReplica(member),
        clock,
        config: { ...SERVE_DEFAULTS, name, advertiseClientUrls: [] },
        storage: { notes: NO_NOTES, engines: { sizes: () => ({ bytesOnDisk, bytesInUse: 0 }) } },
        log: { info: t.mock.fn(), warn: t.mock.fn() },
        observer: {},
        signal: stopping.signal,
      },
      { isShort: false, freeBytes: Number.POSITIVE_INFINITY, reserveFor: (work) => work() },
    );
  }
  const { store } = cluster.at(0).member.watchable;
  await eventually("all have finished", () => steps.length === 6 && store.leases().length === 0);
  assert.deepEqual(steps, ["begin", "end", "begin", "end", "begin", "end"]);
});
