import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { DebugLog } from "./debug-log.ts";

test("a line of the full log is written immediately, so that killing the replica cannot lose it", () => {
  const place = temporaryDirectory();
  new DebugLog({ id: "0001", place, traces: false }).write("ok to 0015");
  assert.match(readFileSync(path.join(place, "0001.log"), "utf8"), /^\d+\.\d{3} ok to 0015\n$/);
});
