// A conclusion that depends on the guessed meaning of a field says so. Other conclusions remain proven.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../../src/base/index.ts";
import { eventText, examineStepTrace, narrate, plainText, why } from "../../../src/lab/explain/index.ts";
import type { JsonValue } from "../../../src/lab/trace/index.ts";
import { diagnosisOf, kindsOf, OTHERS, REPLICAS, Run, recorded, storedPut } from "./events.ts";

type Fields = Readonly<Record<string, JsonValue>>;
type Encoding = readonly [yes: Fields, no: Fields];

const FAILED = "linearizable";
const CAVEAT = /This explanation is a guess, because it assumes that /;

const SUPPORTED: Encoding = [{ supported: true }, { supported: false }];
const GUESSED: readonly Encoding[] = [
  SUPPORTED,
  [{ vetoed: false }, { vetoed: true }],
  [{ alreadyGranted: false }, { alreadyGranted: true }],
  [{ granted: 1 }, { granted: 0 }],
  [{ rejected: 0 }, { rejected: 1 }],
  [{ r: "1" }, { r: "0" }],
  [{ answer: "aye" }, { answer: "nay" }],
  [{ code: 200 }, { code: 409 }],
];
const RECOGNIZED: readonly Encoding[] = [
  [{ granted: true }, { granted: false }],
  [{ rejected: false }, { rejected: true }],
  [{ disapproved: false }, { disapproved: true }],
  [{ status: "granted" }, { status: "not granted" }],
];

/** 0000 beats two competitors. Its first and last replies are their rejections. */
function contested([yes, no]: Encoding, { votesTwice = false } = {}): Run {
  const run = new Run();
  const candidates = REPLICAS.slice(0, 3);
  const votersOf = (candidate: string) => ["0001", "0003", "0004", "0002", "0000"].filter((id) => id !== candidate);
  for (const from of candidates)
    for (const to of votersOf(from)) run.peer(1, from, to, { type: "RequestVote", leader: "FFFF" });
  for (const to of candidates) {
    for (const from of votersOf(to)) {
      const grants = to === "0000" ? !candidates.includes(from) : votesTwice && from === "0004";
      run.peer(1.01, from, to, { type: "RequestVoteReply", leader: "FFFF", more: grants ? yes : no });
    }
  }
  return run.replicate(1.02, "0000", OTHERS);
}

const electionEvidence = (run: Run) => runAllSteps(examineStepTrace(recorded(run.events))).election;

for (const encoding of [...GUESSED, ...RECOGNIZED]) {
  const name = JSON.stringify(encoding);
  const isGuess = GUESSED.includes(encoding);

  test(`${name}: the rejections in a contested election are not read as votes`, () => {
    assert.deepEqual(diagnosisOf(contested(encoding)).causes, []);
    assert.equal(electionEvidence(contested(encoding)), undefined);
  });

  test(`${name}: a double vote is ${isGuess ? "a guess" : "proven"}`, () => {
    const run = contested(encoding, { votesTwice: true });
    assert.deepEqual(kindsOf(diagnosisOf(run, FAILED)), [isGuess ? "double-vote?" : "double-vote"]);
    assert.deepEqual(kindsOf(diagnosisOf(run)), [isGuess ? "unknown" : "double-vote"]);
    for (const { causes } of [diagnosisOf(run), diagnosisOf(run, FAILED)]) {
      assert.equal(causes[0]?.title, "0004 voted twice in term 1");
      assert.equal(CAVEAT.test(causes[0].proof), isGuess);
    }
    assert.equal(electionEvidence(run)?.isCertain, !isGuess);
  });

  test(`${name}: explanations ${isGuess ? "mark" : "do not mark"} the votes as a guess`, () => {
    const recording = recorded(contested(encoding).events);
    recording.complete();
    const event = recording.eventCount;
    const texts = [
      ...narrate(recording, { from: 1, to: event }).map(({ text }) => text),
      ...(why(recording, { kind: "role", replica: "0000", event })?.steps ?? []).map(({ text }) => text),
      ...recording.peers.map((message) => eventText(recording, message.event)),
    ].map(plainText);
    const claims = texts.filter((text) => /vote[ds]? for|\d a vote(?! re)/.test(text));
    assert.equal(claims.length, 4, texts.join("\n"));
    for (const claim of claims) assert.equal(claim.endsWith("(a guess)"), isGuess, claim);
  });
}

for (const success of [true, false]) {
  test(`an unused success: ${success} next to an unknown flag proves nothing`, () => {
    const run = contested([
      { success, supported: true },
      { success, supported: false },
    ]);
    assert.notEqual(diagnosisOf(run, FAILED).causes[0]?.certainty, "proven");
    assert.notEqual(electionEvidence(run)?.isCertain, true);
  });
}

test("a leader without a majority depends on a guessed field only if replies had to be read as rejections", () => {
  const namesGuess = (rejecters: readonly string[]) => {
    const run = contested(SUPPORTED);
    const envelope = { leader: "FFFF", term: 2 };
    for (const to of OTHERS) run.peer(2, "0000", to, { ...envelope, type: "RequestVote" });
    for (const from of [...rejecters, "0004"])
      run.peer(2, from, "0000", { ...envelope, type: "RequestVoteReply", more: { supported: from === "0004" } });
    const diagnosis = diagnosisOf(run.replicate(2.1, "0000", OTHERS, { term: 2 }), FAILED);
    assert.deepEqual(kindsOf(diagnosis), ["election-quorum?"]); // the votes are ambiguous in both cases
    return CAVEAT.test(diagnosis.causes[0]?.text ?? "");
  };
  assert.deepEqual([namesGuess(["0001"]), namesGuess([])], [true, false]);
});

test("a double vote is a guess if the term's field was guessed", () => {
  const { events } = contested([{ granted: true }, { granted: false }], { votesTwice: true });
  const run = new Run();
  run.events.push(...JSON.parse(JSON.stringify(events).replaceAll('"term"', '"round"')));
  const diagnosis = diagnosisOf(run, FAILED);
  assert.deepEqual(kindsOf(diagnosis), ["double-vote?"]);
  assert.match(diagnosis.causes[0]?.proof ?? "", /assumes that the field “round” is the term/);
});

test("a violation that does not depend on the guessed fields remains proven", () => {
  const run = contested(SUPPORTED);
  storedPut(run, 2);
  storedPut(run, 3, { value: "w", followers: [] });
  assert.deepEqual(kindsOf(diagnosisOf(run)), ["answer-before-commit"]);
});
