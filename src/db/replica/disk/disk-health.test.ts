import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../base/index.ts";
import { type DiskFault, DiskHealth } from "./disk-health.ts";

const SETTINGS = { heartbeatIntervalMs: 100, electionTimeoutMs: 1000 };
const IDLE_STORE = { flushedCommits: 0, unflushedCommits: 0 };
const IDLE_LOG = { lastIndex: 0, commitIndex: 0, durableIndex: 0 };
const STEP_MS = 10;
const HANGS = Number.POSITIVE_INFINITY;

type Pace = (now: number) => number;

/** A log with group commit. The function returns its durable index. */
function logWith(syncMs: Pace): (lastIndex: number, now: number) => number {
  let durableIndex = 0;
  let append: { readonly index: number; readonly since: number; readonly ms: number } | undefined;
  return (lastIndex, now) => {
    if (append === undefined && lastIndex > durableIndex) append = { index: lastIndex, since: now, ms: syncMs(now) };
    const isFreed = append?.ms === HANGS && syncMs(now) !== HANGS;
    if (append !== undefined && (isFreed || now - append.since >= append.ms)) {
      durableIndex = append.index;
      append = undefined;
    }
    return durableIndex;
  };
}

interface Cluster {
  readonly own: Pace;
  readonly others: Pace;
  readonly writeEveryMs?: number;
  readonly forMs?: number;
}

/** Simulates the leader of three members, and returns each change of its disk fault with the time. */
function verdicts({ own, others, writeEveryMs = 20, forMs = 20_000 }: Cluster): [number, DiskFault | undefined][] {
  const health = new DiskHealth(SETTINGS);
  const logs = [own, others, others].map(logWith);
  const changes: [number, DiskFault | undefined][] = [];
  for (let now = 0; now < forMs; now += STEP_MS) {
    const lastIndex = 1 + Math.floor(now / writeEveryMs);
    const durable = logs.map((log) => log(lastIndex, now));
    const [durableIndex = 0] = durable;
    const [, commitIndex = 0] = durable.toSorted((a, b) => a - b);
    const fault = health.observe({ role: "leader", lastIndex, commitIndex, durableIndex }, IDLE_STORE, now);
    if (fault !== changes.at(-1)?.[1]) changes.push([now, fault]);
  }
  return changes;
}

test("DiskHealth reports a hung WAL write after 1.5 election timeouts", () => {
  assert.deepEqual(verdicts({ own: () => HANGS, others: () => 0, writeEveryMs: 1e9 }), [[1500, "log hangs"]]);
});

test("DiskHealth reports a slow WAL within three election timeouts, at high and low write rates", () => {
  for (const ms of [100, 300, 1000])
    for (const writeEveryMs of [10, 250]) {
      const [[at, fault] = [], ...later] = verdicts({ own: () => ms, others: () => 0, writeEveryMs });
      assert.ok(at !== undefined && at >= 1000 && at < 3000, `${ms} ms: at ${at}`);
      assert.equal(fault, "log is slow");
      assert.ok(later.every(([, next]) => next !== undefined));
    }
});

test("DiskHealth clears a fault five election timeouts after the disk has recovered", () => {
  const changes = verdicts({ own: (now) => (now < 4000 ? HANGS : 0), others: () => 0 });
  assert.deepEqual(changes.at(-1), [9010, undefined]);
});

test("DiskHealth reports no fault if all members' disks are similarly slow and variable", () => {
  const random = new Prng(1);
  for (const ms of [100, 300, 900]) {
    const pace = (): number => ms * (0.8 + 0.4 * random.float());
    assert.deepEqual(verdicts({ own: pace, others: pace, forMs: 600_000 }), []);
  }
});

test("DiskHealth reports no fault for occasional slow syncs", () => {
  assert.deepEqual(verdicts({ own: (now) => (now % 2000 === 0 ? 900 : 0), others: () => 0 }), []);
});

test("DiskHealth reports a hung WAL only after a majority of members has written the entry", () => {
  const others = (now: number): number => (now < 15_000 ? HANGS : 0);
  assert.deepEqual(verdicts({ own: () => HANGS, others }), [[16_500, "log hangs"]]);
});

test("DiskHealth does not count the time during which the process was suspended", () => {
  const health = new DiskHealth(SETTINGS);
  const waiting = { role: "leader", lastIndex: 1, commitIndex: 1, durableIndex: 0 } as const;
  const store = { flushedCommits: 0, unflushedCommits: 1 };
  assert.deepEqual(
    [0, 60_000].map((now) => health.observe(waiting, store, now)),
    [undefined, undefined],
  );
});

/** Returns the first time from `leadsFrom` on at which a store whose commits take `commitMs` is reported as hung. */
function storeFaultAt({ commitMs, leadsFrom }: { commitMs: number; leadsFrom: number }): number | undefined {
  const health = new DiskHealth(SETTINGS);
  for (let now = 0; now < 300_000; now += 100) {
    const role = now < leadsFrom ? "follower" : "leader";
    const store = { flushedCommits: Math.floor(now / commitMs), unflushedCommits: 1 };
    if (health.observe({ ...IDLE_LOG, role }, store, now) === "store hangs" && role === "leader") return now;
  }
  return undefined;
}

test("DiskHealth reports a hung store after two election timeouts", () => {
  assert.equal(storeFaultAt({ commitMs: HANGS, leadsFrom: 0 }), 2000);
});

test("DiskHealth tolerates a new leader's store that was already as slow before the election", () => {
  assert.equal(storeFaultAt({ commitMs: 4000, leadsFrom: 1900 }), undefined);
  assert.equal(storeFaultAt({ commitMs: HANGS, leadsFrom: 1900 }), 5700);
});

test("DiskHealth reports no fault while commits are deliberately paused", () => {
  const health = new DiskHealth(SETTINGS);
  const store = { flushedCommits: 0, unflushedCommits: 1 };
  for (let now = 0; now < 11_000; now += 100) {
    const isExcused = now > 1000 && now < 10_000;
    assert.equal(health.observe({ ...IDLE_LOG, role: "leader" }, isExcused ? undefined : store, now), undefined);
  }
});
