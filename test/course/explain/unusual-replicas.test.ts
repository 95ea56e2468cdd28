// Correct replicas of unusual designs, and unusual traces: the diagnosis must not mistake them for broken rules.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonValue } from "../../../src/lab/trace/index.ts";
import { diagnosisOf, kindsOf, led, OTHERS, REPLICAS, Run, storedPut } from "./events.ts";

type Fields = Readonly<Record<string, JsonValue>>;

const WRONG = "incorrect answers";
const STALLED = "unanswered puts";

/** Returns the causes for a passed run in which only `replicate` sends a put from 0000 to two followers. */
function afterReplicating(replicate: (run: Run, follower: string) => void): readonly string[] {
  const run = led();
  storedPut(run, 4, { value: "earlier" });
  const answer = run.ask(5, "put", { to: "0000", value: "latest" });
  for (const follower of ["0001", "0002"]) {
    replicate(run, follower);
    run.peer(5, follower, "0000", { type: "appended", leader: "0000" });
  }
  answer(5.1);
  return kindsOf(diagnosisOf(run));
}

/** Adds a candidate's vote requests, and each voter's reply. */
function poll(run: Run, at: number, candidate: string, voters: readonly string[], { ask = {}, answer = {}, term = 1 }) {
  const envelope = { leader: "FFFF", term };
  for (const to of voters) run.peer(at, candidate, to, { ...envelope, type: "RequestVote", more: ask });
  for (const from of voters) run.peer(at, from, candidate, { ...envelope, type: "VoteReply", more: answer });
}

test("the diagnosis accepts a put that is replicated in chunks, as bytes, or through a later snapshot", () => {
  const sent = (type: string, ...parts: Fields[]) =>
    afterReplicating((run, to) => {
      for (const more of parts) run.peer(5, "0000", to, { type, more });
    });
  const text = '[{"term":1,"key":"K","value":"earlier"},{"term":1,"key":"K","value":"latest"}]';
  assert.deepEqual(sent("append", { entries: [] }), ["answer-before-commit"]);
  assert.deepEqual(sent("append", { chunk: text.slice(0, -6) }, { chunk: text.slice(-6) }), []);
  assert.deepEqual(sent("append", { data: [...Buffer.from(text)] }), []);
  assert.deepEqual(sent("snapshot", { store: { K: "other" } }), []);
});

test("the diagnosis assumes that even a slightly truncated message may contain a put", () => {
  const kinds = afterReplicating((run, to) => {
    const store = Object.fromEntries(Array.from({ length: 100 }, (_, key) => [`key${key}`, "earlier"]));
    run.peer(5, "0000", to, { more: { store } });
    Object.assign(run.events.at(-2) ?? {}, { bytes: 2100 });
  });
  assert.deepEqual(kinds, []);
});

test("the diagnosis treats a duplicated message as delivered if any copy arrives", () => {
  const kinds = afterReplicating((run, to) => {
    run.peer(5, "0000", to, { lost: true, more: { entries: [{ value: "latest" }] } });
    const drop = run.events.at(-1);
    assert.equal(drop?.type, "drop");
    run.event({ type: "deliver", at: 5, id: drop.id, from: "0000", to, message: "append" });
  });
  assert.deepEqual(kinds, []);
});

test("a granted vote with an unused success: false field is not treated as a rejection", () => {
  const run = new Run();
  poll(run, 3, "0000", OTHERS, { answer: { success: false, voteGranted: true } });
  assert.deepEqual(kindsOf(diagnosisOf(run.replicate(3.1, "0000", OTHERS))), []);
});

test("the diagnosis accepts an election whose vote replies look like vote requests", () => {
  const run = new Run();
  const vote = { type: "vote", leader: "FFFF", more: { candidate: "0000" } };
  for (const voter of OTHERS) run.peer(3, "0000", voter, vote);
  for (const voter of OTHERS) run.peer(3.001, voter, "0000", vote);
  assert.deepEqual(kindsOf(diagnosisOf(run.replicate(3.1, "0000", OTHERS))), []);
});

