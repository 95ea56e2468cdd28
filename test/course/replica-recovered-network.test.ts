// The course replica just after a slow network has recovered, while its estimates of the round trip are still falling.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Outgoing } from "../../src/course/replica/peer-messages.ts";
import type { Cluster } from "./virtual/cluster.ts";
import { elected } from "./virtual/elected.ts";

const SLOW_MS = 800;
const STEP_MS = 10;

for (const recoveredPuts of [4, 7, 10]) {
  test(`${recoveredPuts} puts after a slow period, a replaced leader does not return an outdated value`, () => {
    const { cluster, leader, followers } = elected({ size: 3 });
    const network = new DelayingNetwork(cluster);
    const putOldValues = (count: number): void => {
      for (let left = count; left > 0; left--) {
        cluster.put(leader, { key: "K", value: "old", MID: `old${cluster.now}` });
        network.run(50);
      }
    };
    network.delayOf = () => SLOW_MS;
    putOldValues(60);
    network.delayOf = () => 0;
    network.run(2 * SLOW_MS);
    putOldValues(recoveredPuts);
    network.run(250); // the lease expires

    // The responses that confirm the get are delayed, and the leader is then cut off.
    network.delayOf = ({ dst }) => (dst === leader ? 1200 : 0);
    cluster.get(leader, { key: "K", MID: "get" });
    cluster.isLost = ({ src, dst }) => src === leader || dst === leader;
    network.delayOf = () => 0;
    const okOf = (prefix: string) => cluster.answers.find(({ type, MID }) => type === "ok" && MID.startsWith(prefix));
    for (let attempt = 0; attempt < 100; attempt++) {
      for (const id of followers) cluster.put(id, { key: "K", value: "new", MID: `new${id}${attempt}` });
      network.run(50);
    }

    const put = okOf("new") ?? assert.fail("no successor has acknowledged the put");
    assert.ok(put.at < network.lastDueAt, "the confirmation must arrive after the successor's acknowledgement");
    assert.notEqual(okOf("get")?.value, "old");
  });
}

test("a replaced leader that overestimates the round trip does not return an outdated value", () => {
  const { cluster, leader, followers } = elected();
  const network = new DelayingNetwork(cluster);
  const putOtherKeys = (ms: number): void => {
    for (let left = ms; left > 0; left -= 50) {
      cluster.put(leader, { key: "other", value: "V", MID: `other${cluster.now}` });
      network.run(50);
    }
  };
  cluster.put(leader, { key: "K", value: "old" });
  network.delayOf = () => 300;
  putOtherKeys(4000);
  // Only the followers learn that the network has recovered.
  network.delayOf = () => 0;
  cluster.isLost = ({ dst }) => dst === leader;
  putOtherKeys(1000);

  cluster.isLost = () => false;
  network.delayOf = ({ dst }) => (dst === leader ? 750 : 0);
  cluster.get(leader, { key: "K", MID: "get" });
  network.delayOf = () => 0;
  cluster.isLost = ({ src, dst }) => src === leader || dst === leader;
  for (let attempt = 0; attempt < 400; attempt++) {
    for (const id of followers) cluster.put(id, { key: "K", value: "new", MID: `new${id}${attempt}` });
    network.run(50);
  }

  const oks = cluster.answers.filter(({ type }) => type === "ok");
  const put = oks.findIndex(({ MID }) => MID.startsWith("new"));
  assert.notEqual(put, -1, "no successor has acknowledged the put");
  const get = oks.findIndex(({ MID }) => MID === "get");
  assert.ok(get < put || oks[get]?.value === "new");
});

test("without a lease, a get goes through the log, and returns the value at its place in the log", () => {
  const { cluster, leader } = elected();
  const network = new DelayingNetwork(cluster);
  network.delayOf = () => 200;
  for (let count = 0; count < 60; count++) {
    cluster.put(leader, { key: "K", value: "old", MID: `old${count}` });
    network.run(50);
  }
  const { lastIndex } = cluster.replica(leader).raft;
  cluster.get(leader, { key: "K", MID: "get" });
  cluster.put(leader, { key: "K", value: "new", MID: "new" });
  network.run(3000);
  assert.equal(cluster.replica(leader).raft.lastIndex, lastIndex + 2);
  const lastTwo = cluster.answers.slice(-2).map(({ MID, value }) => [MID, value]);
  assert.deepEqual(lastTwo, [
    ["get", "old"],
    ["new", undefined],
  ]);
});

/** Delivers each peer message after the delay that applied when it was sent. */
class DelayingNetwork {
  delayOf: (message: Outgoing) => number = () => 0;
  /** When the most recently delayed message is due. */
  lastDueAt = 0;
  readonly #cluster: Cluster;
  readonly #dueAt = new Map<Outgoing, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    cluster.isHeld = (message) => {
      const delayMs = this.delayOf(message);
      if (delayMs === 0) return false;
      this.lastDueAt = cluster.now + delayMs;
      this.#dueAt.set(message, this.lastDueAt);
      return true;
    };
  }

  run(ms: number): void {
    const cluster = this.#cluster;
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += STEP_MS) {
      cluster.run(STEP_MS);
      cluster.release((message) => (this.#dueAt.get(message) ?? 0) <= cluster.now);
    }
  }
}
