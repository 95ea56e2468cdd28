// A lagging member applies its backlog over many event loop iterations, so that it can respond to heartbeats.
import assert from "node:assert/strict";
import { test } from "node:test";
import { followerOf, leaderOf, put, requireSameStores, started } from "./scenario.ts";

const [PUTS, VALUE] = [100, "x".repeat(20_000)];

test("a lagging member applies about 256 KiB of commands per event loop iteration", () => {
  const cluster = started();
  const behind = followerOf(cluster);
  cluster.cutOff(behind.id);
  for (let number = 0; number < PUTS; number++) cluster.propose(leaderOf(cluster), put(`k${number}`, VALUE));
  cluster.heal();
  const { store } = behind.replica.watchable;
  let [before, most] = [store.liveKeys, 0];
  const hasAll = (): boolean => {
    most = Math.max(most, store.liveKeys - before);
    before = store.liveKeys;
    return before === PUTS;
  };
  cluster.until(hasAll, { what: "the follower's catch-up" });
  assert.ok(most * VALUE.length <= 300_000, `${most} puts in one event loop iteration`);
  requireSameStores(cluster);
});
