// Tests that valid evidence passes, and that each rule detects violations that are injected into the evidence.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransactionStep } from "../../checker/index.ts";
import {
  type ExpiringWrite,
  type RangeReading,
  type RecordedCall,
  type RecordedWatch,
  RunEvidence,
} from "../evidence.ts";
import type { SeenEvent } from "./events.ts";
import { CLIENT_RULES, type ClientRule, checkEvidence } from "./index.ts";

const put = (revision: number, key: string, value: string): SeenEvent => ({ revision, type: "put", key, value });
const write = (value: string): TransactionStep => ({ kind: "write", key: "ann/x", value });
const READ: TransactionStep = { kind: "read", key: "ann/x" };
const [FIRST, SECOND] = [put(2, "ann/x", "v1"), put(3, "ann/x", "v2")];
const answered = (at: number, revision: number, ...output: string[]) =>
  ({ type: "answered", at, revision, output }) as const;
const AREA = { key: "ann/", prefix: true };
const NEWEST_CONTENDER = { key: "leased/", prefix: true, sortBy: "create", order: "descend", limit: 1 } as const;
const JOB = { key: "job", mode: "rerun", runs: 2, isUndisturbed: false, mustBeRecorded: false } as const;
const DENIED = {
  type: "refused",
  at: 90,
  code: "permission-denied",
  message: "etcdserver: permission denied",
} as const;

const LOST_PUT = {
  path: "/etcdserverpb.KV/Put",
  kind: "write",
  hasCredentials: false,
  timeoutMs: 1000,
  invokedAt: 0,
  at: 1000,
  code: "unavailable",
  message: "the connection was lost",
  isIndeterminate: true,
} as const;
const LEASE_CALL = { register: "lease", name: "call" };

/** Adds or replaces a call. By default, the user ann puts the value `uniqueValue`, with an unknown outcome. */
function call(evidence: RunEvidence, uniqueValue: string, fields: Partial<RecordedCall>): void {
  const access = { keyPrefix: "ann/", type: "write" } as const;
  const usual = {
    app: "app1",
    user: "ann",
    name: "put",
    access,
    invokedAt: 0,
    steps: [write(uniqueValue)],
    outcome: undefined,
  } as const;
  evidence.calls.set(uniqueValue, { ...usual, uniqueValue, ...fields });
}

/** Ann writes v1. Bob writes v2 with her role, and gets no response. Then app1 holds the lock, and after it app2. */
function soundEvidence(): RunEvidence {
  const evidence = new RunEvidence();
  evidence.authRevision = 1;
  evidence.compactedAtMost = 3;
  evidence.failures.push(LOST_PUT, { ...LOST_PUT, hasCredentials: true, isIndeterminate: false, at: 2000 });
  evidence.registerCalls.push(
    { ...LEASE_CALL, newValue: true, invokedAt: 0 },
    { ...LEASE_CALL, found: false, invokedAt: 10, at: 20 },
    { ...LEASE_CALL, found: true, newValue: false, invokedAt: 30, at: 40 },
  );
  evidence.log.push(
    FIRST,
    SECOND,
    put(4, "leased/lock/0", "data"),
    { ...put(4, "leased/lock/a", ""), lease: 0xan },
    { ...put(5, "leased/lock/b", ""), lease: 0xbn },
    put(6, "fenced", "leased/lock/a@4"),
  );
  evidence.log.push({ revision: 7, type: "delete", key: "leased/lock/a", value: "" });
  evidence.seenAt.set(7, 500);
  call(evidence, "v1", { outcome: answered(10, 2) });
  call(evidence, "v2", { user: "bob", invokedAt: 20 });
  call(evidence, "v3", { invokedAt: 40, steps: [READ], outcome: answered(50, 3, "v2") });
  call(evidence, "v4", { user: "bob", invokedAt: 80, outcome: DENIED });
  evidence.temporaryGrants.push({ from: 25, until: 30 });
  evidence.readings.push({ reader: "app1", query: AREA, revision: 2, kvs: [{ key: "ann/x", value: "v1" }] });
  evidence.readings.push({
    reader: "app1",
    query: NEWEST_CONTENDER,
    revision: undefined,
    kvs: [{ createRevision: 5 }],
    count: 3,
    more: true,
  });
  evidence.expectations.push({ subject: "a list", actual: [1], expected: [1], at: 0 });
  watch(evidence, [[FIRST], [SECOND]]);
  watch(evidence, [], { compactRevision: 3 });
  watch(evidence, [[SECOND]], { startRevision: undefined, readyAt: 15, arrivalTimes: new Map([["v2", 60]]) });
  watch(evidence, [], { query: { ...AREA, without: "puts" }, progress: 7 });
  evidence.fences.push(
    { series: "lock", app: "app1", fence: 4, at: 400 },
    { series: "lock", app: "app2", fence: 5, at: 510 },
  );
  evidence.leasedKeys.push({ key: "leased/lock/a", lastsUntil: 400 });
  evidence.retainedWrites.push({ revision: 2, retainedUntil: 1000 }, { revision: 3, retainedUntil: 1020 });
  evidence.autoCompactions.push({ revision: 2, seenAt: 1000 });
  evidence.audits.push({ reader: "app1", balances: [5, -5], at: 0 });
  evidence.jobs.push({ ...JOB, key: "interrupted" });
  return evidence;
}

