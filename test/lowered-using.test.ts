// The bundler's repair of `using` (scripts/bundle/lowered-using.mjs).
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInThisContext } from "node:vm";
import { transformSync } from "esbuild";
import { withRepairedUsing } from "../scripts/bundle/lowered-using.mjs";

for (const keyword of ["using", "await using"]) {
  const source = `(async () => {
    const log = [];
    for (const fails of [true, false, true]) {
      try {
        ${keyword} resource = { [Symbol.dispose]: () => void log.push("disposed") };
        if (fails) throw new Error("thrown");
      } catch (error) {
        log.push(error.message);
      }
    }
    return log;
  })()`;

  test(`\`${keyword}\` in a loop behaves as in Node, also after an exception`, async () => {
    const lowered = transformSync(source, { target: "node24" }).code;
    const expected = await runInThisContext(source);
    assert.deepEqual(await runInThisContext(withRepairedUsing(lowered)), expected);
    assert.notDeepEqual(await runInThisContext(lowered), expected, "esbuild is right now: remove the repair");
  });
}
