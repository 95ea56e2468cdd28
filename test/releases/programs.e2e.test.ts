// Checks that the programs written for each release print the same output under the current code as they did under that
// release and each later one.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { DIFFERENCES, type Difference } from "./differences.ts";
import { buildToday, PROGRAMS, type Program, runInProject, transcriptFile } from "./programs.ts";
import { type Change, changesBetween, stepsOf } from "./transcript.ts";

const today = await buildToday();

function recordedOf(program: Program): readonly string[] {
  return program.releases.map((release) => readFileSync(transcriptFile(program, release), "utf8"));
}

/** Returns the output changes that `list` does not allow, and the entries of `list` that no longer occur. */
function unexpectedIn(program: Program, transcript: string, list: readonly Difference[]) {
  const isSame = (one: Change, other: Change) =>
    one.step === other.step && one.was === other.was && one.is === other.is;
  const listed = list.filter((entry) => entry.program === program.name);
  const found = recordedOf(program).flatMap((recorded, at) =>
    changesBetween(recorded, transcript).map((change) => ({ release: program.releases[at], ...change })),
  );
  return {
    unlisted: found.filter((change) => !listed.some((entry) => isSame(entry, change))),
    obsolete: listed.filter((entry) => !found.some((change) => isSame(entry, change))),
  };
}

describe("programs written for earlier releases still print the same output", { concurrency: 2 }, () => {
  for (const program of PROGRAMS)
    test(program.name, async (t) => {
      const { transcript, stderr } = await runInProject(program, today);
      if (stepsOf(transcript).get("exit status") !== "0") t.diagnostic(stderr);
      assert.deepEqual(unexpectedIn(program, transcript, DIFFERENCES), { unlisted: [], obsolete: [] });
    });
});

test("each allowed release difference names a program, and each contradiction follows one release", () => {
  for (const { program: name, step, is, kind } of DIFFERENCES) {
    const program = PROGRAMS.find((one) => one.name === name) ?? assert.fail(`there is no program ${name}`);
    const results = recordedOf(program).map((recorded) => stepsOf(recorded).get(step));
    if (kind === "contradiction") assert.ok(results.includes(is), `${name}, ${step}: no release printed ${is}`);
  }
});
