// Tests the diagnosis of scripted runs that leave requests unanswered, on a quiet machine and on a busy one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { diagnose } from "../../../src/lab/explain/index.ts";
import { diagnosisOf, kindsOf, led, OTHERS, REPLICAS, Run, recorded, storedPut } from "./events.ts";

const STALLED = "unanswered puts";

test("the diagnosis ranks stalls by unanswered requests, and reports the full outage", () => {
  const stall = (puts: { readonly leaderless: number; readonly uncommitted: number }) => {
    const run = led();
    storedPut(run, 4, { followers: OTHERS });
    run.event({ type: "kill", at: 5, replica: "0000" });
    for (let put = 0; put < puts.leaderless; put++) run.ask(6, "put", { to: "0001", value: `a${put}` });
    run.elect(9, "0001", ["0002", "0003"], { term: 2 });
    for (let put = 0; put < puts.uncommitted; put++) {
      run.ask(10, "put", { to: "0001", value: `b${put}` });
      run.replicate(10, "0001", ["0002", "0003"], { term: 2, value: `b${put}` });
    }
    return diagnosisOf(run.event({ type: "heal", at: 20 }), STALLED);
  };
  const late = stall({ leaderless: 4, uncommitted: 9 });
  assert.deepEqual(kindsOf(late), ["commit-stalled?", "no-election?"]);
  assert.match(late.causes[0]?.proof ?? "", /between 4\.002 s and the end of the run at 20\.000 s\.$/);
  assert.deepEqual(kindsOf(stall({ leaderless: 9, uncommitted: 4 })), ["no-election?", "commit-stalled?"]);
});

test("the diagnosis suggests catch-up and long-catch-up for slow or missing log backtracking", () => {
  const refuse = (step: number): string => {
    const run = led();
    run.ask(5, "put", { to: "0000", value: "v" });
    for (let beat = 0; beat < 40; beat++) {
      run.peer(5 + beat / 10, "0000", "0003", { more: { prevLogIndex: 50 - beat * step } });
      run.peer(5 + beat / 10, "0003", "0000", { type: "appended", leader: "0000", more: { success: false } });
    }
    return diagnosisOf(run, STALLED).causes[0]?.guess?.check ?? "";
  };
  for (const step of [1, 0]) assert.match(refuse(step), /steps catch-up long-catch-up/);
});

test("the diagnosis of a RequestVote storm gives advice on elections, not heartbeats", () => {
  const run = led();
  for (let term = 2; term < 6; term++) run.elect(2 + term, "0001", [], { term });
  const { causes } = diagnosisOf(
    run.event({ type: "annotation", at: 8, topic: "packet-storm", text: "storm" }),
    STALLED,
  );
  assert.match(causes.find(({ kind }) => kind === "too-many-messages")?.advice?.text ?? "", /^Hold fewer elections/);
});

test("the diagnosis of an AppendEntries storm suggests the log repair steps", () => {
  const run = led()
    .replicate(4, "0000", OTHERS)
    .event({ type: "annotation", at: 4, topic: "packet-storm", text: "storm" });
  assert.match(diagnosisOf(run, STALLED).causes[0]?.text ?? "", /steps catch-up.*steps conflict/s);
});

test("repeated split votes are diagnosed as fixed-timeout despite short runner delays", () => {
  const run = new Run();
  run.ask(0.5, "put", { to: "0000", value: "v" });
  for (let term = 1; term <= 6; term++) {
    run.event({ type: "annotation", at: term, text: "late", lateness: { totalMs: 150, longestMs: 50 } });
    run.elect(term, "0000", ["0002"], { term }).elect(term + 0.0015, "0001", [], { term });
  }
  const diagnosis = diagnosisOf(run, STALLED);
  assert.equal(diagnosis.busyMachine?.totalMs, 900);
  assert.deepEqual(kindsOf(diagnosis), ["fixed-timeout?"]);
  assert.match(diagnosis.causes[0]?.proof ?? "", /In 6 of 6 terms, .* within 2 ms /);
  assert.match(diagnosis.causes[0]?.guess?.check ?? "", /steps elect/);
});

