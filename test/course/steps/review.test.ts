// Tests the trace review of an attempt: a proven violation fails any step, and advice that does not apply is omitted.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonObject } from "../../../src/course/protocol.ts";
import { explanationLines } from "../../../src/course/report/index.ts";
import { runEventOf } from "../../../src/course/runner/index.ts";
import { assume, failAsStuck } from "../../../src/course/steps/attempt.ts";
import type { Cluster } from "../../../src/course/steps/cluster.ts";
import type { Step } from "../../../src/course/steps/index.ts";
import { awaitLeader } from "../../../src/course/steps/staging/leaders.ts";
import { put } from "../../../src/course/steps/staging/requests.ts";
import { startElected, startServing } from "../../../src/course/steps/staging/start.ts";
import { plainText, Recording, story } from "../../../src/lab/explain/index.ts";
import { DIALECTS, type DialectName } from "../planted/dialects.ts";
import { planted, type Replicas, runStep, stepNamed } from "./virtual-steps.ts";

function failure(step: Step, replicas: Replicas) {
  const recording = new Recording();
  const config = { name: step.name, step: step.name, replicas: 5 };
  recording.add(runEventOf(config, { seed: "1", producer: "test" }));
  const { verdict, decidingAttempt, attempts, report } = runStep(step, replicas, {
    seed: 1,
    observe: (e) => recording.add(e),
  });
  assert.equal(verdict, "failed", report);
  const attempt = { ...decidingAttempt, directory: "runs/x", durationMs: 1 };
  const lines = explanationLines({ ...step, verdict, attempt, otherAttempts: [], replay: "" }, []);
  return { text: lines.join(" ").replace(/\s+/g, " ").trim(), attempts, recording };
}

/** Two followers campaign in one term, and the script notices nothing. */
const splitVote = (isStaged: boolean): Step => ({
  ...stepNamed("catch-up"),
  *run(cluster) {
    const { leader, followers } = yield* startElected(cluster);
    const [first, second, ...voters] = followers;
    cluster.kill(leader);
    cluster.pause(voters);
    cluster.connect([first, ...voters], [second, ...voters]);
    yield* cluster.sleep(2000);
    cluster.resume(voters);
    yield* cluster.sleep(100);
    cluster.beginTest();
    assume(isStaged, "Nothing happened.");
  },
});

for (const isStaged of [true, false]) {
  test(`two votes in one term fail an attempt that ${isStaged ? "would pass" : "was not staged"}`, () => {
    const step = splitVote(isStaged);
    assert.equal(runStep(step, planted("paper"), { seed: 1 }).verdict, isStaged ? "passed" : "not-staged");
    const { text, attempts, recording } = failure(step, planted("paper", "votes-twice"));
    assert.equal(attempts.length, 1);
    assert.match(text, /^trace: \w+ voted twice in term \d+\..* staged: .* next: Remember the vote/);
    assert.doesNotMatch(text, /rule:|saw:|Nothing happened/);
    const told = story(recording);
    assert.ok(told?.detail && told.toChange);
    assert.match(plainText(told.detail), /voted twice/);
    assert.match(plainText(told.toChange.text), /^Remember the vote/);
    assert.deepEqual(
      told.steps.map(({ name }) => name),
      ["Vote", "Second vote"],
    );
  });
}

test("a double vote in an ambiguous message format produces a note instead of a failure", () => {
  const { verdict, decidingAttempt } = runStep(splitVote(true), planted("terse", "votes-twice"), { seed: 1 });
  assert.equal(verdict, "passed");
  assert.match(decidingAttempt.notes.join(), /voted twice.*That is a guess/);
});

test("a step that is not staged suggests plain JSON only if it needs log entries and cannot read them", () => {
  function* run(cluster: Cluster) {
    yield* startServing(cluster);
    assume(false, "Nothing happened.");
  }
  const notesOf = (name: string, replicas: Replicas) =>
    runStep({ ...stepNamed(name), run }, replicas, { seed: 1 }).decidingAttempt.notes.join();
  assert.match(notesOf("catch-up", planted("opaque")), /binary or compressed, send them as plain JSON/);
  assert.equal(notesOf("catch-up", planted("paper")), "");
  assert.equal(notesOf("store", planted("opaque")), "");
});

test("a rejection that arrives just before a candidate wins is not classified as a granted vote", () => {
  for (let seed = 10; seed < 20; seed++) {
    const { decidingAttempt, report } = runStep(stepNamed("no-leader"), planted("terse"), { seed });
    assert.deepEqual(decidingAttempt.notes, [], report);
  }
});

test("a step reports a leader without a majority first, and omits its advice on log comparison", () => {
  const { text } = failure(stepNamed("older-log"), planted("paper", "leads-with-minority"));
  assert.match(text, /^trace: \w+ led without the votes of a majority\..* next: Become the leader only after/);
  assert.doesNotMatch(text, /compare the terms/);
});

test("a step keeps its advice if a proven violation does not explain its failure", () => {
  function* run(cluster: Cluster) {
    yield* splitVote(true).run(cluster);
    failAsStuck("Nothing caught up.");
  }
  for (const name of ["catch-up", "long-catch-up"]) {
    const step = { ...stepNamed(name), run };
    const { text } = failure(step, planted("paper", "votes-twice"));
    assert.match(text, /^trace: \w+ voted twice.* saw: Nothing caught up\. rule: /);
    assert.ok(text.includes(`next: ${step.advice}`), text);
    assert.doesNotMatch(text, /Remember the vote|second mistake/);
  }
});

