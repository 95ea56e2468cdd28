// Tests that operations do not overlap in the timeline layout of a violation.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRecorded, readHistory } from "../index.ts";
import { pictureOf } from "./violation-picture.ts";

function pictureIn(...lines: readonly object[]) {
  const read = readHistory(lines.map((line) => JSON.stringify(line)).join("\n"));
  assert.ok(read.kind === "history");
  const result = checkRecorded(read.history);
  assert.ok(result.verdict === "not-linearizable" && result.violations[0] !== undefined);
  return pictureOf(result.violations[0], result);
}

test("the violation timeline puts overlapping operations of one process in separate rows", () => {
  const { rows, operations } = pictureIn(
    { process: "b", f: "write", value: 1, call: 0, return: 9 },
    { process: "b", f: "write", value: 2, call: 2, return: 4 },
    { process: "b", f: "write", value: 3, call: 5, return: 7 },
    { process: "b", f: "write", value: 4, call: 6 },
    { process: "a", f: "read", output: 8, call: 3, return: 10 },
  );
  assert.deepEqual(rows, ["a", "b", "b", "b"]);
  assert.deepEqual(
    operations.map(({ row }) => row),
    [1, 2, 0, 2, 3],
  );
});
