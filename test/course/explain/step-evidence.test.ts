// Tests that a finding fails a step, or is a fact in the diagnosis of a run, only if the messages are unambiguous.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../../src/base/index.ts";
import { examineStepTrace } from "../../../src/lab/explain/index.ts";
import { diagnosisOf, kindsOf, led, OTHERS, Run, recorded } from "./events.ts";

const evidenceOf = (run: Run) => runAllSteps(examineStepTrace(recorded(run.events)));

for (const [first, second, isCertain] of [
  [{ granted: true }, { granted: true }, true],
  [{ success: true, votedFor: "0000" }, { success: true, votedFor: "0001" }, true],
  [{ success: true, votedFor: "0000" }, { success: true, votedFor: "0000" }, false],
  [{ status: "ok", granted: 1 }, { status: "ok", granted: 0 }, false],
] as const) {
  test(`the replies ${JSON.stringify([first, second])} ${isCertain ? "prove" : "do not prove"} a double vote`, () => {
    const run = new Run();
    const answers = { "0000": first, "0001": second };
    for (const [candidate, more] of Object.entries(answers)) {
      run.peer(1, candidate, "0002", { type: "RequestVote", leader: "FFFF" });
      run.peer(1, "0002", candidate, { type: "RequestVoteReply", leader: "FFFF", more });
    }
    assert.equal(evidenceOf(run).election?.isCertain, isCertain);
    assert.deepEqual(kindsOf(diagnosisOf(run, "unanswered puts")), [isCertain ? "double-vote" : "double-vote?"]);
  });
}

test("if vote requests always have term 0, a leader's new term does not prove that it skipped an election", () => {
  const run = new Run()
    .elect(3, "0000", OTHERS, { term: 0 })
    .elect(4, "0000", OTHERS, { term: 0 })
    .replicate(5, "0000", OTHERS, { term: 2 });
  assert.equal(evidenceOf(run).election?.isCertain, false);
  const [cause] = diagnosisOf(run, "unanswered puts").causes;
  assert.equal(cause?.certainty, "guess");
  assert.match(cause?.text ?? "", /for which it was not elected\..* That is a guess/);
});

for (const [value, isEarly] of [
  ["700001", true],
  ["NzAwMDAx", false],
  ["12:30:05.700001", false],
] as const) {
  test(`a forwarded put sent to a minority as ${value} ${isEarly ? "proves" : "does not prove"} a premature ok`, () => {
    const run = led();
    const answer = run.ask(4, "put", { to: "0001", value: "700001" });
    run.peer(4, "0001", "0000", { type: "forward", leader: "0000", more: { value: "700001" } });
    run.replicate(4.001, "0000", ["0001"], { value });
    answer(4.002, { from: "0000" });
    assert.equal(evidenceOf(run).earlyAnswer !== undefined, isEarly);
  });
}
