import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import * as fc from "fast-check";
import { FaultInjector } from "../world/fault-injector.ts";
import { type CourseConfig, parseConfig } from "./config.ts";
import { makeSchedule, type ScheduledRequest } from "./schedule.ts";

const config = configOf({ requests: 300, mix: 0.2, events: [{ type: "part_hard", time: 5 }] });
const NO_FAULTS = { delayMs: 0, jitterMs: 0, reorder: 0, reorderMs: 0, duplicate: 0 };

test("makeSchedule is deterministic, and differs between seeds", () => {
  assert.deepEqual(makeSchedule(config, "5"), makeSchedule(config, "5"));
  assert.notDeepEqual(makeSchedule(config, "5"), makeSchedule(config, "6"));
});

test("makeSchedule spreads requests evenly over the lifetime, starting at start_wait", () => {
  const { requests } = makeSchedule(config, "1");
  assert.equal(requests.length, 300);
  requests.forEach(({ atMs }, at) => {
    assert.ok(Math.abs(atMs - (5000 + at * 100)) < 1e-6);
  });
});

test("scheduled keys and values use the course's format, and each key belongs to one client", () => {
  const owners = new Map<string, string>();
  for (const { client, operation } of makeSchedule(config, "1").requests) {
    if (operation.type === "get") continue;
    assert.match(operation.key, /^[A-Z0-9]{32}$/);
    assert.match(operation.value, /^[0-9a-f]{32}$/);
    assert.equal(owners.get(operation.key) ?? client, client);
    owners.set(operation.key, client);
  }
  const puts = makeSchedule(config, "1").requests.filter(({ operation }) => operation.type === "put").length;
  assert.ok(owners.size < puts, "some puts overwrite");
});

test("the schedules of all course configs are passable by a cluster that recovers from faults in 3 s", () => {
  const folder = new URL("../../../../configs/", import.meta.url);
  for (const file of readdirSync(folder)) {
    const parsed = parseConfig(readFileSync(new URL(file, folder), "utf8"), { file });
    assert.ok(parsed.ok);
    const { config } = parsed;
    for (let seed = 1; seed <= 200; seed++) {
      const { requests } = makeSchedule(config, String(seed));
      const gets = requests.filter(({ operation }) => operation.type === "get").length;
      const starved = countStarved(config, requests);
      assert.ok(starved <= gets / 10, `${file} seed ${seed}: ${starved} of ${gets} gets`);
    }
  }
});

test("makeSchedule returns a schedule even if no seed gives its gets a key to read", () => {
  assert.equal(makeSchedule(configOf({ requests: 3, mix: 1 }), "1").requests.length, 3);
});

test("a schedule uses as many keys as shared_keys specifies", () => {
  const { requests } = makeSchedule(configOf({ requests: 300, mix: 0, shared_keys: 3 }), "1");
  assert.equal(new Set(requests.map(({ operation }) => (operation.type === "put" ? operation.key : ""))).size, 3);
});

test("FaultInjector's faults on one link are independent of traffic on other links", async () => {
  const link = fc.constantFrom("0000/0001", "0001/0000", "0000/0002");
  await fc.assert(
    fc.property(fc.string(), fc.array(link, { maxLength: 60 }), (seed, order) => {
      const mixed = fatesOf(seed, order);
      for (const name of new Set(order)) {
        const alone = fatesOf(
          seed,
          order.filter((other) => other === name),
        );
        assert.deepEqual(
          alone,
          mixed.filter((_, at) => order[at] === name),
        );
      }
    }),
  );
});

test("FaultInjector drops messages at about the configured rate, and none at rate 0", () => {
  const lossesOf = (drops: number) => {
    const fates = new FaultInjector({ seed: "1", drops, faults: NO_FAULTS });
    return Array.from({ length: 10_000 }, () => fates.next({ from: "0000", to: "0001" })).filter(({ lost }) => lost);
  };
  assert.equal(lossesOf(0).length, 0);
  assert.ok(Math.abs(lossesOf(0.3).length - 3000) < 200);
});

/**
 * Counts the gets whose client has no acknowledged put yet. Assumes that a put sent within 3 s of a fault is
 * acknowledged 3 s after the fault.
 */
function countStarved({ events }: CourseConfig, requests: readonly ScheduledRequest[]): number {
  const firstKeyAt = new Map<string, number>();
  let starved = 0;
  for (const { atMs, client, operation } of requests) {
    const keyAt = firstKeyAt.get(client) ?? Number.POSITIVE_INFINITY;
    if (operation.type === "get" && keyAt <= atMs) continue;
    if (operation.type === "get") starved++;
    const recoveries = events.filter((event) => event.atMs <= atMs && atMs < event.atMs + 3000);
    const acknowledgedAt = Math.max(atMs + 100, ...recoveries.map((event) => event.atMs + 3000));
    firstKeyAt.set(client, Math.min(keyAt, acknowledgedAt));
  }
  return starved;
}

function fatesOf(seed: string, order: readonly string[]) {
  const faults = { delayMs: 1, jitterMs: 5, reorder: 0.3, reorderMs: 10, duplicate: 0.2 };
  const fates = new FaultInjector({ seed, drops: 0.3, faults });
  return order.map((name) => fates.next({ from: name.slice(0, 4), to: name.slice(5) }));
}

function configOf(settings: object): CourseConfig {
  const text = JSON.stringify({ lifetime: 30, replicas: 5, tests: { benchmarks: {} }, ...settings });
  const result = parseConfig(text, { file: "test.json" });
  assert.ok(result.ok, JSON.stringify(result));
  return result.config;
}
