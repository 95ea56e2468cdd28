import assert from "node:assert/strict";
import { test } from "node:test";
import { changesBetween, transcriptOf } from "./transcript.ts";

const run = (stdout: string, status: number | null = 0): string => transcriptOf({ stdout, status, stderr: "" });
const RECORDED = run("> put\nOK\n> get\nkey\n\n> put\nOK\n");

test("equal runs have no changes", () => {
  assert.deepEqual(changesBetween(RECORDED, RECORDED), []);
});

test("a change names its step, also if the name is repeated or only an empty line is missing", () => {
  assert.deepEqual(changesBetween(RECORDED, run("> put\nOK\n> get\nkey\n> put\nFAIL\n")), [
    { step: "get", was: "key\n", is: "key" },
    { step: "put (2)", was: "OK", is: "FAIL" },
  ]);
});

test("a run that is killed differs in its status, and in the steps that it never reached", () => {
  assert.deepEqual(changesBetween(RECORDED, run("> put\nOK\n> get\nkey\n\n", null)), [
    { step: "put (2)", was: "OK", is: "(not reached)" },
    { step: "exit status", was: "0", is: "null" },
  ]);
});

test("text before the first step is a change", () => {
  assert.deepEqual(changesBetween(RECORDED, `hello\n${RECORDED}`), [
    { step: "before the first step", was: "(not reached)", is: "hello\n" },
  ]);
});