test("a request at a partitioned leader counts as dropped only after recovery, even in a passed run", () => {
  const run = led().event({ type: "partition", at: 4, groups: [["0000"], OTHERS] });
  run.ask(5, "put", { to: "0000", value: "v" });
  run.event({ type: "heal", at: 7 });
  assert.deepEqual(kindsOf(diagnosisOf(run, STALLED)), ["unknown"]);
  storedPut(run, 9, { value: "later" });
  const diagnosis = diagnose(
    recorded(run.events, { passed: true, failed: [], scores: [{ metric: "failures", tier: "none" }] }),
  );
  assert.deepEqual(kindsOf(diagnosis), ["requests-dropped"]);
  assert.match(diagnosis.causes[0]?.advice?.text ?? "", /^Queue each request.* should step down/);
});

test('the diagnosis reports "fail" responses only if they lower the score', () => {
  const run = new Run();
  run.ask(1, "put", { to: "0001", value: "v" });
  const body = { src: "0001", dst: "0015", leader: "FFFF", type: "fail", MID: "M001" };
  run.event({ type: "send", at: 1.5, id: 99, from: "0001", to: "0015", message: "fail", body });
  const causesAt = (tier: "none" | "full") =>
    diagnose(recorded(run.events, { passed: true, failed: [], scores: [{ metric: "failures", tier }] })).causes;
  assert.match(causesAt("none")[0]?.text ?? "", /^1 request got the answer "fail"\..*at 1\.500 s.*\nTo change: Hold/);
  assert.deepEqual(causesAt("full"), []);
});

test("the diagnosis reports a leader that redirects to itself, whether or not it sends AppendEntries", () => {
  for (const leads of [true, false]) {
    const run = new Run().elect(3, "0000", OTHERS, { term: 1, leads });
    run.ask(5, "put", { to: "0000", value: "v" });
    for (let hop = 1; hop <= 30; hop++) {
      const at = 5 + hop / 5;
      const body = { leader: "0000", MID: hop === 1 ? "M001" : `R${hop - 1}` };
      run.event({ type: "send", at, id: 1e5 + hop, from: "0000", to: "0015", message: "redirect", body });
      run.event({
        type: "send",
        at,
        id: 2e5 + hop,
        from: "0015",
        to: "0000",
        message: "put",
        body: { MID: `R${hop}` },
      });
    }
    assert.equal(diagnosisOf(run, STALLED).causes[0]?.title, "0000 redirected clients to itself");
  }
});

test("replicas that send only after receiving a datagram are diagnosed as blocking-receive", () => {
  const isSuspected = (electionAt: number): boolean => {
    const run = new Run();
    run.ask(5, "put", { to: "0000", value: "v" });
    return kindsOf(diagnosisOf(run.elect(electionAt, "0000", OTHERS, { term: 1 }), STALLED)).includes(
      "blocking-receive?",
    );
  };
  assert.deepEqual([isSuspected(5.001), isSuspected(5.3)], [true, false]);
});

/**
 * Builds a run with a message before a hello, and one election per second for 20 s. The runner is delayed during the
 * first `seconds`.
 */
function churning(
  { seconds, ...lateness }: Readonly<Record<"seconds" | "totalMs" | "longestMs", number>>,
  earlyAt = 3,
): Run {
  const run = new Run();
  for (let term = 1; term <= 20; term++) {
    const leader = REPLICAS[term % 5] ?? "";
    if (term === earlyAt)
      run.event({ type: "annotation", at: term, replica: "0001", topic: "message-before-hello", text: "early" });
    if (term <= seconds) run.event({ type: "annotation", at: term, text: "late", lateness });
    run.elect(
      term,
      leader,
      REPLICAS.filter((id) => id !== leader),
      { term },
    );
  }
  run.ask(20.002, "put", { to: "0000", value: "v" });
  return run;
}

