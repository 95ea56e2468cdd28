// Tests clusters that are restored from a backup, including a cluster in which one member was not restored.
import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthState } from "../../../src/db/auth/index.ts";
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

test("restoring with auth enabled sets cluster version 3, which keeps older members out", () => {
  const cluster = new Cluster({ seed: 1, voters: 3, isWatched: false });
  const addUsers = (store: ConstructorParameters<typeof AuthState>[0]): void => {
    const auth = new AuthState(store);
    for (const change of [
      { type: "user-add", user: "root", passwordHash: "hash" },
      { type: "user-grant", user: "root", role: "root" },
      { type: "enable", tokenKey: new Uint8Array(0) },
    ] as const)
      assert.deepEqual(auth.apply({ type: "auth", change, by: "cluster" }), { type: "auth" });
  };
  const host = cluster.host(1n);
  host.restore(() => undefined, { hasLog: true, addUsers });
  host.start(); // without peers, it cannot negotiate a version
  assert.equal(host.replica.clusterVersion, 3);
});
