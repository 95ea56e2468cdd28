// Runs the steps in every message format: each injected bug fails its step, and correct replicas pass all steps.
// docs/evidence/reliability.md cites this test. KEELSON_SEEDS=1..20 runs more seeds.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { STEPS } from "../../../src/course/steps/index.ts";
import { chosenSeeds } from "../../support/seed-range.ts";
import { DIALECTS, type DialectName } from "../planted/dialects.ts";
import type { Deviation, UnseenMistake } from "../planted/mistakes.ts";
import type { Design } from "../planted/replica.ts";
import { ownReplica, planted, type Replicas, runStep, STEP_OF, stepNamed } from "./virtual-steps.ts";

const DIALECT_NAMES = Object.keys(DIALECTS) as DialectName[];
const SEEDS = chosenSeeds(2).map(Number);

/** Every step checks the protocol, so the first one with a redirect already shows this mistake. */
const SHOWN_EARLIER = "answers-after-redirect";

/** Any split election can prove these mistakes in the trace, which fails whichever step is running. */
const SHOWN_BY_TRACE: readonly Deviation[] = ["votes-twice", "forgets-own-vote"];

/** In some other dialects, appends overlap or are repeated without a fault, so an earlier step shows these mistakes. */
const HIDDEN_IN: Partial<Record<Deviation, DialectName>> = {
  "stores-entry-twice": "nested",
  "confirms-whole-log": "nested",
  "confirms-last-sent": "nested",
};

for (const [place, mistake] of (Object.keys(STEP_OF) as (keyof typeof STEP_OF)[]).entries()) {
  const step = stepNamed(STEP_OF[mistake]);
  describe(mistake, () => {
    for (const dialect of DIALECT_NAMES) {
      test(`${dialect}: the buggy replica completes the setup of the step ${step.name}, and then fails it`, () => {
        for (const seed of SEEDS) {
          const { verdict, decidingAttempt, report } = runStep(step, planted(dialect, mistake), { seed });
          assert.equal(verdict, "failed", report);
          assert.ok(decidingAttempt.reachedTest || mistake === SHOWN_EARLIER, report);
          assert.ok(step.symptoms.includes(decidingAttempt.outcome), report);
          assert.equal(decidingAttempt.otherAdvice, undefined, report);
        }
      });
    }

    if (mistake === SHOWN_EARLIER) return;
    const dialect = HIDDEN_IN[mistake] ?? DIALECT_NAMES[place % DIALECT_NAMES.length] ?? "paper";
    test(`${dialect}: the buggy replica passes every earlier step`, () => {
      for (const earlier of STEPS.slice(0, STEPS.indexOf(step))) {
        const { verdict, decidingAttempt, report } = runStep(earlier, planted(dialect, mistake), {
          seed: SEEDS[0] ?? 1,
        });
        if (SHOWN_BY_TRACE.includes(mistake) && "proof" in decidingAttempt) continue;
        assert.equal(verdict, "passed", report);
      }
    });
  });
}

const CORRECT = [...DIALECT_NAMES.map((name) => [name, planted(name)] as const), ["Keelson's", ownReplica] as const];

for (const [name, replicas] of CORRECT) {
  test(`${name}: a correct replica passes every step`, () => {
    for (const step of STEPS) {
      for (const seed of SEEDS) {
        const { verdict, report } = runStep(step, replicas, { seed });
        assert.equal(verdict, "passed", report);
        assert.doesNotMatch(report, /That is a guess/);
      }
    }
  });
}

/** Returns the notes of a step that passes. */
function notesOf(name: string, replicas: Replicas): string {
  const { verdict, decidingAttempt, report } = runStep(stepNamed(name), replicas, { seed: SEEDS[0] ?? 1 });
  assert.equal(verdict, "passed", report);
  return decidingAttempt.notes.join(" ");
}

for (const dialect of DIALECT_NAMES) {
  test(`${dialect}: the no-leader step adds a note only if replicas respond with "fail"`, () => {
    assert.match(notesOf("no-leader", planted(dialect, "fails-without-leader")), /got "fail".*cost points/);
    assert.equal(notesOf("no-leader", planted(dialect)), "");
  });

  test(`${dialect}: the survive step accepts replicas that apply entries only as the leader`, () => {
    assert.equal(notesOf("survive", planted(dialect, "applies-only-as-leader")), "");
  });

  test(`${dialect}: the figure-8 step does not report the commit rule as untested if batches are limited`, () => {
    assert.doesNotMatch(notesOf("figure-8", planted(dialect)), /untested/);
  });
}

const DESIGNS: Readonly<Record<string, Design>> = {
  "moves nextIndex back by one": { backsUpByOne: true },
  "does not wait for replies": { pipelines: true },
  "does not acknowledge requests of earlier terms": { ignoresOldRequests: true },
  "moves nextIndex back by one, and does not acknowledge old requests": {
    backsUpByOne: true,
    ignoresOldRequests: true,
    entriesMax: 100,
  },
};

for (const [name, design] of Object.entries(DESIGNS)) {
  for (const dialect of ["paper", "terse", "nested"] as const) {
    test(`${dialect}: figure-8 tests the rule if the leader ${name}`, () => {
      const buggy = planted(dialect, "commits-older-terms", design);
      const { verdict, report } = runStep(stepNamed("figure-8"), buggy, { seed: SEEDS[0] ?? 1 });
      assert.equal(verdict, "failed", report);
      assert.equal(notesOf("figure-8", planted(dialect, undefined, design)), "");
    });
  }
}

for (const design of [{ backsUpByOne: true }, { pipelines: true }]) {
  test(`figure-8 tests the rule with encoded entries and ${Object.keys(design)}`, () => {
    const buggy = planted("opaque", "commits-older-terms", design);
    const { verdict, report } = runStep(stepNamed("figure-8"), buggy, { seed: 1 });
    assert.equal(verdict, "failed", report);
  });
}

test("late-vote notes that it has delayed only pre-votes", () => {
  assert.match(notesOf("late-vote", ownReplica), /pre-votes.*untested/);
  assert.equal(notesOf("late-vote", planted("paper")), "");
});

test("figure-8 tests the rule at 300 entries per append", () => {
  const { verdict, report } = runStep(
    stepNamed("figure-8"),
    planted("terse", "commits-older-terms", { entriesMax: 300 }),
    { seed: 1 },
  );
  assert.equal(verdict, "failed", report);
  assert.doesNotMatch(notesOf("figure-8", planted("terse", undefined, { entriesMax: 300 })), /untested/);
});

test("figure-8 notes that the rule may be untested if appends have no limit", () => {
  assert.match(
    notesOf("figure-8", planted("wordy", "commits-older-terms", { entriesMax: Number.POSITIVE_INFINITY })),
    /untested/,
  );
});

const UNSEEN: readonly UnseenMistake[] = [
  "follower-waits-for-datagram",
  "keeps-earlier-votes",
  "confirms-log-length",
  "keeps-entries-after-conflict",
  "cuts-above-commit-index",
];

for (const mistake of UNSEEN) {
  test(`${mistake} fails no step, as the manual says`, () => {
    for (const step of STEPS) {
      const { verdict, report } = runStep(step, planted("paper", mistake), { seed: 1 });
      assert.notEqual(verdict, "failed", report);
    }
  });
}
