// Tests the diagram of a non-linearizable history: labels must fit, and the legal order must run from left to right.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRecorded, pictureOf, readHistory } from "../../src/lab/checker/index.ts";
import { layoutOf, timeTexts } from "../../web/trace/violation/layout.ts";

test("the history diagram fits each label, and orders linearization points between call and return", () => {
  const calls = [
    { process: "a", f: "write", value: 1, call: 0, return: 10 },
    { process: "b", f: "write", value: 2, call: 1, return: 9 },
    { process: "c", f: "write", value: 3, call: 2, return: 8 },
    { process: "d", f: "read", output: 1, call: 2, return: 7 },
    { process: "d", f: "read", output: 7, call: 8, return: 12 },
  ];
  const read = readHistory(calls.map((call) => JSON.stringify(call)).join("\n"));
  assert.ok(read.kind === "history");
  const result = checkRecorded(read.history);
  assert.ok(result.verdict === "not-linearizable" && result.violations[0] !== undefined);
  const picture = pictureOf(result.violations[0], result);
  const { columns, points } = layoutOf(picture);
  let last = 0;
  for (const operation of picture.operations.toSorted((one, other) => (one.place ?? 9) - (other.place ?? 9))) {
    const [from = 0, to = 0] = [columns[operation.from], columns[operation.to ?? 0]];
    assert.ok(to - from > operation.description.length, operation.description);
    const point = points.get(operation);
    if (operation.isBlocked) assert.equal(point, undefined);
    else assert.ok(point !== undefined && point > last && point > from && point < to, operation.description);
    last = point ?? last;
  }
});

test("time labels are rounded only as far as they remain distinct", () => {
  assert.deepEqual(timeTexts([5, 42.69151466974592]), ["5", "42.692"]);
  assert.deepEqual(timeTexts([0.00011, 0.00012, 1 / 3]), ["0.00011", "0.00012", "0.33333"]);
});

test("a value is reported as never written, or its write as failed, only if nothing else could have written it", () => {
  const remarkOf = (...calls: readonly object[]): string | undefined => {
    const timed = calls.map((call, place) => ({
      process: "a",
      key: "k",
      call: 2 * place,
      return: 2 * place + 1,
      ...call,
    }));
    const read = readHistory(timed.map((call) => JSON.stringify(call)).join("\n"));
    assert.ok(read.kind === "history");
    const result = checkRecorded(read.history);
    assert.ok(result.verdict === "not-linearizable" && result.violations[0] !== undefined);
    return pictureOf(result.violations[0], result).remark;
  };
  const [write, get] = [(value: string) => ({ f: "put", value }), (output: string) => ({ f: "get", output })];
  assert.equal(remarkOf(write("a"), get("b")), 'no operation ever wrote "b"');
  assert.equal(remarkOf(write("a"), write("b"), get("a")), undefined);
  assert.equal(remarkOf(write("a"), get("b"), write("b")), undefined);
  assert.equal(remarkOf(write("a"), get("b"), { f: "cas", value: ["a", "b"] }), undefined);
  assert.equal(remarkOf(write("a"), { f: "append", value: "b" }, write("c"), get("ab")), undefined);
  const failed = { ...write("b"), outcome: "fail" };
  assert.equal(remarkOf(write("a"), failed, get("b")), 'the write of "b" by a (line 2) is recorded as failed');
  assert.equal(remarkOf(write("b"), write("a"), failed, get("b")), undefined);
  assert.equal(remarkOf(write("a"), { ...failed, key: "other" }, get("b")), undefined);
});

test("a refused cas whose value was read is drawn once", () => {
  const lines = [
    "0 :invoke :write 1",
    "0 :ok :write 1",
    "1 :invoke :cas [3 2]",
    "1 :fail :cas [3 2]",
    "2 :invoke :read nil",
    "2 :ok :read 2",
  ];
  const read = readHistory(lines.map((line) => `INFO  jepsen.util - ${line}`).join("\n"));
  assert.ok(read.kind === "history");
  const result = checkRecorded(read.history);
  assert.ok(result.verdict === "not-linearizable" && result.violations[0] !== undefined);
  const { operations } = pictureOf(result.violations[0], result);
  assert.equal(operations.filter(({ description }) => description.startsWith("cas")).length, 1);
});
