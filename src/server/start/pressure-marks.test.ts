import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterOriginOf, type MemberIdentity } from "../identity/index.ts";
import { loadConfig } from "../index.ts";
import { isMarkedForPressure, pressureMarksOf } from "./pressure-marks.ts";

const FLAG = "--auto-compaction-under-pressure";

/** Starts a member with each list of flags in turn, and returns whether it compacts under pressure in the end. */
function compacts(origin: Partial<MemberIdentity>, isNew: boolean, ...starts: readonly string[][]): boolean {
  let identity = origin as MemberIdentity;
  let result = false;
  for (const [at, flags] of starts.entries()) {
    const { config } = loadConfig(flags, {});
    const marks = Object.entries(pressureMarksOf(config, identity, isNew && at === 0));
    // A member that joins later must behave in the same way.
    identity = clusterOriginOf({ ...identity, ...Object.fromEntries(marks) }) as MemberIdentity;
    const mode = config.compactionUnderPressure;
    result = mode === "if-new" ? isMarkedForPressure(config, identity) : mode === "on";
  }
  return result;
}

test("a new cluster compacts under pressure, unless it asks for its history", () => {
  assert.equal(compacts({}, true, [], []), true);
  assert.equal(compacts({}, true, ["--auto-compaction-retention=720h"], [`${FLAG}=if-new`]), true);
  assert.equal(compacts({}, true, [`${FLAG}=false`], []), false);
  assert.equal(compacts({}, true, [], ["--auto-compaction-retention=0s"]), false);
  assert.equal(compacts({}, true, [`${FLAG}=if-new`, "--auto-compaction-retention=0"]), false);
});

test("a cluster of an earlier release behaves as before, even if it was bootstrapped with the flag", () => {
  assert.equal(compacts({}, false, []), false);
  assert.equal(compacts({}, false, [FLAG], []), false);
  assert.equal(compacts({ compactsUnderPressure: true }, false, []), false);
  assert.equal(compacts({ compactsUnderPressure: true }, false, [`${FLAG}=if-new`]), true);
});

test("a cluster that begins with earlier history compacts only if it is told to", () => {
  assert.equal(compacts({ backup: "hash" }, true, [], [`${FLAG}=if-new`]), false);
  assert.equal(compacts({ backup: "hash" }, true, [FLAG], [`${FLAG}=if-new`]), true);
  assert.equal(compacts({ backup: "hash", compactsByDefault: true }, true, [], []), true);
});
