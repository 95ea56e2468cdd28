// Runs a correct replica in the course's configs and under random faults. The diagnosis must report no violation.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { runOwnReplica } from "../../../src/course/distribution/index.ts";
import { type CourseConfig, parseConfig, runEventOf } from "../../../src/course/runner/index.ts";
import { diagnose, Recording } from "../../../src/lab/explain/index.ts";
import { harshWorld } from "../virtual/harsh-worlds.ts";

const folder = fileURLToPath(new URL("../../../configs/", import.meta.url));

test("the diagnosis reports no violation by a correct replica in the course's 17 configs", () => {
  const files = readdirSync(folder).filter((file) =>
    /^(simple|unreliable|crash|partition|advanced)-\d\.json$/.test(file),
  );
  assert.equal(files.length, 17);
  for (const file of files) {
    const parsed = parseConfig(readFileSync(path.join(folder, file), "utf8"), { file });
    assert.ok(parsed.ok);
    for (const seed of ["1", "2", "3"])
      assert.deepEqual(provenMistakes(parsed.config, seed), [], `${file}, seed ${seed}`);
  }
});

for (const kills of ["nobody", "anybody"] as const) {
  test(`the diagnosis reports no Raft violation in 30 random fault scenarios (kills: ${kills})`, () => {
    for (let seed = 1; seed <= 30; seed++) {
      assert.deepEqual(provenMistakes(harshWorld(String(seed), { kills }), String(seed)), [], `seed ${seed}`);
    }
  });
}

/** Returns the proven mistakes in a run, except those that only lower the performance score. */
function provenMistakes(config: CourseConfig, seed: string): readonly string[] {
  const recording = new Recording();
  recording.add(runEventOf(config, { seed, producer: "test" }));
  runOwnReplica(config, { seed, observe: (event) => recording.add(event) });
  return diagnose(recording)
    .causes.filter(
      ({ certainty, kind }) =>
        certainty === "proven" && !/^(?:too-many|requests-dropped|fail-answers|duplicate)/.test(kind),
    )
    .map(({ text }) => text);
}
