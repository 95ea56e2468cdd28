import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import test from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { beginReading, interruptedReadings } from "./reading-mark.ts";

test("an interrupted reading is noticed at the next start, a finished one is not", () => {
  const member = temporaryDirectory();
  assert.equal(beginReading({ member }).wasInterrupted, false);
  const second = beginReading({ member });
  assert.equal(second.wasInterrupted, true);
  assert.equal(interruptedReadings({ member }, NODE_FILES), 2);
  second.end();
  assert.deepEqual(readdirSync(member), []);
  assert.equal(beginReading({ member }).wasInterrupted, false);
});

test("the empty mark that a full disk leaves does not count as a crash", () => {
  const member = temporaryDirectory();
  writeFileSync(`${member}/reading`, "");
  assert.equal(beginReading({ member }).wasInterrupted, false);
});
