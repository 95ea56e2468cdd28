// Watches on a cluster that is restored from a backup while they run.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Client, CompactedError, RestoredError, syncLive } from "../../../src/client/index.ts";
import type { RangeResponseSchema } from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { FakeMember, type WatchStream } from "../fake-member.ts";

/**
 * Starts a watch at revision 25 of cluster 1, and resumes it on a member that reports the given cluster ID and
 * revisions. Returns the revision of the first event.
 */
async function watchOn(answer: {
  readonly clusterId: bigint;
  /** The member's local revision, which may lag. */
  readonly revision: bigint;
  readonly linearizable: bigint;
}): Promise<number | undefined> {
  let streams = 0;
  await using member = await FakeMember.start({
    watch: (stream) => {
      streams++;
      if (streams === 1) {
        stream.send({ created: true, header: { clusterId: 1n, revision: 25n } });
        return stream.end();
      }
      const header = { clusterId: answer.clusterId, revision: answer.revision };
      stream.send({ created: true, header });
      stream.send({ header: { ...header, revision: 30n }, events: [{ kv: { modRevision: 30n } }] });
    },
    range: () => ({ header: { clusterId: answer.clusterId, revision: answer.linearizable } }),
  });
  await using client = new Client({ endpoints: [member.endpoint] });
  for await (const { events } of client.watch("k")) return events[0]?.kv.modRevision;
  return undefined;
}

test("a watch throws RestoredError if the cluster ID changes or the revision goes backwards", async () => {
  const isRestored = (error: unknown): boolean => error instanceof RestoredError && error instanceof CompactedError;
  await assert.rejects(watchOn({ clusterId: 2n, revision: 40n, linearizable: 40n }), isRestored);
  await assert.rejects(watchOn({ clusterId: 1n, revision: 5n, linearizable: 6n }), {
    name: "RestoredError",
    message:
      "the cluster was restored from a backup: it is at revision 6, and this watch has seen 25 before; read the keys again",
    compactRevision: 7,
  });
});

test("a watch resumes on a lagging member", async () => {
  assert.equal(await watchOn({ clusterId: 1n, revision: 5n, linearizable: 26n }), 30);
});

test("an observer gets the leader of a restored cluster, though its revision is lower", async () => {
  let isRestored = false;
  await using member = await FakeMember.start({
    watch: (stream) => {
      stream.send({ created: true, header: { clusterId: isRestored ? 2n : 1n, revision: isRestored ? 5n : 25n } });
      if (!isRestored) stream.end();
      isRestored = true;
    },
    range: () => {
      const [value, modRevision] = isRestored ? ["new", 4n] : ["old", 25n];
      return {
        header: { revision: 25n },
        kvs: [{ key: Buffer.from("name/1"), value: Buffer.from(value), modRevision, lease: 1n }],
      };
    },
  });
  await using client = new Client({ endpoints: [member.endpoint] });
  const leaders = client.observe("name", { signal: AbortSignal.timeout(30_000) });
  assert.deepEqual([(await leaders.next()).value?.text, (await leaders.next()).value?.text], ["old", "new"]);
});

/** Starts a member that serves the current result of `cluster`, and adds its watch streams to `streams`. */
function startMemberOf(
  cluster: () => MessageInitShape<typeof RangeResponseSchema> & { header: { clusterId: bigint; revision: bigint } },
  streams: WatchStream[],
): Promise<FakeMember> {
  return FakeMember.start({
    watch: (stream) => {
      stream.send({ created: true, header: cluster().header });
      streams.push(stream);
    },
    range: cluster,
  });
}

test("a live map reloads after a restore, including a key whose revision was reused", async () => {
  const kv = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value), modRevision: 4n });
  let cluster = { header: { clusterId: 1n, revision: 25n }, kvs: [kv("a", "old"), kv("b", "same"), kv("c", "gone")] };
  const streams: WatchStream[] = [];
  await using member = await startMemberOf(() => cluster, streams);
  await using client = new Client({ endpoints: [member.endpoint] });
  await using map = await client.live("");
  await eventually("it watches", () => streams.length > 0);
  const changed = new Promise((resolve) => map.onChange(resolve));
  cluster = { header: { clusterId: 2n, revision: 5n }, kvs: [kv("a", "new"), kv("b", "same")] };
  streams[0]?.end();
  assert.deepEqual([await changed, map.revision, Object.fromEntries(map)], [["a", "c"], 5, { a: "new", b: "same" }]);
});

for (const [sign, header, isInterrupted] of [
  ["another cluster ID", { clusterId: 2n, revision: 25n }, false],
  ["a lower revision", { clusterId: 1n, revision: 5n }, false],
  ["a lost connection", { clusterId: 1n, revision: 25n }, true],
] as const) {
  test(`syncLive reflects a restored cluster whose only sign is ${sign}`, async () => {
    const kvs = (value: string) => [{ key: Buffer.from("a"), value: Buffer.from(value), modRevision: 4n }];
    let cluster = { header: { clusterId: 1n as bigint, revision: 25n as bigint }, kvs: kvs("old") };
    const streams: WatchStream[] = [];
    await using member = await startMemberOf(() => cluster, streams);
    await using client = new Client({ endpoints: [member.endpoint] });
    await using map = await client.live("");
    await eventually("it watches", () => streams.length === 1);
    cluster = { header, kvs: kvs("new") };
    if (isInterrupted) {
      streams[0]?.end();
      await eventually("the watch has resumed", () => streams.length === 2 && map.isConnected);
    }
    await syncLive(map);
    assert.deepEqual([map.get("a"), map.revision], ["new", Number(header.revision)]);
  });
}