test("a broadcast vote is not diagnosed as a double vote", () => {
  const run = new Run();
  const more = { dst: "FFFF", candidate: "0000", granted: true };
  for (const from of ["0000", "0001"]) run.peer(3, from, "0002", { type: "RequestVote", leader: "FFFF" });
  for (const to of ["0000", "0001"]) run.peer(3, "0002", to, { type: "VoteReply", leader: "FFFF", more });
  assert.deepEqual(kindsOf(diagnosisOf(run)), []);
});

test("pre-votes marked only by a boolean field are not counted as votes, regardless of the field name", () => {
  for (const flag of [(is: boolean) => ({ trial: is }), (is: boolean) => ({ args: { preVote: is } })]) {
    const run = new Run();
    const round = (isTrial: boolean) => ({ ask: flag(isTrial), answer: { ...flag(isTrial), granted: true } });
    for (const candidate of ["0000", "0001"]) poll(run, 3, candidate, REPLICAS.slice(2), round(true));
    poll(run, 3.1, "0000", REPLICAS.slice(2), round(false));
    assert.deepEqual(kindsOf(diagnosisOf(run.replicate(3.2, "0000", OTHERS))), []);
  }
});

test("a candidate that names itself as the leader and omits empty fields is not classified as a leader", () => {
  const run = new Run();
  for (const [place, more] of [{}, { lastIndex: 7 }].entries()) {
    const [at, term] = [3 + place, 1 + place];
    for (const voter of OTHERS) run.peer(at, "0000", voter, { type: "RequestVote", term, more });
    const vote = { type: "VoteReply", leader: "FFFF", term, more: { granted: true } };
    for (const voter of OTHERS) run.peer(at, voter, "0000", vote);
    run.replicate(at + 0.1, "0000", OTHERS, { term });
  }
  assert.deepEqual(kindsOf(diagnosisOf(run)), []);
});

test("a former leader that forwards a put is not classified as a leader", () => {
  const run = led().elect(4, "0001", ["0000", "0002"], { term: 2 });
  run.ask(5, "put", { to: "0000", value: "v" });
  run.peer(5, "0000", "0001", { type: "please_append", leader: "0001", term: 2, more: { value: "v" } });
  assert.deepEqual(kindsOf(diagnosisOf(run)), []);
});

test("a former leader that relays a response while it is a candidate is not classified as a leader", () => {
  for (const request of [{ MID: "M001", value: "v" }, { value: "v" }]) {
    const run = led();
    run.ask(4, "put", { to: "0003", value: "v" });
    const relay = { type: "relay", more: { request } };
    run.replicate(4, "0000", OTHERS, { value: "v" }).peer(4.1, "0000", "0003", { ...relay, lost: true });
    run.elect(5, "0000", [], { term: 2 }).peer(5.1, "0000", "0003", { ...relay, term: 2 });
    assert.deepEqual(kindsOf(diagnosisOf(run)), []);
  }
});

test("stale-term-accepted is diagnosed only if the AppendEntries request arrived after the term increased", () => {
  const confirm = (arrives: "before" | "after"): readonly string[] => {
    const run = led();
    storedPut(run, 3.5);
    if (arrives === "before") run.peer(4, "0000", "0002");
    poll(run, 4, "0001", ["0002", "0003"], { term: 2, ask: { lastLogTerm: 1, lastLogIndex: 5 }, answer: { ok: true } });
    if (arrives === "after") run.peer(4, "0000", "0002");
    run.peer(4.01, "0002", "0000", { type: "appended", leader: "0000", more: { success: true } });
    run.ask(6, "get", { to: "0001" })(6.1, { isWrong: true });
    return kindsOf(diagnosisOf(run, WRONG));
  };
  assert.deepEqual([confirm("before"), confirm("after")], [["unknown"], ["stale-term-accepted?"]]);
});

test("a follower that forwards a get is not diagnosed as read-at-follower", () => {
  const run = led();
  storedPut(run, 4, { followers: OTHERS });
  const answer = run.ask(5, "get", { to: "0003" });
  run.peer(5.01, "0003", "0000", { type: "forward", leader: "0000" });
  answer(5.1, { leader: "0000", isWrong: true });
  assert.deepEqual(kindsOf(diagnosisOf(run, WRONG)), ["unknown"]);
});

