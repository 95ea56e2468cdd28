import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import test from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { beginReading, startupCrashCount } from "./reading-mark.ts";

test("a crash while reading the data files is detected at the next startup", () => {
  const member = temporaryDirectory();
  assert.equal(beginReading({ member }).wasInterrupted, false);
  const second = beginReading({ member });
  assert.equal(second.wasInterrupted, true);
  assert.equal(startupCrashCount({ member }, NODE_FILES), 2);
  second.end();
  assert.deepEqual(readdirSync(member), []);
  assert.equal(beginReading({ member }).wasInterrupted, false);
});

test("an empty marker file left by a full disk does not count as a crash", () => {
  const member = temporaryDirectory();
  writeFileSync(`${member}/reading`, "");
  assert.equal(beginReading({ member }).wasInterrupted, false);
});
