import assert from "node:assert/strict";
import { test } from "node:test";
import { paintFor } from "./colors.ts";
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

test("a table keeps colors only on request, gives them no width, and always escapes other control sequences", () => {
  const ok = paintFor({ colors: true })("good", "ok");
  const table = { head: ["CHECK"], rows: [[ok]] };
  assert.equal(formatTable({ ...table, colors: true }).split("\n")[3], `│ ${ok}    │`);
  assert.ok(!formatTable(table).includes("\u001b"));
  assert.ok(!formatTable({ head: ["A"], rows: [["\u001b[2J"]], colors: true }).includes("\u001b"));
});
