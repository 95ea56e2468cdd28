// Tests the diagnosis of injected bugs in every message format (dialect). It must list the injected bug first, make no
// false statement, and report no bug in a correct replica.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type CauseKind, type Diagnosis, diagnose, plainText, Recording } from "../../../src/lab/explain/index.ts";
import { harshWorld } from "../virtual/harsh-worlds.ts";
import { DIALECTS, type DialectName } from "./dialects.ts";
import { MISTAKES, type Mistake, WORLDS, type WorldName } from "./mistakes.ts";
import { configOf, type Plant, runPlanted } from "./planted-run.ts";
import { CLAIMS, claimsIn } from "./truth.ts";

const DIALECT_NAMES = Object.keys(DIALECTS) as DialectName[];

/** Some mistakes fail only a third of the runs. */
const SEEDS = Array.from({ length: 12 }, (_, at) => String(at + 1));
const FAILED_RUNS = 2;

/** Kinds that indicate a lower score or insufficient evidence, rather than a violation. */
const NON_VIOLATION_KINDS: readonly CauseKind[] = [
  "too-many-messages",
  "duplicate-responses",
  "requests-dropped",
  "unknown",
];

const checkedClaims = new Set<string>();

for (const mistake of Object.keys(MISTAKES) as Mistake[]) {
  const { kind, world } = MISTAKES[mistake];
  describe(mistake, () => {
    for (const dialect of DIALECT_NAMES) {
      // Unreadable messages often leave too little evidence.
      const isNamed = dialect !== "opaque";
      test(`${dialect}: ${isNamed ? `the first diagnosed cause is ${kind}` : "the diagnosis makes no false claim"}`, () => {
        let failed = 0;
        for (const seed of SEEDS) {
          const { verdict, causes, report } = checkedDiagnosis({ dialect, mistake, config: configOf(world), seed });
          if (verdict === "passed") continue;
          if (isNamed) assert.equal(causes[0]?.kind, kind, report);
          if (++failed === FAILED_RUNS) return;
        }
        assert.fail(`only ${failed} of ${SEEDS.length} runs failed`);
      });
    }
  });
}

describe("without a mistake", () => {
  for (const [place, dialect] of DIALECT_NAMES.entries()) {
    const seed = String(place + 1);
    test(`${dialect}: every run passes, and the diagnosis reports no violation`, () => {
      for (const world of Object.keys(WORLDS) as WorldName[]) {
        const { verdict, report } = checkedDiagnosis({ dialect, mistake: undefined, config: configOf(world), seed });
        assert.equal(verdict, "passed", report);
      }
    });

    test(`${dialect}: the diagnosis reports no violation under loss, delay, pauses and restarts`, () => {
      checkedDiagnosis({ dialect, mistake: undefined, config: harshWorld(seed, { kills: "anybody" }), seed });
    });
  }
});

test("every claim pattern matched at least one diagnosis", () => {
  assert.deepEqual([...checkedClaims].sort(), Object.keys(CLAIMS).sort());
});

/** Diagnoses a run, and asserts that every proven claim is true. `report` describes the run for assertion messages. */
function checkedDiagnosis(plant: Plant): Diagnosis & { readonly report: string } {
  const { dialect, mistake, config, seed } = plant;
  const { events, result, truth } = runPlanted(plant);
  const recording = new Recording();
  for (const event of events) recording.add(event);
  const diagnosis = diagnose(recording);
  const report = [
    `${config.name}, seed ${seed}; replay: node --test --test-name-pattern="${mistake ?? "without a mistake"} ${dialect}" ${import.meta.filename}`,
    ...diagnosis.causes.map(({ kind, certainty, text }) => `${kind} (${certainty}): ${text}`),
  ].join("\n");
  assert.equal(diagnosis.verdict, result.passed ? "passed" : "failed", report);
  for (const { kind, certainty, title, proof, steps } of diagnosis.causes) {
    const isFair =
      NON_VIOLATION_KINDS.includes(kind) || (mistake && (certainty === "guess" || kind === MISTAKES[mistake].kind));
    assert.ok(isFair, `the diagnosis wrongly reports ${kind}\n${report}`);
    const claims = [title, proof, ...steps.map(({ text }) => plainText(text))].flatMap((text) => claimsIn(text, truth));
    for (const { name, quote, isTrue } of claims) {
      assert.ok(isTrue, `false: ${quote}\n${report}`);
      checkedClaims.add(name);
    }
  }
  return { ...diagnosis, report };
}