test("a single short stall is not reported as a busy machine", () => {
  const { busyMachine, causes } = diagnosisOf(churning({ seconds: 1, totalMs: 400, longestMs: 150 }), STALLED);
  assert.equal(busyMachine, undefined);
  assert.match(causes[0]?.text ?? "", /^Followers started 19 elections.*steps stable-leader/s);
  assert.match(causes[1]?.advice?.text ?? "", /send nothing else for 2 s/);
});

test("the diagnosis keeps its advice if the runner's delays are too short or too rare to explain the problem", () => {
  for (const lateness of [
    { seconds: 20, totalMs: 100, longestMs: 50 },
    { seconds: 2, totalMs: 600, longestMs: 600 },
  ]) {
    const { busyMachine, causes } = diagnosisOf(churning(lateness, 1), STALLED);
    assert.ok(busyMachine);
    assert.match(causes[0]?.text ?? "", /steps heartbeat/);
    assert.match(causes[1]?.advice?.text ?? "", /send nothing else for 2 s/);
  }
});

for (const [load, lateness] of Object.entries({
  "long stalls": { seconds: 12, totalMs: 600, longestMs: 600 },
  "steady load": { seconds: 20, totalMs: 400, longestMs: 30 },
})) {
  test(`under ${load}, the diagnosis reports the facts but omits timing advice`, () => {
    const { busyMachine, causes } = diagnosisOf(churning(lateness), STALLED);
    assert.equal(busyMachine?.totalMs, lateness.seconds * lateness.totalMs);
    assert.equal(causes.length, 2);
    for (const { text } of causes) assert.doesNotMatch(text, /Guess|ossible|To change/);
    assert.deepEqual(diagnosisOf(churning(lateness)).causes, []);
  });
}

for (const terms of [1, 3]) {
  test(`candidates that stop after ${terms} split votes are not blamed for frequent elections`, () => {
    const run = new Run();
    run.ask(0.5, "put", { to: "0000", value: "v" });
    for (let term = 1; term <= terms; term++)
      run.elect(1 + term / 100, "0000", [], { term }).elect(1.004 + term / 100, "0001", [], { term });
    const diagnosis = diagnosisOf(run.event({ type: "heal", at: 19 }), STALLED);
    assert.deepEqual(kindsOf(diagnosis), ["no-election?"]);
    assert.match(diagnosis.causes[0]?.text ?? "", /split the vote.*No replica asked for votes in the last 18\.0 s/s);
    assert.doesNotMatch(diagnosis.causes[0]?.text ?? "", /every [\d.]+ ms/);
  });
}

test("too few generated gets are attributed to a late first put, not to a later unanswered put", () => {
  const run = led();
  const answer = run.ask(5, "put", { to: "0000", value: "v" });
  run.replicate(6.8, "0000", OTHERS, { value: "v" });
  answer(6.9);
  run.ask(30, "put", { to: "0000", value: "w" });
  const { causes } = diagnosisOf(run.event({ type: "heal", at: 35 }), "gets generated");
  assert.match(causes[0]?.text ?? "", /^The first put was acknowledged at 6\.900 s\. That was 1\.9 s after/);
});

test("a missing majority explains requests to dead replicas, and those in the run's last second", () => {
  const run = led();
  for (const replica of REPLICAS.slice(0, 3)) run.event({ type: "kill", at: 4, replica });
  run.ask(5, "put", { to: "0000", value: "a" });
  run.ask(9, "put", { to: "0004", value: "b" });
  assert.match(diagnosisOf(run, STALLED).causes[0]?.title ?? "", /^2 of 2 .* no majority remained connected$/);
});

test("the diagnosis says that the config killed every replica", () => {
  const run = led();
  for (const replica of REPLICAS) run.event({ type: "kill", at: 4, replica });
  run.event({ type: "violation", at: 4, rule: "no-replica-left", detail: "no replica is running" });
  assert.equal(diagnosisOf(run, "conduct").causes[0]?.title, "The config killed every replica");
});
