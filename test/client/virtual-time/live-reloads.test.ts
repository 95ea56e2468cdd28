// Tests when `syncLive` gives up on the watch of a large live map, and reads the keys again.
import assert from "node:assert/strict";
import { type Client, type Live, syncLive } from "../../../src/client/index.ts";
import { assertTime, type Stage, testOnStage } from "./stage.ts";

const PREFIX = "routes/";
const TIMEOUT_MS = 10_000;

for (const loadMs of [4000, 5500]) {
  testOnStage(
    `a busy map that loads in ${loadMs} ms reloads once after a lost connection, and catches up`,
    async (stage) => {
      const program = stage.program({ requestTimeoutMs: TIMEOUT_MS });
      const link = new SlowLink(stage, program.client, loadMs);
      await using map = await program.client.live(PREFIX);
      await stage.sleep(1000);
      program.disconnect();
      // The writes use about 40% of the link, so a new watch needs more than a second for those made during the load.
      const endMs = stage.nowMs + 30_000;
      const calls: Promise<unknown>[] = [];
      for (let count = 0; stage.nowMs < endMs; count++) {
        calls.push(stage.other.put(`${PREFIX}clock`, String(stage.nowMs)));
        if (count % 8 === 0) calls.push(syncLive(map));
        await stage.sleep(25);
      }
      assert.equal(link.loads, 2);
      assert.ok(stage.nowMs - Number(map.get("clock")) < 500, "the map is current");
      await Promise.all(calls);
    },
  );
}

for (const [loadMs, waitMs] of [
  [0, 1000],
  [3000, 3000],
  [0.6 * TIMEOUT_MS, 2800],
] as const) {
  testOnStage(
    `after a load of ${loadMs} ms, syncLive replaces a stuck watch within the request timeout`,
    async (stage) => {
      const map = await mapWithStuckWatch(stage, loadMs);
      assertTime(await stage.timeOf(syncLive(map)), waitMs + loadMs - 50, 250);
      assert.equal(map.get("new"), "1");
    },
  );
}

testOnStage("after a load that exceeded the request timeout, a stuck watch still gets one second", async (stage) => {
  const loadMs = 1.2 * TIMEOUT_MS;
  const map = await mapWithStuckWatch(stage, loadMs);
  const rejection = assert.rejects(syncLive(map), { code: "deadline-exceeded" });
  assertTime(await stage.timeOf(stage.until(() => map.has("new"))), 1000 + loadMs);
  await rejection;
});

testOnStage("long after a slow load, a stuck watch gets only one second", async (stage) => {
  const loadMs = 4000;
  const map = await mapWithStuckWatch(stage, loadMs);
  await stage.sleep(60_000);
  assertTime(await stage.timeOf(syncLive(map)), 1000 + loadMs - 50, 250);
});

testOnStage("a map counts as connected during a quick reload, but not during one that hangs", async (stage) => {
  const map = await mapWithStuckWatch(stage, 3000);
  const synced = syncLive(map);
  await stage.sleep(3500);
  assert.equal(map.isConnected, true);
  await stage.sleep(1000);
  assert.equal(map.isConnected, false);
  await synced;
  assert.equal(map.isConnected, true);
});

testOnStage("a reload does not wait for the changes that the old watch has already received", async (stage) => {
  const loadMs = 3000;
  const { client } = stage.program({ requestTimeoutMs: TIMEOUT_MS });
  const link = new SlowLink(stage, client, loadMs);
  await using map = await client.live(PREFIX);
  link.eventMs = 200;
  for (let count = 1; count <= 60; count++) await stage.other.put(`${PREFIX}count`, String(count));
  assertTime(await stage.timeOf(syncLive(map)), 2 * loadMs - 50, 500);
  assert.equal(map.get("count"), "60");
});

/** Returns a map whose watch will never deliver the key "new", which has just been written. */
async function mapWithStuckWatch(stage: Stage, loadMs: number): Promise<Live> {
  const { client } = stage.program({ requestTimeoutMs: TIMEOUT_MS });
  const link = new SlowLink(stage, client, loadMs);
  const map = await client.live(PREFIX);
  link.dropsEvents = true;
  await stage.other.put(`${PREFIX}new`, "1");
  return map;
}

/** Slows down a client's loads and watches, as if its live map were large. */
class SlowLink {
  loads = 0;
  /** The time that each watch event takes. */
  eventMs = 10;
  dropsEvents = false;

  constructor(stage: Stage, client: Client, loadMs: number) {
    const get = client.get.bind(client);
    client.get = async (key, options) => {
      const result = await get(key, options);
      if (options?.countOnly) return result;
      this.loads++;
      await stage.sleep(loadMs);
      return result;
    };
    const link = this;
    const watch = client.watch.bind(client);
    client.watch = (key, options) => {
      const watcher = watch(key, options);
      const changes = watcher[Symbol.asyncIterator]();
      watcher[Symbol.asyncIterator] = async function* () {
        for await (const change of changes) {
          await stage.sleep(link.eventMs * change.events.length);
          if (!link.dropsEvents) yield change;
        }
      };
      return watcher;
    };
  }
}
