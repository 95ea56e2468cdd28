// Maintenance tasks on members whose compaction scans never catch up with the compaction revision.
import assert from "node:assert/strict";
import { test } from "node:test";
import { areEqual } from "../../../src/db/member/duties/hash-check.ts";
import type { ReplicatedMember } from "../../../src/db/member/index.ts";
import { KV, Maintenance } from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { MemoryCluster, memberInMemory } from "../../support/memory-host.ts";
import { TestClient } from "../api/grpc-client.ts";

/** Scans visit one key per event loop iteration. */
const SLOW_SCANS = { replicaLimits: { compactedRecords: 1 } };

function put(member: ReplicatedMember, key: string, bytes = 1): Promise<unknown> {
  return member.execute({ type: "put", request: { key: Buffer.from(key), value: new Uint8Array(bytes) } });
}

/** Adds keys, and then keeps writing and advancing the compaction revision by one until the result is disposed. */
async function compactContinuously(member: ReplicatedMember): Promise<AsyncDisposable> {
  await Promise.all(Array.from({ length: 200 }, (_, at) => put(member, `a${at}`)));
  const { store } = member.watchable;
  const compact = () => member.execute({ type: "compact", revision: Math.max(1, store.compactRevision + 1) });
  await compact();
  let isStopped = false;
  const running = (async () => {
    while (!isStopped) await Promise.all([put(member, "z"), compact()]);
  })();
  return {
    [Symbol.asyncDispose]() {
      isStopped = true;
      return running;
    },
  };
}

test("physical compaction, defragmentation and hash checks complete under continuous compaction", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: SLOW_SCANS });
  const { member } = cluster.at(0);
  const { store } = member.watchable;
  using client = new TestClient(await cluster.at(0).listen());
  await using _load = await compactContinuously(member);
  const { revision } = store;
  await client.call(KV, "compact", { revision: BigInt(revision), physical: true });
  assert.ok(store.finishedCompactRevision >= revision);
  await client.call(Maintenance, "defragment", {});
  await client.call(Maintenance, "hash", {});
  const { appliedIndex } = member.replica;
  const newHashes = () => member.replica.stateHashes().filter(({ index }) => index > appliedIndex);
  await eventually("the members have equal hashes of a new index", () =>
    cluster.members.every((other) => areEqual(newHashes(), other.member.replica.stateHashes()) === true),
  );
});

test("compaction under pressure starts although smaller compactions are always running", async () => {
  const config = { ...SLOW_SCANS, quotaBytes: 1_000_000, compactionUnderPressure: "on" } as const;
  await using hosted = await memberInMemory({ config });
  await using _load = await compactContinuously(hosted.member);
  for (let count = 0; count < 30; count++) await put(hosted.member, "large", 50_000);
  assert.match(hosted.logged.join("\n"), /compacted the oldest history/);
  assert.deepEqual(hosted.member.alarms.list(), []);
});