function watch({ watches }: RunEvidence, batches: SeenEvent[][], fields: Partial<RecordedWatch> = {}): void {
  watches.push({ app: "app1", query: AREA, startRevision: 2, readyAt: 0, batches, ...fields });
}

/** By default, a correct reading of ann's area at revision 3. */
function read(fields: Partial<RangeReading>): (evidence: RunEvidence) => unknown {
  return ({ readings }) => readings.push({ reader: "r", query: AREA, revision: 3, kvs: [{ value: "v2" }], ...fields });
}

const PUT_WITH_TTL: ExpiringWrite = {
  method: "put",
  key: "ttl",
  value: "10",
  ttlSeconds: 1.5,
  keepsDeadline: false,
  invokedAt: 1000,
  outcome: { at: 1100 },
};
const INCREMENT = { method: "increment", key: "ttl", delta: 1, ttlSeconds: 9, keepsDeadline: true, invokedAt: 1200 };

interface Expiry {
  readonly put?: Partial<ExpiringWrite>;
  readonly increment?: Partial<ExpiringWrite>;
  readonly leases?: readonly [bigint, bigint];
  readonly readAt?: number;
  readonly endAt?: number;
}

/**
 * Adds a key with a TTL. By default its history is valid: a put sets a deadline of 3.0 to 3.1 s, which an increment
 * keeps.
 */
function expire({
  leases = [1n, 1n],
  readAt = 3400,
  endAt = 3000,
  ...writes
}: Expiry): (evidence: RunEvidence) => void {
  return ({ log, seenAt, expiringWrites, sightings }) => {
    const outcome = { at: 1300, value: "11", expiresAt: 3150 };
    expiringWrites.push({ ...PUT_WITH_TTL, ...writes.put }, { ...INCREMENT, outcome, ...writes.increment });
    log.push({ ...put(8, "ttl", "10"), lease: leases[0] }, { ...put(9, "ttl", "11"), lease: leases[1] });
    log.push({ revision: 10, type: "delete", key: "ttl", value: "" });
    seenAt.set(10, endAt);
    sightings.push({ key: "ttl", modRevision: 9, invokedAt: readAt });
  };
}

type Mistake = readonly [detail: RegExp, plant: (evidence: RunEvidence) => unknown];

