import assert from "node:assert/strict";
import { test } from "node:test";
import { formatTable } from "./table.ts";

test("a table aligns numbers, wide characters, cells of several lines and missing cells", () => {
  const rows = [["日本語", "7"], ["a\nb", "1000"], ["é"]];
  assert.deepEqual(formatTable({ head: ["KEY", "N"], rows, numbers: [1] }).split("\n"), [
    "┌────────┬──────┐",
    "│ KEY    │    N │",
    "├────────┼──────┤",
    "│ 日本語 │    7 │",
    "│ a      │ 1000 │",
    "│ b      │      │",
    "│ é      │      │",
    "└────────┴──────┘",
  ]);
});

test("a table may have no rows, or more than a call has arguments", () => {
  assert.equal(formatTable({ head: ["A"], rows: [] }), "┌───┐\n│ A │\n└───┘");
  const rows = Array.from({ length: 150_000 }, () => ["x"]);
  assert.equal(formatTable({ head: ["A"], rows }).split("\n").length, rows.length + 4);
});
