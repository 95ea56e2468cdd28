// Repeats a scripted run with a power failure at each possible crash point. No acknowledged write may be lost, and all
// members must converge.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Decision } from "../../../src/lab/simulator/index.ts";
import { Cluster } from "./cluster.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const KEYS = 6;

const VICTIM = 2n;
const DOWN_MS = 1500;
const BOUNDARIES = ["before sending", "before persisting", "after persisting", "in the background"] as const;

/** A run that is identical each time except for the crash. The client abandons a put after 4 s without a response. */
class ScriptedRun {
  readonly cluster: Cluster;
  readonly acknowledged = new Map<string, string>();
  readonly attempted = new Map<string, Set<string>>();
  readonly #voters: number;

  constructor({ voters, schedule }: { readonly voters: number; readonly schedule: readonly Decision[] }) {
    const limits = { snapshotCount: 6, keepEntries: 2, commitRows: 4, commitIntervalMs: 100, chunksInFlightMax: 1 };
    this.#voters = voters;
    this.cluster = new Cluster({ seed: 4, voters, limits, schedule });
  }

  run(): void {
    const { cluster } = this;
    cluster.start();
    cluster.awaitLeader();
    for (let number = 0; number < 12; number++) this.#put(number);
    if (this.#voters > 1) {
      cluster.cutOff(VICTIM);
      for (let number = 12; number < 30; number++) this.#put(number);
      cluster.run(3000);
      cluster.heal();
      cluster.run(2500);
    }
    for (let number = 30; number < 36; number++) this.#put(number);
    cluster.run(5000);
    cluster.until(() => cluster.up.length === this.#voters, { what: "all members to restart" });
    cluster.converge();
    this.#checkStores();
  }

  #put(number: number): void {
    const { cluster } = this;
    const [key, value] = [`k${number % KEYS}`, `v${number}`];
    const tried = this.attempted.get(key) ?? new Set();
    this.attempted.set(key, tried.add(value));
    const hosts = cluster.up.filter((host) => !cluster.isCutOff(host));
    const host = hosts[number % Math.max(1, hosts.length)];
    let isOver = false;
    host?.turn((replica, now) => {
      const proposed = replica.propose({ type: "put", request: { key: bytes(key), value: bytes(value) } }, now);
      assert.ok("id" in proposed);
      host.waiting.proposals.set(proposed.id, ({ type }) => {
        isOver = true;
        if (type !== "applied") return;
        this.acknowledged.set(key, value);
        tried.clear();
        tried.add(value);
      });
      cluster.after(4000, () => {
        isOver = true;
      });
    });
    if (host === undefined) cluster.run(500);
    else cluster.until(() => isOver, { what: `the outcome of put ${number}` });
  }

  /** Checks that each key has its last acknowledged value, or the value of a later put with an unknown outcome. */
  #checkStores(): void {
    const { cluster } = this;
    const hashes = new Set(cluster.up.map(({ replica }) => replica.watchable.store.hash()));
    assert.equal(hashes.size, 1, "all members have the same store hash");
    const [first] = cluster.up;
    for (const [key, value] of this.acknowledged) {
      const found = first?.replica.watchable.store.range({ key: bytes(key) });
      assert.ok(found !== undefined && "kvs" in found);
      const [kv] = found.kvs;
      const seen = kv && Buffer.from(kv.value).toString();
      assert.ok(
        seen !== undefined && this.attempted.get(key)?.has(seen),
        `${key} is ${seen}, but ${value} was acknowledged`,
      );
    }
  }
}

/**
 * Runs the script once for each time that the victim reaches each crash point, and crashes the victim there. Returns
 * the number of crashes.
 */
function crashEverywhere(voters: number, damages: readonly (number | undefined)[]): number {
  const whole = new ScriptedRun({ voters, schedule: [] });
  whole.run();
  if (voters > 1) assert.ok(whole.cluster.snapshotsInstalled > 0, "the script has a snapshot in it");
  const node = `${voters === 1 ? 1n : VICTIM}`;
  let places = 0;
  for (const boundary of BOUNDARIES) {
    for (const damage of damages) {
      for (let n = 1, crashes = 1; crashes > 0; n++) {
        const died = {
          type: "die",
          node,
          boundary,
          n,
          downMs: DOWN_MS,
          ...(damage !== undefined && { damage }),
        } as const;
        const run = new ScriptedRun({ voters, schedule: [died] });
        try {
          run.run();
        } catch (error) {
          throw new Error(`${voters} member(s), ${JSON.stringify(died)}`, { cause: error });
        }
        crashes = run.cluster.crashes;
        places += crashes;
      }
    }
  }
  return places;
}

test("a single-member cluster loses no acknowledged write in a power failure at any crash point", (context) => {
  context.diagnostic(`${crashEverywhere(1, [undefined, 1, 2, 3])} crashes`);
});

test("three members lose no acknowledged write at any crash point, including during snapshot installation", (context) => {
  context.diagnostic(`${crashEverywhere(3, [undefined])} crashes`);
});
