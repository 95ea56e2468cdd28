// Status lines on a terminal and in a file.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusLines } from "./status-lines.ts";

const ERASE = "\r\u001b[K";
const ERASE_ABOVE = "\u001b[A\u001b[K";

function written(columns: number | undefined, use: (status: StatusLines) => void): string {
  let text = "";
  const status = new StatusLines({ isTTY: columns !== undefined, columns, write: (more) => (text += more) });
  use(status);
  status.close();
  return text;
}

function showPrintShow(status: StatusLines): void {
  status.show(["first", "second"]);
  status.print("permanent");
  status.show(["third"]);
}

test("on a terminal, status lines are truncated, and erased before other output and on close", () => {
  assert.equal(written(5, showPrintShow), `${ERASE}firs\nseco${ERASE}${ERASE_ABOVE}permanent\n${ERASE}thir${ERASE}`);
});

test("in a file, status lines are written in full without control characters", () => {
  assert.equal(written(undefined, showPrintShow), "first\nsecond\npermanent\nthird\n");
});
