import assert from "node:assert/strict";
import { test } from "node:test";
import { InvalidArgumentError } from "commander";
import { duration, formatBytes, formatDuration } from "./units.ts";

test("duration parses Go's duration syntax", () => {
  const cases = { "5s": 5000, "500ms": 500, "1m30s": 90_000, "1.5h": 5_400_000, "250us": 0.25, "0": 0 };
  for (const [text, ms] of Object.entries(cases)) assert.equal(duration(text), ms, text);
  for (const text of ["5", "", "s", "5 s", "-5s", "1x", "5s1"]) {
    assert.throws(() => duration(text), InvalidArgumentError, text);
  }
});

test("durations are printed as Go prints them", () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, "0s"],
    [0.000_001, "1ns"],
    [0.872_377, "872.377µs"],
    [1.5, "1.5ms"],
    [10, "10ms"],
    [5000.319_189, "5.000319189s"],
    [90_000, "1m30s"],
    [3_600_000, "1h0m0s"],
  ];
  for (const [ms, text] of cases) assert.equal(formatDuration(ms), text);
});

test("formatBytes uses powers of 1000, with one decimal place below 10", () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, "0 B"],
    [9, "9 B"],
    [999, "999 B"],
    [1000, "1.0 kB"],
    [1250, "1.3 kB"],
    [20_480, "20 kB"],
    [24_576, "25 kB"],
    [1_000_000, "1.0 MB"],
    [2_147_483_648, "2.1 GB"],
  ];
  for (const [bytes, text] of cases) assert.equal(formatBytes(bytes), text);
});
