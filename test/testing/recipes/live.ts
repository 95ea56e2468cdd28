// Tests `client.live` in virtual time, with a concurrent writer that also compacts.
import assert from "node:assert/strict";
import { mock } from "node:test";
import { type Client, compare, type Live, op, RpcError, syncLive } from "../../../src/client/index.ts";
import type { Simulation } from "../../../src/testing/index.ts";
import { failSeed, ignoreOutage, testInVirtualTime, testUnderRandomFaults, until } from "./runs.ts";

/** The values under the prefix, by key. */
type State = ReadonlyMap<string, string>;

const PREFIX = "settings/";
/** More than the first page of a read. */
const KEYS = 40;
const INVALID = "invalid";

export function liveSimulations(): void {
  testUnderRandomFaults("a live map matches the store at its revision, despite compactions", async (sim) => {
    /** The expected state at each revision. The writer adds a state before it sends the write. */
    const states: State[] = [new Map(), new Map()];
    const maps = new Map<string, Live>();
    for (const name of ["web1", "web2"]) {
      sim.app(name, async ({ client }) => {
        maps.delete(name);
        const map = await retried(() => client.live(PREFIX, { parse }));
        maps.set(name, map);
        checkContinuously(map, states);
      });
    }
    const writer = sim.client();
    const endMs = Date.now() + 20_000;
    const chaos = sim.chaos(20_000);
    while (Date.now() < endMs) await writeNext(sim, writer, states);
    await chaos;
    const isCurrent = (map: Live) => map.isConnected && states[map.revision] === states.at(-1);
    await until(sim, () => maps.size === 2 && [...maps.values()].every(isCurrent));
  });

  testInVirtualTime("syncLive needs one small read if nothing has changed, and rejects in an outage", async (sim) => {
    const client = sim.client();
    await using map = await client.live(PREFIX);
    const { header } = await client.put("unrelated", "1");
    const get = mock.method(client, "get");
    await syncLive(map);
    assert.deepEqual([map.revision, get.mock.callCount()], [header.revision, 1]);
    for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 40_000 });
    await sim.sleep(1000);
    await assert.rejects(syncLive(map), { code: "unavailable" });
    await sim.sleep(45_000);
    await client.put(`${PREFIX}a`, "1");
    await syncLive(map);
    assert.equal(map.get("a"), "1");
  });

  testInVirtualTime("steady syncLive calls stop reloading a large map after a lost connection", async (sim) => {
    const client = sim.client();
    await using map = await client.live(PREFIX);
    const get = client.get.bind(client);
    let loads = 0;
    mock.method(client, "get", async (...args: Parameters<typeof get>) => {
      const result = await get(...args);
      if (args[1]?.countOnly) return result;
      loads++;
      await sim.sleep(1500);
      return result;
    });
    await sim.sleep(1000);
    for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 500 });
    await sim.sleep(5000);
    const calls = [];
    for (let count = 0; count < 50; count++) {
      await client.put("unrelated", "");
      calls.push(syncLive(map));
      await sim.sleep(200);
    }
    await Promise.all(calls);
    assert.equal(loads, 1);
  });

  testInVirtualTime("a live map survives an overloaded member during the reload of syncLive", async (sim) => {
    const client = sim.client();
    await using map = await client.live(PREFIX);
    await sim.sleep(1000);
    for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 500 });
    await sim.sleep(5000);
    const get = client.get.bind(client);
    let loads = 0;
    mock.method(client, "get", async (...args: Parameters<typeof get>) => {
      if (!args[1]?.countOnly && ++loads < 3) throw new RpcError("resource-exhausted", "etcdserver: too many requests");
      return await get(...args);
    });
    await syncLive(map);
    assert.equal(loads, 3);
    await client.put(`${PREFIX}a`, "1");
    await syncLive(map);
    assert.equal(map.get("a"), "1");
  });

  for (const isWatching of [true, false]) {
    testInVirtualTime(
      `a live map survives a long outage ${isWatching ? "of its watch" : "just after its read"}`,
      async (sim) => {
        const client = sim.client();
        await client.put("a", "1");
        await using map = await client.live("");
        if (isWatching) await sim.sleep(1000);
        for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 40_000 });
        await sim.sleep(30_000);
        assert.deepEqual([map.isConnected, map.failed.aborted, map.get("a")], [false, false, "1"]);
        await assert.rejects(client.live(""), { code: "unavailable" });
        await until(sim, () => map.isConnected);
        await client.put("a", "2");
        await until(sim, () => map.get("a") === "2");
      },
    );
  }
}

function parse(text: string): string {
  if (text === INVALID) throw new Error(text);
  return text;
}

/**
 * Checks the map after each change, and between changes. A copy that follows only the reported keys must stay equal to
 * it.
 */
function checkContinuously(map: Live, states: readonly State[]): void {
  const textOf = (key: string) => (map.invalid.has(key) ? INVALID : map.get(key));
  const copy = new Map<string, string | undefined>(states[map.revision]);
  let { revision } = map;
  const check = (): void => {
    map.failed.throwIfAborted();
    assert.ok(map.revision >= revision, "the revision went back");
    revision = map.revision;
    const state = states[revision] ?? assert.fail("the revision doesn't exist");
    assert.equal(map.size + map.invalid.size, state.size, "the map has the wrong keys");
    for (const [key, text] of state) assert.equal(textOf(key), text, "the map has a wrong value");
    for (const key of [...copy.keys(), ...state.keys()])
      assert.equal(copy.get(key), state.get(key), "a change wasn't reported");
  };
  map.onChange((keys) => {
    for (const key of keys) copy.set(key, textOf(key));
    try {
      check();
    } catch (error) {
      failSeed(error);
    }
  });
  check();
  setInterval(check, 700);
}

/**
 * Creates exactly one revision, which changes some keys or none, and may compact up to it. The cluster has no other
 * writer.
 */
async function writeNext(sim: Simulation, writer: Client, states: State[]): Promise<void> {
  const revision = states.length;
  const randomKey = () => `${Math.floor(Math.random() * KEYS)}`;
  const keys = new Set(revision === 2 ? Array.from({ length: KEYS }, (_, at) => `${at}`) : []);
  while (Math.random() < 0.7) keys.add(randomKey());
  const state = new Map(states.at(-1));
  const txn = writer
    .txn()
    .when(compare.version("step", "=", revision - 2))
    .do(op.put("step", ""));
  for (const key of keys) {
    const draw = Math.random();
    if (draw < 0.1 && state.delete(key)) {
      txn.do(op.delete(PREFIX + key));
      continue;
    }
    const text = draw < 0.2 ? INVALID : `${revision}`;
    state.set(key, text);
    txn.do(op.put(PREFIX + key, text));
  }
  states.push(keys.size > 0 ? state : (states.at(-1) ?? state));
  await retried(() => txn.commit());
  if (Math.random() < 0.25) await writer.compact(revision).catch(ignoreOutage);
  await sim.sleep(Math.random() < 0.3 ? 0 : Math.random() * 2000);
}

async function retried<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    const result = await call().catch(ignoreOutage);
    if (result !== undefined) return result;
  }
}
