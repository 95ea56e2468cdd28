// Tests that every report format warns about an overloaded machine.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FAILED, PASSED } from "../../../test/course/report/results.ts";
import type { RunResult } from "../runner/result/result.ts";
import { formatGradescope } from "./gradescope.ts";
import { formatJson } from "./json.ts";
import { formatJUnit } from "./junit.ts";
import { formatOriginalRemarks, formatOriginalRun } from "./original.ts";
import { formatRun, formatSummary } from "./tables.ts";

const REPORTS: Readonly<Record<string, (run: RunResult) => string>> = {
  terminal: (run) => formatRun(run, { colors: false }),
  summary: (run) => formatSummary([run], { colors: false }),
  "./run": (run) => formatOriginalRun(run, { colors: false }) + formatOriginalRemarks(run),
  json: (run) => formatJson([run]),
  junit: (run) => formatJUnit([run]),
  gradescope: (run) => formatGradescope([run]),
};

for (const [name, format] of Object.entries(REPORTS)) {
  test(`${name} report: the busy-machine warning precedes the causes, and also appears for passed runs`, () => {
    const busyMachine = { totalMs: 900, longestMs: 400, text: "The machine was busy." };
    assert.equal(format({ ...FAILED, busyMachine }).match(/machine was busy|Guess/)?.[0], "machine was busy");
    assert.match(format({ ...PASSED, busyMachine }), /machine was busy/);
    assert.doesNotMatch(format(FAILED), /busy/);
  });
}

test("./run: the diagnosis leaves the standard output of a passed run unchanged", () => {
  const diagnosed = {
    ...PASSED,
    busyMachine: { totalMs: 900, longestMs: 400, text: "Busy." },
    causes: [{ text: "Slow." }],
  };
  assert.equal(formatOriginalRun(diagnosed, { colors: false }), formatOriginalRun(PASSED, { colors: false }));
});
