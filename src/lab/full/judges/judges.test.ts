// Sound evidence passes, and each rule fails when one mistake is planted into it.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransactionStep } from "../../checker/index.ts";
import { type RecordedCall, RunEvidence } from "../evidence.ts";
import type { SeenEvent } from "./events.ts";
import { CLIENT_RULES, type ClientRule, judgeEvidence } from "./index.ts";

const put = (revision: number, key: string, value: string): SeenEvent => ({ revision, type: "put", key, value });
const write = (value: string): TransactionStep => ({ kind: "write", key: "ann/x", value });
const READ: TransactionStep = { kind: "read", key: "ann/x" };
const [FIRST, SECOND] = [put(2, "ann/x", "v1"), put(3, "ann/x", "v2")];
const answered = (at: number, revision: number, ...output: string[]) =>
  ({ type: "answered", at, revision, output }) as const;
const DENIED = {
  type: "refused",
  at: 90,
  code: "permission-denied",
  message: "etcdserver: permission denied",
} as const;

/** Adds or replaces a call. By default it is ann's put of its mark, with an unknown outcome. */
function call(evidence: RunEvidence, mark: string, fields: Partial<RecordedCall>): void {
  const access = { area: "ann/", type: "write" } as const;
  const usual = {
    app: "app1",
    user: "ann",
    name: "put",
    access,
    invokedAt: 0,
    steps: [write(mark)],
    outcome: undefined,
  } as const;
  evidence.calls.set(mark, { ...usual, mark, ...fields });
}

/** Ann writes v1. Bob writes v2 with her role, and gets no answer. Then app1 holds the lock, and after it app2. */
function soundEvidence(): RunEvidence {
  const evidence = new RunEvidence();
  evidence.authRevision = 1;
  evidence.compactedAtMost = 3;
  evidence.log.push(
    FIRST,
    SECOND,
    put(4, "leased/lock/a", ""),
    put(5, "leased/lock/b", ""),
    put(6, "fenced", "leased/lock/a@4"),
  );
  evidence.log.push({ revision: 7, type: "delete", key: "leased/lock/a", value: "" });
  evidence.seenAt.set(7, 500);
  call(evidence, "v1", { outcome: answered(10, 2) });
  call(evidence, "v2", { user: "bob", invokedAt: 20 });
  call(evidence, "v3", { invokedAt: 40, steps: [READ], outcome: answered(50, 3, "v2") });
  call(evidence, "v4", { user: "bob", invokedAt: 80, outcome: DENIED });
  evidence.loans.push({ from: 25, until: 30 });
  evidence.readings.push({ reader: "app1", prefix: "ann/", revision: 2, values: new Map([["ann/x", "v1"]]) });
  watch(evidence, [[FIRST], [SECOND]]);
  watch(evidence, [], 3);
  evidence.fences.push(
    { series: "lock", app: "app1", fence: 4, at: 400 },
    { series: "lock", app: "app2", fence: 5, at: 510 },
  );
  evidence.leasedKeys.push({ key: "leased/lock/a", lastsUntil: 400 });
  return evidence;
}

function watch({ watches }: RunEvidence, batches: SeenEvent[][], compactRevision?: number): void {
  watches.push({ app: "app1", area: "ann/", startRevision: 2, batches, ...(compactRevision && { compactRevision }) });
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
    [/to write bob\//, (evidence) => call(evidence, "v1", { access: { area: "bob/", type: "write" } })],
    [
      /m4 answered a get of bob/,
      ({ trespasses }) => trespasses.push({ caller: "bob", action: "a get", member: "m4", at: 1 }),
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
    [/reported revision 3, and is at 2/, (evidence) => call(evidence, "v1", { outcome: answered(10, 3) })],
  ],
  "a read shows its revision": [
    [
      /ann\/x is absent, should be v2/,
      ({ readings }) => readings.push({ reader: "r", prefix: "ann/", revision: 3, values: new Map() }),
    ],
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
    [/revision 2 came in parts/, (evidence) => watch(evidence, [[FIRST], [FIRST]])],
  ],
  "only a compaction ends a watch": [
    [/compaction at 4; at most 3/, (evidence) => watch(evidence, [], 4)],
    [/needed revision 3/, (evidence) => watch(evidence, [[FIRST]], 3)],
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
  "only the holder writes under a lock": [
    [/leased\/lock\/b@5 had it/, ({ log }) => log.push(put(8, "fenced", "leased/lock/a@4"))],
  ],
  "a lease lasts until it is reported lost": [[/gone 100 ms before/, ({ seenAt }) => seenAt.set(7, 300)]],
};

test("sound evidence breaks no rule", () => {
  assert.equal(judgeEvidence(soundEvidence()), undefined);
});

for (const rule of CLIENT_RULES) {
  test(`a mistake breaks the rule: ${rule}`, () => {
    for (const [detail, plant] of MISTAKES[rule]) {
      const evidence = soundEvidence();
      plant(evidence);
      const found = judgeEvidence(evidence);
      assert.equal(found?.rule, rule, found?.detail ?? String(detail));
      assert.match(found.detail, detail);
    }
  });
}
