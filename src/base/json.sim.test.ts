import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import "../../test/support/seeded-properties.ts";
import { JSON_DEPTH_MAX, JsonError, parseJsonInput } from "./json.ts";

test("a JSON parse error reports its line and column", () => {
  for (const [text, message] of [
    ['{\n"a": NaN}', "'NaN' at line 2, column 6"],
    ["[1,\n\n  // two\n2]", "'//' at line 3, column 3"],
    ['{"a": 1,\n}', "'}' at line 2, column 1"],
    ['"C:\\data"', "'\\d' at line 1, column 4"],
    ['"\u001b"', "'\\u001b' at line 1, column 2"],
    ["[\n1\n", "end at line 2, column 2"],
  ] as const)
    assert.throws(() => parseJsonInput(text), { message: `not JSON: unexpected ${message}` });
});

test("parseJsonInput limits the nesting depth, and ignores brackets in strings", () => {
  const nested = (depth: number): string => "[".repeat(depth) + "]".repeat(depth);
  assert.ok(Array.isArray(parseJsonInput(nested(JSON_DEPTH_MAX))));
  assert.throws(() => parseJsonInput(nested(JSON_DEPTH_MAX + 1)), /nested deeper than \d+ at line 1/);
  assert.equal(parseJsonInput(`"\\"${nested(9000)}"`), `"${nested(9000)}`);
});

test("parseJsonInput accepts exactly the inputs that JSON.parse accepts", async () => {
  const slip = fc.constantFrom("", ...'{}[],:"\\ \n\t\u00a0-+.0eu');
  const property = fc.property(
    fc.json({ stringUnit: "binary" }),
    fc.nat(),
    slip,
    fc.nat(1),
    (json, place, typed, lost) => {
      const at = place % (json.length + 1);
      // The many brackets force the syntax check to run on valid input too.
      const text = `["${"[".repeat(JSON_DEPTH_MAX)}",${json.slice(0, at)}${typed}${json.slice(at + lost)}]`;
      let expected: unknown;
      try {
        expected = JSON.parse(text);
      } catch {
        return assert.throws(() => parseJsonInput(text), JsonError);
      }
      assert.deepEqual(parseJsonInput(text), expected);
    },
  );
  await fc.assert(property, { numRuns: 300 });
});