test("a new leader with a stale leader field is not classified as a follower before its first AppendEntries", () => {
  const run = led();
  storedPut(run, 4);
  run.elect(5, "0001", ["0002", "0003"], { term: 2, leads: false });
  run.ask(5.01, "get", { to: "0001" })(5.02, { leader: "0000", isWrong: true });
  assert.deepEqual(kindsOf(diagnosisOf(run.replicate(5.1, "0001", OTHERS, { term: 2 }), WRONG)), ["unknown"]);
});

test("the diagnosis reports no log gap for a follower that may have received a snapshot", () => {
  const run = led();
  run.ask(5, "put", { to: "0000", value: "first" });
  run.peer(5.001, "0000", "0001", { lost: true, more: { entries: [{ value: "first" }] } });
  storedPut(run, 5.01, { value: "second", followers: ["0002", "0003"] });
  run.peer(5.05, "0000", "0001", { type: "state", more: { store: { K: "second" } } });
  for (let beat = 1; beat <= 30; beat++) run.replicate(5 + beat / 10, "0000", OTHERS);
  assert.doesNotMatch(diagnosisOf(run, STALLED).causes[0]?.title ?? "", /gap/);
});

test("an election caused by a lost AppendEntries request is not reported as unnecessary", () => {
  const run = new Run();
  for (let term = 1; term <= 40; term += 2) {
    const [leader = "", unlucky = "", next = ""] = [0, 2, 1].map((step) => REPLICAS[((term >> 1) + step) % 5]);
    run.elect(term, leader, [unlucky, next], { term }).peer(term + 0.1, leader, unlucky, { term, lost: true });
    run.elect(term + 0.3, unlucky, [], { term: term + 1 });
  }
  assert.deepEqual(kindsOf(diagnosisOf(run)), []);
});

test("the election timer is not blamed while pre-votes or vote requests without a readable term are sent", () => {
  const stall = (type: string, termOf: (round: number) => JsonValue): string | undefined => {
    const run = new Run();
    run.ask(0.5, "put", { to: "0000", value: "v" });
    for (let round = 1; round <= 10; round++) {
      for (const to of OTHERS) run.peer(round, "0000", to, { type, leader: "FFFF", more: { term: termOf(round) } });
    }
    return kindsOf(diagnosisOf(run, STALLED))[0];
  };
  assert.equal(stall("PreVote", Number), "unknown");
  assert.equal(stall("RequestVote", Array.of), "unknown");
  assert.equal(stall("RequestVote", String), "votes-withheld?");
});

test("voters are not blamed for rejecting candidates that lack an acknowledged put", () => {
  const stall = (candidate: string): string | undefined => {
    const run = led();
    storedPut(run, 4);
    run.event({ type: "kill", at: 5, replica: "0000" });
    const voters = OTHERS.filter((id) => id !== candidate);
    const ballot = { ask: { lastLogTerm: 1, lastLogIndex: 5 }, answer: { granted: false } };
    for (let term = 6; term <= 15; term++) poll(run, term, candidate, voters, { ...ballot, term });
    return kindsOf(diagnosisOf(run, STALLED))[0];
  };
  assert.deepEqual([stall("0004"), stall("0001")], ["no-election?", "votes-withheld?"]);
});

test('a "message too large" log line makes oversized-datagram only a guess', () => {
  const text = "message too large, sending it in 3 chunks";
  const run = led().event({ type: "replica-output", at: 4, replica: "0000", stream: "stdout", text });
  assert.deepEqual(kindsOf(diagnosisOf(run, STALLED)), ["oversized-datagram?"]);
});

test("a paused replica is not diagnosed as silent-replica", () => {
  const run = led().event({ type: "pause", at: 4, replica: "0003" });
  run.ask(5, "get", { to: "0003" });
  for (let beat = 1; beat <= 30; beat++) run.peer(5 + beat / 10, "0000", "0003");
  run.event({ type: "resume", at: 8, replica: "0003" });
  assert.deepEqual(kindsOf(diagnosisOf(run, STALLED)), ["unknown"]);
});

test("an unanswered request in the last second of a trace is not attributed to a stopped replica", () => {
  const run = led();
  run.ask(5, "put", { to: "0000", value: "v" });
  assert.match(diagnosisOf(run, STALLED).causes[0]?.title ?? "", /last sent in the run's last second$/);
});