test("a step keeps its advice if the trace proves a violation of its own rule", () => {
  const { text } = failure(stepNamed("one-vote"), planted("paper", "votes-twice"));
  assert.match(text, /^trace: \w+ voted twice.* rule: .* next: Remember your vote/);
});

test("acknowledging an unreplicated put fails only the steps after store", () => {
  function* run(cluster: Cluster) {
    yield* startElected(cluster);
    cluster.beginTest();
    yield* put(cluster);
    yield* cluster.sleep(100);
  }
  const early = planted("paper", "answers-before-commit");
  assert.equal(runStep({ ...stepNamed("store"), run }, early, { seed: 1 }).verdict, "passed");
  const { text, recording } = failure({ ...stepNamed("survive"), run }, early);
  assert.match(text, /^trace: .*before a majority had confirmed it/);
  assert.equal(story(recording)?.steps[0]?.name, "Too early");
});

test("catch-up omits its advice if the trace shows that the follower's log was repaired", () => {
  const { text } = failure(stepNamed("catch-up"), planted("paper", "only-leader-applies"));
  assert.match(
    text,
    /^trace: .*had rejected an AppendEntries request at .*, and then confirmed.* saw: .*don't apply committed entries/,
  );
  assert.doesNotMatch(text, /rule: |After a rejection/);
});

test("survive omits its log replication advice if no leader is elected", () => {
  const { text } = failure(stepNamed("survive"), planted("paper", "never-suspects-leader"));
  assert.match(text, /^trace: .*no stable leader.* Possible: the election timer does not fire/);
  assert.doesNotMatch(text, /rule: /);
});

test("the explanation of a late-append failure shows the lost put and the duplicate AppendEntries", () => {
  const { recording } = failure(stepNamed("late-append"), planted("paper", "cuts-at-every-append"));
  const steps = story(recording)?.steps ?? [];
  assert.deepEqual(
    steps.map(({ name }) => name),
    ["Written", "Repeated", "Staged", "Saw"],
  );
  const { event, messages = [] } = steps[1] ?? {};
  assert.deepEqual(
    messages.map((row) => recording.messages.ended.values[row]),
    [event],
  );
});

test("a step says that it guessed which AppendEntries replies are confirmations", () => {
  const { text } = failure(stepNamed("shorter-log"), planted("wordy", "only-leader-applies"));
  assert.match(text, /^trace: .*had confirmed.*This explanation is a guess.* next: If the guess is right/);
});

for (const dialect of Object.keys(DIALECTS) as DialectName[]) {
  test(`${dialect}: a failed setup gets advice on elections only if it lacked a leader`, () => {
    for (const wait of [awaitLeader, put]) {
      function* run(cluster: Cluster) {
        cluster.kill((yield* startElected(cluster)).leader);
        yield* wait(cluster);
      }
      const { text } = failure({ ...stepNamed("late-vote"), run }, planted(dialect, "keeps-vote-in-new-term"));
      assert.match(text, /before the scenario could be set up.* next: .*Clear votedFor whenever the term increases/);
    }
    assert.doesNotMatch(failure(stepNamed("survive"), planted(dialect, "never-answers-puts")).text, /next:/);
  });
}

/** Correct replicas, except that `change` rewrites each message that they send. */
function rewriting(dialect: DialectName, change: (message: JsonObject) => JsonObject): Replicas {
  return () => {
    const { makeReplica, ...options } = planted(dialect)();
    return {
      ...options,
      makeReplica(replicaOptions) {
        const replica = makeReplica(replicaOptions);
        const takeMessages = replica.takeMessages.bind(replica);
        replica.takeMessages = () => takeMessages().map((message) => change(message as JsonObject));
        return replica;
      },
    };
  };
}

test("if only the leader field of the replies is wrong, elect does not advise implementing elections", () => {
  const namesSender = (message: JsonObject) =>
    message["leader"] === "FFFF" ? message : { ...message, leader: String(message["src"]) };
  const { text } = failure(stepNamed("elect"), rewriting("paper", namesSender));
  assert.match(text, /put its own ID in the "leader" field\..* next: Your election appears to work/);
  assert.doesNotMatch(text, /Add a term/);
});

test("if every replica claims to lead, elect advises implementing elections", () => {
  const withoutVotes: Replicas = () => ({
    tickMs: 300,
    makeReplica({ id }) {
      const outbox: JsonObject[] = [];
      const send = (message: JsonObject) => void outbox.push({ src: id, dst: "FFFF", leader: id, ...message });
      return {
        start: () => send({ type: "hello", leader: "FFFF" }),
        tick: () => send({ type: "AppendEntries", term: 1, entries: [] }),
        receive({ src, type }) {
          if (type === "AppendEntries") send({ dst: String(src), type: "AppendEntriesReply", term: 1, success: true });
        },
        takeMessages: () => outbox.splice(0),
      };
    },
  });
  assert.match(failure(stepNamed("elect"), withoutVotes).text, /Add a term/);
});

test("the steps with idle replicas report the puts of their setup", () => {
  // Only the responses to clients show the followers' leader, so the setup must send puts.
  const hidesLeader = (message: JsonObject) =>
    "MID" in message || message["leader"] === message["src"] ? message : { ...message, leader: "FFFF" };
  for (const name of ["heartbeat", "follower-timer"]) {
    const { attempts, report } = runStep(stepNamed(name), rewriting("paper", hidesLeader), { seed: 1 });
    assert.match(attempts[0]?.staged[0] ?? "", /^Clients sent \d+ puts? while they waited for a leader/, report);
  }
});
