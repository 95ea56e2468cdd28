// Tests the diagnosis on short, scripted runs. Each mistake is paired with a similar run that must be diagnosed
// differently.
import assert from "node:assert/strict";
import { test } from "node:test";
import { diagnose, Recording } from "../../../src/lab/explain/index.ts";
import type { JsonValue } from "../../../src/lab/trace/index.ts";
import { diagnosisOf, kindsOf, led, OTHERS, REPLICAS, Run, recorded, storedPut } from "./events.ts";

const WRONG = "incorrect answers";
const STALLED = "unanswered puts";
const SPLIT = { type: "partition", groups: [REPLICAS.slice(0, 3), REPLICAS.slice(3)] } as const;

/** 0000 acknowledges a put and is killed; 0001 has received it, is elected, and misses it in a get. */
function missedByNewLeader({ heartbeats }: { readonly heartbeats: number }): Run {
  const run = led();
  storedPut(run, 5);
  for (let beat = 1; beat <= heartbeats; beat++) run.replicate(5 + beat / 10, "0000", OTHERS);
  run.event({ type: "kill", at: 7, replica: "0000" }).elect(7.5, "0001", ["0002", "0003"], { term: 2 });
  run.ask(8, "get", { to: "0001" })(8.1, { isWrong: true });
  return run;
}

test("the diagnosis reports the recorded verdict and every failed check", () => {
  const run = led();
  storedPut(run, 5);
  assert.deepEqual(diagnosisOf(run), { verdict: "passed", failures: [], causes: [] });
  assert.equal(diagnose(recorded(run.events)).verdict, "not recorded");
  const failed = diagnosisOf(run, "conduct", "linearizable");
  assert.deepEqual(failed.failures, [
    "Failed the check “conduct”: too many.",
    "Failed the check “linearizable”: too many.",
  ]);
  assert.deepEqual(kindsOf(failed), ["unknown"]);
});

test("the diagnosis does not report a replicated put as lost, and prints facts, guesses and advice separately", () => {
  const [cause] = diagnosisOf(missedByNewLeader({ heartbeats: 0 }), WRONG).causes;
  assert.deepEqual(
    cause?.text.split("\n").map((line) => line.slice(0, 60)),
    [
      "0001 returned no value for a key that was written. 0001 answ",
      "Guess: a new leader answers gets before it has committed an ",
      "Also possible: followers don't apply committed entries, so a",
      "If the guess is right: Append a no-op entry after winning an",
    ],
  );
  assert.match(cause.proof, /The put had reached 0001 at 5\.001 s\./);
  assert.doesNotMatch(cause.text, /lost/);
});

test("a new leader that misses a put committed long ago is diagnosed as entries-not-applied", () => {
  assert.deepEqual(kindsOf(diagnosisOf(missedByNewLeader({ heartbeats: 10 }), WRONG)), ["entries-not-applied?"]);
});

test("the diagnosis uses a final probe to rule out data loss, but never to prove it", () => {
  const proofAfter = (value: string, acknowledged: string): string => {
    const probe = { type: "probe", at: 9, key: "K", outcome: "ok", replica: "0001", value, acknowledged } as const;
    return diagnosisOf(missedByNewLeader({ heartbeats: 0 }).event(probe), WRONG).causes[0]?.proof ?? "";
  };
  assert.match(proofAfter("v", "v"), /was not lost: 0001 returned it to a probe after the run\.$/);
  assert.match(proofAfter("", "v"), /did not get the expected value from 0001 either\.$/);
  assert.doesNotMatch(proofAfter("later", "later"), /probe/);
});

test("a leader that never received an acknowledged put is diagnosed as vote-without-log-check", () => {
  const run = led().event({ ...SPLIT, at: 4 });
  storedPut(run, 5);
  run.event({ type: "kill", at: 7, replica: "0000" }).event({ type: "heal", at: 7 });
  run.elect(7.5, "0003", ["0001", "0004"], { term: 2 }).ask(8, "get", { to: "0003" })(8.1, { isWrong: true });
  const diagnosis = diagnosisOf(run, WRONG);
  assert.deepEqual(kindsOf(diagnosis), ["vote-without-log-check?"]);
  assert.equal(diagnosis.causes[0]?.guess?.evidence, "0001, which had received the put, voted for 0003.");
  assert.deepEqual(kindsOf(diagnosisOf(run)), ["unknown"], "a passed run gets the facts without the guess");
});

test("a get that returns a newer value is not diagnosed as a stale read", () => {
  const run = led();
  const first = run.ask(5, "put", { to: "0000", value: "first" });
  run.replicate(5.001, "0000", OTHERS, { value: "first" });
  storedPut(run, 5.1, { value: "second" });
  first(5.2);
  run.ask(6, "get", { to: "0000" })(6.1, { returns: "second", isWrong: true });
  const diagnosis = diagnosisOf(run, WRONG);
  assert.deepEqual(kindsOf(diagnosis), ["answers-out-of-order?"]);
  assert.doesNotMatch(diagnosis.causes[0]?.text ?? "", /\bold/);
});

