// The syntax of --seeds.
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatSeedRange } from "../../../lab/campaign/index.ts";
import { parseSeedRange } from "./options.ts";

test("seed ranges and single seeds round-trip through parsing and formatting", () => {
  for (const text of ["1..1000", "0..0", "7", "999999999999"]) {
    const { from, to } = parseSeedRange(text);
    assert.equal(formatSeedRange({ from, to }), text === "0..0" ? "0" : text);
  }
});

for (const [text, reason] of [
  ["9..3", /ends before it begins.*3\.\.9/],
  ["1..", /a range such as 1\.\.1000/],
  ["-4", /a range/],
  ["1...5", /a range/],
  ["a..b", /a range/],
  ["1..9999999999999", /12 digits/],
  ["", /a range/],
] as const) {
  test(`the seed range "${text}" is rejected`, () => assert.throws(() => parseSeedRange(text), reason));
}