const MISTAKES: Readonly<Record<ClientRule, readonly Mistake[]>> = {
  "the history has every revision once": [
    [/revision 9 right after 7/, ({ log }) => log.push(put(9, "k", ""))],
    [/ann\/x of revision 3 after 7/, ({ log }) => log.push(SECOND)],
  ],
  "no answer without permission": [
    [/v2 of app1 \(bob/, (evidence) => call(evidence, "v2", { user: "bob", invokedAt: 31 })],
    [/v1 of app1 \(bob/, (evidence) => call(evidence, "v1", { user: "bob", outcome: answered(10, 2) })],
    [/received v1 without/, (evidence) => watch(evidence, [[FIRST]], { arrivalTimes: new Map([["v1", 20]]) })],
    [/to write bob\//, (evidence) => call(evidence, "v1", { access: { keyPrefix: "bob/", type: "write" } })],
    [
      /m4 served a get for bob/,
      ({ unauthorizedCalls }) => unauthorizedCalls.push({ caller: "bob", action: "a get", member: "m4", at: 1 }),
    ],
  ],
  "no permitted call is denied": [[/v5 .* may write ann\//, (evidence) => call(evidence, "v5", { outcome: DENIED })]],
  "a write is applied at most once": [[/v1 .* revisions 2, 8/, ({ log }) => log.push(put(8, "ann/x", "v1"))]],
  "a refused write is not applied": [
    [
      /v1 .* "no leader"/,
      (evidence) => call(evidence, "v1", { outcome: { ...DENIED, code: "unavailable", message: "no leader" } }),
    ],
    [/v1 .* a failed comparison/, (evidence) => call(evidence, "v1", { steps: [READ], outcome: answered(10, 2) })],
  ],
  "an acknowledged write is applied": [
    [/v5 .* isn't in the history/, (evidence) => call(evidence, "v5", { outcome: answered(60, 4) })],
    [/reported revision 3, but committed at 2/, (evidence) => call(evidence, "v1", { outcome: answered(10, 3) })],
  ],
  "a read shows its revision": [
    [/key 0 is undefined, should be .*'v2'/, read({ kvs: [] })],
    [/key 0 is { version: 1 }, should be .*version: 2/, read({ kvs: [{ version: 1 }] })],
    [/key 1 is .*, should be undefined/, read({ kvs: [{ value: "v2" }, { value: "v2" }] })],
    [/the count is 2, should be 1/, read({ count: 2 })],
    [/"more" is true/, read({ more: true })],
    [/after revision 4 was known/, read({ notBefore: 4 })],
    [/the history ends at 7/, read({ revision: 8 })],
    [/no revision from 3 on has/, read({ revision: undefined, notBefore: 3, kvs: [{ value: "v1" }] })],
  ],
  "no update is lost": [
    [/increment of 1 gave 1/, ({ log }) => log.push(put(8, "shared/counter", "1"), put(9, "shared/counter", "1"))],
    [
      /^the accounts add up to 1 /,
      ({ log }) => log.push(put(8, "shared/account/a", "5"), put(8, "shared/account/b", "-4")),
    ],
  ],
  "a write with a TTL does what it reports": [
    [/no call explains that ttl became 10/, expire({ put: { value: "20", outcome: undefined } })],
    [/was acknowledged, but isn't in the history/, expire({ increment: { delta: 2 } })],
    [/was rejected, but applied/, expire({ put: { outcome: "refused" } })],
    [/left its key without a lease/, expire({ leases: [0n, 0n] })],
    [/left its key with a lease/, expire({ put: { ttlSeconds: undefined } })],
    [/replaced the key's lease/, expire({ leases: [1n, 2n] })],
    [/reported 12 with lease 1/, expire({ increment: { outcome: { at: 1300, value: "12" } } })],
    [/reported the deadline 2.900 s/, expire({ increment: { outcome: { at: 1300, expiresAt: 2900 } } })],
    [/reported the deadline 3.300 s/, expire({ increment: { outcome: { at: 1300, expiresAt: 3300 } } })],
  ],
  "a key lasts until its deadline": [
    [/ttl expired 0.100 s before/, expire({ endAt: 2900 })],
    [
      /the permanent key ttl expired/,
      expire({ put: { ttlSeconds: undefined }, increment: { outcome: undefined }, leases: [0n, 0n] }),
    ],
  ],
  "a key ends at its deadline": [[/found ttl 0.500 s after/, expire({ readAt: 3600 })]],
  "overlapping reads see one revision": [
    [/balances 5, 0 /, ({ audits }) => audits.push({ reader: "r", balances: [5, 0], at: 0 })],
  ],
  "a job runs once unless it is interrupted": [
    [/ran 2 times/, ({ jobs }) => jobs.push({ ...JOB, mode: "skip" })],
    [/ran 2 times/, ({ jobs }) => jobs.push({ ...JOB, isUndisturbed: true })],
    [/isn't recorded/, ({ jobs }) => jobs.push({ ...JOB, mustBeRecorded: true })],
    [/never ran/, ({ jobs }) => jobs.push({ ...JOB, key: "fenced", runs: 0, isUndisturbed: true })],
  ],
  "a caller finds the state that it made": [
    [
      /a list is \[ 1 \] .* should be \[ 2 \]/,
      ({ expectations }) => expectations.push({ subject: "a list", actual: [1], expected: [2], at: 0 }),
    ],
  ],
  "every error has a cause": [
    [/Put failed/, ({ unexplainedErrors }) => unexplainedErrors.push({ text: "Put failed", at: 0 })],
  ],
  "calls are linearizable": [
    [
      /read "ann\/x" -> "v1"/,
      (evidence) => call(evidence, "v5", { invokedAt: 60, steps: [READ], outcome: answered(70, 2, "v1") }),
    ],
  ],
  "every event arrives once and in order": [
    [/event 0 should be 2 put/, (evidence) => watch(evidence, [[SECOND]])],
    [/event 1 should be 3 put ann\/x v2, is 2 put/, (evidence) => watch(evidence, [[FIRST, FIRST, SECOND]])],
    [/event 1 should be 3 put .* is missing/, (evidence) => watch(evidence, [[FIRST]], { progress: 3 })],
    [
      /event 0 should be 3 put/,
      (evidence) => watch(evidence, [], { startRevision: undefined, readyAt: 15, progress: 3 }),
    ],
    [/event 0 should be missing/, (evidence) => watch(evidence, [[FIRST]], { query: { ...AREA, without: "puts" } })],
    [/revision 2 was split across responses/, (evidence) => watch(evidence, [[FIRST], [FIRST]])],
  ],
  "only a compaction ends a watch": [
    [/compaction at 4; at most 3/, (evidence) => watch(evidence, [], { compactRevision: 4 })],
    [/needed revision 3/, (evidence) => watch(evidence, [[FIRST]], { compactRevision: 3 })],
  ],
  "history lasts for the retention period": [
    [
      /revision 4 was compacted by .* revision 2 had to remain/,
      ({ autoCompactions }) => autoCompactions.push({ revision: 4, seenAt: 1019 }),
    ],
  ],
  "fences only grow": [
    [
      /fence 5 .*, then app1 had fence 4/,
      ({ fences }) => fences.push({ series: "lock", app: "app1", fence: 4, at: 520 }),
    ],
    [
      /fence 5 .*, then app1 had fence 5/,
      ({ fences }) => fences.push({ series: "lock", app: "app1", fence: 5, at: 520 }),
    ],
  ],
  "leases, users and members are linearizable": [
    [/lease/, ({ registerCalls }) => registerCalls.push({ ...LEASE_CALL, found: true, invokedAt: 50, at: 60 })],
  ],
  "an error has its code and class": [
    [/its outcome is unknown/, ({ failures }) => failures.push({ ...LOST_PUT, isIndeterminate: false })],
    [/it was rejected/, ({ failures }) => failures.push({ ...LOST_PUT, message: "etcdserver: no leader" })],
    [/it only reads/, ({ failures }) => failures.push({ ...LOST_PUT, kind: "read" })],
    [/internal instead of unavailable/, ({ failures }) => failures.push({ ...LOST_PUT, code: "internal" })],
  ],
  "a call fails by its deadline": [[/after 2.000 s/, ({ failures }) => failures.push({ ...LOST_PUT, at: 2000 })]],
  "only the holder writes under a lock": [
    [/leased\/lock\/b@5 held it/, ({ log }) => log.push(put(8, "fenced", "leased/lock/a@4"))],
  ],
  "a lease lasts until it is reported lost": [[/gone 100 ms before/, ({ seenAt }) => seenAt.set(7, 300)]],
};

test("the client checkers accept valid evidence", () => {
  assert.equal(checkEvidence(soundEvidence()), undefined);
});

test("the TTL checkers accept expiry within the deadline window, or within the allowed clock error", () => {
  for (const [expiry, clockErrorMs] of [
    [{}, {}],
    [{ endAt: 2900 }, { ahead: 100 }],
    [{ readAt: 3600 }, { behind: 100 }],
  ] as const) {
    const evidence = soundEvidence();
    expire(expiry)(evidence);
    Object.assign(evidence.clockErrorMs, clockErrorMs);
    assert.equal(checkEvidence(evidence), undefined);
  }
});

for (const rule of CLIENT_RULES) {
  test(`the checker detects violations of the rule: ${rule}`, () => {
    for (const [detail, plant] of MISTAKES[rule]) {
      const evidence = soundEvidence();
      plant(evidence);
      const found = checkEvidence(evidence);
      assert.equal(found?.rule, rule, found?.detail ?? String(detail));
      assert.match(found.detail, detail);
    }
  });
}