test("apply-before-commit is proven only if a majority cannot have stored the returned value", () => {
  const read = (followers: readonly string[]): readonly string[] => {
    const run = led();
    run.ask(5, "put", { to: "0000", value: "new" });
    run.replicate(5.1, "0000", followers, { value: "new" });
    run.ask(6, "get", { to: "0000" })(6.1, { returns: "new", isWrong: true });
    return kindsOf(diagnosisOf(run, WRONG));
  };
  assert.deepEqual([read(["0001"]), read(OTHERS)], [["apply-before-commit"], ["apply-before-commit?"]]);
});

test("a re-elected leader that returns its own unacknowledged put is diagnosed as unacknowledged-put", () => {
  const run = led();
  run.ask(5, "put", { to: "0000", value: "new" });
  run.elect(5.5, "0000", OTHERS, { term: 2 }).replicate(5.6, "0000", OTHERS, { term: 2, value: "new" });
  run.ask(6, "get", { to: "0000" })(6.1, { returns: "new", isWrong: true });
  assert.deepEqual(kindsOf(diagnosisOf(run, WRONG)), ["unacknowledged-put?"]);
});

test("heartbeat replies don't count as confirming a put, but replies to truncated messages may", () => {
  const acknowledged = (bytes: number): readonly string[] => {
    const run = led();
    storedPut(run, 4, { value: "earlier" });
    const answer = run.ask(5, "put", { to: "0000", value: "v" });
    const first = run.events.length;
    run.replicate(5.001, "0000", OTHERS);
    for (const event of run.events.slice(first)) Object.assign(event, { bytes });
    answer(5.002);
    return kindsOf(diagnosisOf(run));
  };
  assert.deepEqual([acknowledged(100), acknowledged(3000)], [["answer-before-commit"], []]);
});

test("the diagnosis detects a stale read without a recorded violation, and accepts a concurrent read", () => {
  const read = (askedAt: "before" | "after"): readonly string[] => {
    const run = led();
    storedPut(run, 5, { value: "old" });
    const early = askedAt === "before" ? run.ask(5.9, "get", { to: "0000" }) : undefined;
    storedPut(run, 6, { value: "new" });
    (early ?? run.ask(7, "get", { to: "0000" }))(7.1, { returns: "old" });
    return kindsOf(diagnose(recorded(run.events)));
  };
  assert.deepEqual([read("after"), read("before")], [["wrong-store?"], []]);
});

test("a follower's stale get is diagnosed as read-at-follower unless the follower contacted the leader", () => {
  const read = (asks: boolean): readonly string[] => {
    const run = led();
    storedPut(run, 4);
    const answer = run.ask(5, "get", { to: "0003" });
    if (asks) run.peer(5.01, "0003", "0000", { type: "read", leader: "0000" });
    answer(5.1, { leader: "0000", isWrong: true });
    return kindsOf(diagnosisOf(run, WRONG));
  };
  assert.deepEqual([read(false), read(true)], [["read-at-follower"], ["unknown"]]);
});

test("two votes in a term are diagnosed as double-vote, but two pre-votes are not", () => {
  const twice = (type: string): readonly string[] => {
    const run = new Run();
    for (const [index, candidate] of ["0000", "0001"].entries()) {
      run.peer(3 + index, candidate, "0002", { type, leader: "FFFF", term: 4 });
      run.peer(3 + index, "0002", candidate, {
        type: `${type}Reply`,
        leader: "FFFF",
        term: 4,
        more: { granted: true },
      });
    }
    return kindsOf(diagnosisOf(run));
  };
  assert.deepEqual([twice("Vote"), twice("PreVote")], [["double-vote"], []]);
});

test("vote replies with an unknown type and no boolean field are not mistaken for vote requests", () => {
  const run = new Run();
  run.ask(0.5, "put", { to: "0000", value: "v" });
  for (let term = 1; term <= 10; term++) {
    for (const voter of OTHERS) run.peer(term, "0000", voter, { type: "request_vote", leader: "FFFF", term });
    for (const voter of OTHERS) run.peer(term + 0.001, voter, "0000", { type: "my_vote", leader: "FFFF", term });
  }
  const [cause] = diagnosisOf(run, STALLED).causes;
  assert.equal(cause?.kind, "votes-not-counted");
  const recording = recorded(run.events);
  recording.complete();
  const roles = (replica: string) => new Set(recording.lane(replica).spans.map(({ role }) => role));
  assert.deepEqual([roles("0000"), roles("0001")], [new Set(["follower", "candidate"]), new Set(["follower"])]);
});

test("the diagnosis names a course step that tests each suspected mistake", () => {
  const [cause] = diagnosisOf(missedByNewLeader({ heartbeats: 0 }), WRONG).causes;
  assert.deepEqual(cause?.text.match(/(?<=keelson course steps )[\w-]+/g), ["read-new-leader", "survive"]);
});

