import assert from "node:assert/strict";
import { test } from "node:test";
import { changesBetween, transcriptOf } from "./transcript.ts";

const run = (stdout: string, status: number | null = 0): string => transcriptOf({ stdout, status, stderr: "" });
const RECORDED = run("> put\nOK\n> get\nkey\n\n> put\nOK\n");

test("identical transcripts have no differences", () => {
  assert.deepEqual(changesBetween(RECORDED, RECORDED), []);
});

test("a transcript difference names its step, even for a repeated name or a missing empty line", () => {
  assert.deepEqual(changesBetween(RECORDED, run("> put\nOK\n> get\nkey\n> put\nFAIL\n")), [
    { step: "get", was: "key\n", is: "key" },
    { step: "put (2)", was: "OK", is: "FAIL" },
  ]);
});

test("a killed run's transcript differs in the exit status and in the steps that it never reached", () => {
  assert.deepEqual(changesBetween(RECORDED, run("> put\nOK\n> get\nkey\n\n", null)), [
    { step: "put (2)", was: "OK", is: "(not reached)" },
    { step: "exit status", was: "0", is: "null" },
  ]);
});

test("output before the first step counts as a transcript difference", () => {
  assert.deepEqual(changesBetween(RECORDED, `hello\n${RECORDED}`), [
    { step: "before the first step", was: "(not reached)", is: "hello\n" },
  ]);
});
