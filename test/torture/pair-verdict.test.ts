// Tests that the checker for multi-key transactions and reads detects violations in hand-built histories.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { pairViolations } from "./pair-verdict.ts";
import type { Answered, Transaction, WholeRead } from "./pairs.ts";

const [a, b] = ["pair/0", "pair/1"];
const put = (revision: number, key: string, value: string): SeenEvent => ({ revision, type: "put", key, value });
const log: readonly SeenEvent[] = [
  put(2, a, "t1"),
  put(2, b, "t1"),
  put(5, a, "t2"),
  { revision: 5, type: "delete", key: b, value: "" },
];
const both: Transaction = {
  kind: "transaction",
  mark: "t1",
  expected: new Map([
    [a, undefined],
    [b, undefined],
  ]),
  changes: new Map([
    [a, "t1"],
    [b, "t1"],
  ]),
  succeeded: true,
};
const one: Transaction = {
  kind: "transaction",
  mark: "t2",
  expected: both.changes,
  changes: new Map([
    [a, "t2"],
    [b, undefined],
  ]),
  succeeded: true,
};
const sent = new Map([both, one].map(({ mark, changes }) => [mark, changes]));

function answered(
  operation: WholeRead | Transaction,
  revision: number,
  [sentAt, at]: readonly [number, number],
): Answered {
  return { operation, revision, sentAt, at, connection: "client 0" };
}

function read(kind: WholeRead["kind"], entries: readonly (readonly [string, string])[]): WholeRead {
  return { kind, contents: new Map(entries) };
}

const sound: readonly Answered[] = [
  answered(both, 2, [0, 1]),
  answered({ ...both, mark: "t3", succeeded: false }, 4, [2, 3]),
  answered(
    read("serializable", [
      [a, "t1"],
      [b, "t1"],
    ]),
    4,
    [4, 5],
  ),
  answered(one, 5, [6, 7]),
  answered(read("read", [[a, "t2"]]), 5, [8, 9]),
];
const found = (more: readonly Answered[], events = log): string =>
  pairViolations([...sound, ...more], sent, events).join("\n");

test("pairViolations accepts a valid history, including a stale serializable read", () => {
  assert.equal(found([]), "");
  const stale = answered(
    read("serializable", [
      [a, "t1"],
      [b, "t1"],
    ]),
    3,
    [20, 21],
  );
  assert.equal(found([{ ...stale, connection: "client 1" }]), "", "a serializable read may be stale");
});

test("pairViolations reports a transaction that is applied partially or across several revisions", () => {
  assert.match(found([], log.toSpliced(1, 1)), /transaction t1 is torn/);
  assert.match(found([], log.with(1, put(3, b, "t1"))), /transaction t1 is torn: pair\/0 at 2, pair\/1 at 3/);
});

test("pairViolations reports an acknowledged transaction whose deletion is missing", () => {
  assert.match(found([], log.slice(0, 3)), /lost: t2 was acknowledged at revision 5/);
});

test("pairViolations reports a transaction whose result contradicts its comparisons", () => {
  assert.match(
    found([answered({ ...both, mark: "t4", succeeded: false }, 1, [0, 30])]),
    /t4 at 1: its comparisons were true/,
  );
  assert.match(found([answered({ ...one, mark: "t5" }, 9, [10, 11])]), /t5 at 9: its comparisons were false/);
});

test("pairViolations reports a read that does not match the store at its revision", () => {
  assert.match(
    found([
      answered(
        read("serializable", [
          [a, "t2"],
          [b, "t1"],
        ]),
        5,
        [10, 11],
      ),
    ]),
    /serializable response at revision 5 does not match/,
  );
});

test("pairViolations reports a stale linearizable read", () => {
  const stale = answered(
    read("read", [
      [a, "t1"],
      [b, "t1"],
    ]),
    4,
    [10, 11],
  );
  assert.match(
    found([{ ...stale, connection: "client 1" }]),
    /client 1: stale read at revision 4, after a response at revision 5/,
  );
});

test("pairViolations reports a serializable read whose revision decreases on one connection", () => {
  const back = answered(
    read("serializable", [
      [a, "t1"],
      [b, "t1"],
    ]),
    4,
    [10, 11],
  );
  assert.match(found([back]), /client 0: serializable response at revision 4, after revision 5/);
});