test("unsent values are diagnosed as no-replication, but encoded values are not", () => {
  const missed = (command: JsonValue) => {
    const run = led();
    const answer = run.ask(5, "put", { to: "0000", value: "0123456789ABCDEF".repeat(2) });
    for (const to of OTHERS) run.peer(5, "0000", to, { more: { entries: [{ command }] } });
    run.replicate(5.001, "0000", OTHERS);
    answer(5.002);
    run.event({ type: "kill", at: 7, replica: "0000" }).elect(7.5, "0001", ["0002", "0003"], { term: 2 });
    run.ask(8, "get", { to: "0001" })(8.1, { isWrong: true });
    return diagnosisOf(run, WRONG);
  };
  assert.deepEqual(kindsOf(missed({})), ["no-replication"]);
  assert.match(missed({}).causes[0]?.text ?? "", /^No message between replicas contained the value.*"command":\{\}/);
  assert.deepEqual(kindsOf(missed("ASNFZ4mrze8BI0VniavN7w==")), ["unknown"]);
});

test("the no-step-down diagnosis omits the term if the leader's AppendEntries requests have none", () => {
  for (const term of [null, 2]) {
    const run = led();
    run.peer(4, "0001", "0000", {
      type: "RequestVote",
      leader: "FFFF",
      term: 2,
      more: { lastLogTerm: 1, lastLogIndex: 5 },
    });
    run.peer(4.001, "0000", "0001", { type: "RequestVoteResponse", more: { term, voteGranted: true } });
    for (const at of [5, 6]) for (const to of OTHERS) run.peer(at, "0000", to, { more: { term: null } });
    const diagnosis = diagnosisOf(run, "unanswered puts");
    assert.deepEqual(kindsOf(diagnosis), ["no-step-down?"]);
    assert.match(diagnosis.causes[0]?.proof ?? "", /granted its vote\. 0000 still sent AppendEntries at 6\.000 s\./);
  }
});

test("the diagnosis reports a crash with its exception and location, and recognizes oversized datagrams", () => {
  const crash = (exception: string) => {
    const run = led();
    for (const text of ["Traceback (most recent call last):", '  File "/x/kv.py", line 93, in on_append', exception]) {
      run.event({ type: "replica-output", at: 6, replica: "0002", stream: "stderr", text });
    }
    run.event({ type: "crash", at: 6.1, replica: "0002", detail: "exit status 1" });
    return diagnosisOf(run, "replicas died").causes[0];
  };
  assert.equal(
    crash("KeyError: 'K'")?.text,
    "0002 crashed. 0002 exited at 6.100 s: KeyError: 'K' (kv.py, line 93, in on_append).",
  );
  assert.equal(crash("OSError: [Errno 90] Message too long")?.kind, "oversized-datagram");
});

test("the timeline shows a partitioned leader as the leader of its old term, despite the runner's state event", () => {
  const run = led().event({ type: "state", at: 4, replica: "0000", role: "follower" });
  run.elect(5, "0003", ["0002", "0004"], { term: 2 });
  const recording = recorded(
    run.events.filter((event) => event.at < 5000 || !("from" in event) || ![event.from, event.to].includes("0000")),
  );
  recording.complete();
  const role = (replica: string) =>
    `${recording.lane(replica).at(6000)?.role} ${recording.lane(replica).at(6000)?.term}`;
  assert.deepEqual(["0000", "0002", "0003"].map(role), ["leader 1", "follower 2", "leader 2"]);
});

test("a recording that skips retries stays small in a redirect loop, and gives the same diagnosis", () => {
  const run = led();
  run.ask(5, "put", { to: "0001", value: "v" });
  for (let hop = 1; hop <= 2000; hop++) {
    const at = 5 + hop / 1000;
    if (hop % 100 === 1) run.replicate(at, "0000", OTHERS);
    const redirect = { src: "0001", dst: "0015", leader: "0001", MID: hop === 1 ? "M001" : `R${hop - 1}` };
    run.event({ type: "send", at, id: 1e5 + hop, from: "0001", to: "0015", message: "redirect", body: redirect });
    run.event({ type: "send", at, id: 2e5 + hop, from: "0015", to: "0001", message: "put", body: { MID: `R${hop}` } });
  }
  const full = recorded(run.events, { passed: false, failed: [{ name: STALLED, detail: "1" }] });
  const lean = new Recording({ skipsRetries: true });
  for (let number = 1; number <= full.eventCount; number++) lean.add(full.event(number));
  assert.ok(lean.eventCount < 500, `${lean.eventCount} events`);
  assert.equal(diagnose(lean).causes[0]?.kind, "wrong-redirect");
  assert.deepEqual(
    diagnose(lean).causes.map(({ text }) => text),
    diagnose(full).causes.map(({ text }) => text),
  );
});
