import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeText } from "../../base/index.ts";
import { encodeProposal, type MemberCommand } from "../../db/replica/index.ts";
import { RunState } from "../../lab/trace/index.ts";
import type { Entry } from "../../raft/index.ts";
import { LogTracker } from "./trace-log.ts";

const put = (key: string): MemberCommand => ({
  type: "put",
  request: { key: encodeText(key), value: encodeText("secret") },
});
const entryOf = (index: number, term: number, command: MemberCommand): Entry => {
  const bytes = encodeProposal({ member: 1n, incarnation: 1, number: index }, command);
  return { index, term, type: "command", command: bytes };
};

/** Returns the traced log after a sequence of last (index, term) pairs. `entries` is the local member's log. */
function logAfter(entries: readonly Entry[], ends: readonly (readonly [index: number, term: number])[]) {
  const followed = new LogTracker({ entryAt: (index) => entries[index - 1], keysUpTo: entries.length });
  const state = new RunState();
  for (const [index, term] of ends)
    state.apply({ type: "state", at: 0, replica: "m1", log: followed.advanceTo({ index, term }) });
  const { log } = state.view().replicas["m1"] ?? {};
  assert.ok(log !== undefined);
  return log;
}

test("the traced log shows a conflicting entry with its own term, until the leader overwrites it", () => {
  const entries: readonly Entry[] = [
    { index: 1, term: 1, type: "no-op" },
    entryOf(2, 1, put("a")),
    { index: 3, term: 3, type: "no-op" },
    entryOf(4, 3, { type: "lease-revoke", id: 7n }),
  ];
  const isolated = logAfter(entries, [
    [2, 1],
    [4, 2],
  ]);
  assert.deepEqual(
    isolated.entries.map(({ term, text }) => [term, text]),
    [
      [1, undefined],
      [1, "put a=…"],
      [2, undefined],
      [2, undefined],
    ],
  );
  const repaired = logAfter(entries, [
    [2, 1],
    [4, 2],
    [3, 3],
    [4, 3],
  ]);
  assert.deepEqual(
    repaired.entries.map(({ term, text }) => [term, text]),
    [
      [1, undefined],
      [1, "put a=…"],
      [3, undefined],
      [3, "lease-revoke"],
    ],
  );
});

test("the trace includes only the newest entries of a rapidly growing log", () => {
  const entries = Array.from({ length: 5000 }, (_, place) => entryOf(place + 1, 1, put(`key ${place}`)));
  const view = logAfter(entries, [
    [10, 1],
    [5000, 1],
  ]);
  assert.equal(view.snapshotIndex + view.entries.length, 5000);
  assert.ok(view.entries.length < 20);
  assert.equal(view.entries.at(-1)?.text, "put key 4999=…");
});

test("the traced log reveals keys only up to keysUpTo", () => {
  const entries = [entryOf(1, 1, put("open")), entryOf(2, 1, put("guarded"))];
  const followed = new LogTracker({ entryAt: (index) => entries[index - 1], keysUpTo: 1 });
  const texts = [
    { index: 1, term: 1, text: "put open=…" },
    { index: 2, term: 1, text: "put …=…" },
  ];
  assert.deepEqual(followed.advanceTo({ index: 2, term: 1 }), [{ kind: "append", entries: texts }]);
});
