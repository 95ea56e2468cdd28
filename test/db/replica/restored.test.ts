// Tests clusters that are restored from a backup, including a cluster in which one member was not restored.
import assert from "node:assert/strict";
import { test } from "node:test";
import { REVISION_BUMP } from "../../../src/db/replica/index.ts";
import { Cluster } from "./cluster.ts";

const put = (key: string) =>
  ({ type: "put", request: { key: Buffer.from(key, "latin1"), value: new Uint8Array(1) } }) as const;

for (const hasLog of [true, false]) {
  const version = hasLog ? "" : " by version 0.1.0";
  test(`an empty member receives the data of peers that were restored from a backup${version}`, () => {
    const cluster = new Cluster({ seed: 1, voters: 3, isWatched: false });
    const forgotten = cluster.host(1n);
    const restored = [cluster.host(2n), cluster.host(3n)];
    for (const host of restored) {
      host.restore(
        (store) => {
          for (let number = 0; number < 20; number++) store.apply(put(`k${number}`));
        },
        { hasLog },
      );
      host.start();
    }
    cluster.propose(cluster.awaitLeader(), put("new"));
    cluster.run(3000);
    forgotten.start();
    cluster.converge();
    assert.deepEqual(
      cluster.up.map(({ replica }) => [replica.watchable.store.revision, replica.watchable.store.liveKeys]),
      [1, 2, 3].map(() => [22, 21]),
    );
  });
}

test("a restored store keeps older members out, and is raised by whichever member leads first", () => {
  const cluster = new Cluster({ seed: 1, voters: 3, isWatched: false });
  const restored = [cluster.host(1n), cluster.host(2n)];
  for (const host of restored) {
    host.restore((store) => store.apply(put("k")), { hasLog: true, bump: 1 });
    host.start();
    assert.deepEqual([host.replica.peerVersionMin, host.replica.awaitsHistory], [8, true]);
  }
  cluster.host(3n).start();
  cluster.propose(cluster.awaitLeader(), put("new"));
  cluster.converge();
  for (const { replica } of cluster.up) {
    const { revision, compactRevision } = replica.watchable.store;
    assert.deepEqual([revision, compactRevision, replica.awaitsHistory], [REVISION_BUMP + 3, REVISION_BUMP + 2, false]);
  }
});
