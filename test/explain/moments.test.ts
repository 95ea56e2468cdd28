// What is said about one run, word for word: seed 7 of the simulator, in which n5 leads term 5, is cut off, and n3 follows it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { changesAt, headline, narrate, notableMoments, plainText, why } from "../../src/lab/explain/index.ts";
import { defaultSettings, runScenario } from "../../src/lab/simulator/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import { eventsOfSeed, lineOf, recordingOf, stepsOf } from "./recordings.ts";

const recording = recordingOf(eventsOfSeed("7"));
const at = (seconds: number): number => recording.eventAt(seconds * 1000);
/** The event by which n3 comes to lead. */
const won = recording.transitions.last("n3", at(8.159), ({ after, before }) => before.role !== after.role)?.event ?? 0;

test("the headline says who leads, whom it reaches, and what became of the others", () => {
  const titles = [won, at(2.2), at(2.275), at(8.14), at(8.2)].map((event) => {
    const { title, detail = [] } = headline(recording, event);
    return [plainText(title), plainText(detail)];
  });
  assert.deepEqual(titles, [
    [
      "n3 wins the election for term 6",
      "n5, the leader of term 5, was cut off at 7.589 s and stepped down at 8.000 s.",
    ],
    ["n1 leads. It reaches 4 of 5 members, so writes still commit.", "n2 has been cut off since 2.147 s."],
    ["n1 leads, but reaches no other member: no write can commit.", "n1 has been cut off since 2.271 s."],
    [
      "No leader. n3 asks whether the others miss one, too.",
      "n5, the leader of term 5, was cut off at 7.589 s and stepped down at 8.000 s. Writes wait until a new leader is elected.",
    ],
    [
      "n3 leads. It reaches 4 of 5 members, so writes still commit.",
      "n5 has been cut off since 7.589 s. The newest entry of n5, cas k17=56, never committed: n3 has another one in its place.",
    ],
  ]);
});

test("what several members do together is one line", () => {
  const lines = narrate(recording, { from: at(8.13) + 1, to: at(8.17) });
  assert.deepEqual(lines.filter(({ isMinor }) => isMinor !== true).map(lineOf), [
    "8.136 n3 misses the heartbeats of n5",
    "8.136 n3 asks whether the others miss the leader, too",
    "8.146 n3 stands for election in term 6",
    "8.147 n3 asks n1, n2, n4 and n5 for their votes",
    "8.150 n1 misses the heartbeats of n5",
    "8.150 n1 asks whether the others miss the leader, too",
    "8.153 n1, n2 and n4 vote for n3",
    "8.158 n3 wins the election for term 6",
    "8.158 n3 appends the first entry of term 6 and sends it to n1, n2 and n4",
    "8.169 the first entry of term 6 commits: n1, n2 and n3 have it",
  ]);
});

test("changes are those of one member at one moment", () => {
  assert.deepEqual(changesAt(recording, won).map(plainText), [
    "n3: candidate → leader",
    "n3: new entry 53, the first of term 6",
  ]);
});

test("why a member leads: its votes, the pre-election, its timer, and what had ended the leadership before", () => {
  const explanation = why(recording, { kind: "role", replica: "n3", event: won });
  assert.equal(plainText(explanation?.question ?? []), "Why does n3 lead?");
  assert.deepEqual(stepsOf(explanation), [
    "8.158 n1 and n2 voted for it: 3 of 5 votes with its own",
    "8.146 n1 and n4 agreed that a leader was missing",
    "8.136 its election timer fired: it had heard nothing from n5 for 583 ms",
    "7.589 n5, the leader of term 5, was cut off at 7.589 s and stepped down at 8.000 s",
  ]);
  assert.equal(explanation?.steps[0]?.rule, "Raft §5.2");
  const voters = explanation?.steps[0]?.messages?.map((row) => recording.messages.from.values[row]);
  assert.deepEqual(voters, [recording.placeOf("n1"), recording.placeOf("n2")]);
});

test("why a follower has no leader: what it did or heard last, and where the leader is", () => {
  const early = why(recording, { kind: "role", replica: "n2", event: at(0.05) });
  assert.equal(plainText(early?.question ?? []), "Why does n2 have no leader?");
  assert.deepEqual(stepsOf(early), [
    "0.000 it started, and members start as followers",
    "0.000 no leader has been elected yet",
  ]);
  assert.deepEqual(stepsOf(why(recording, { kind: "role", replica: "n2", event: at(8.157) })), [
    "8.152 n3 asked for its vote in term 6",
    "7.589 n5, the leader of term 5, was cut off at 7.589 s and stepped down at 8.000 s",
  ]);
});

test("why an entry is committed, and why another one is struck out", () => {
  assert.deepEqual(stepsOf(why(recording, { kind: "entry", replica: "n1", index: 52, event: won })), [
    "7.341 n1, n2, n3 and n5 had it on disk: 4 of 5",
    "7.330 n5, the leader of term 5, appended it, while it reached 4 of 5 members",
    "7.240 c5 asked for it",
  ]);
  assert.deepEqual(stepsOf(why(recording, { kind: "entry", replica: "n5", index: 53, event: at(8.2) })), [
    "8.169 another entry committed in its place: the first entry of term 6",
    "7.635 n5, the leader of term 5, appended it, while it reached 1 of 5 members",
    "7.630 c5 asked for it",
  ]);
});

test("why a client got its answer, and why another never learns what became of its request", () => {
  const operations = recording.operations.all.map(({ invoked }) => invoked);
  const ofClient = (client: string, from: number): number =>
    operations.find((invoked) => invoked.client === client && invoked.at > from)?.operation ?? 0;
  assert.deepEqual(stepsOf(why(recording, { kind: "operation", operation: ofClient("c3", 7420) })), [
    "7.439 n5 answered, 20 ms after it was asked for",
    "7.424 c3 asked for it",
    "7.058 the last write of that key had committed: k17=…,52",
  ]);
  const unknown = why(recording, { kind: "operation", operation: ofClient("c5", 7600) });
  assert.equal(plainText(unknown?.question ?? []), "Why is the outcome of cas k17=,52 → 56 unknown?");
  assert.deepEqual(stepsOf(unknown), [
    "8.169 it had no effect: another entry committed in its place, 53",
    "8.130 c5 gave up after 500 ms",
    "7.630 it went to n5, which reached only 1 of 5 members",
    "7.630 c5 asked for it",
  ]);
});

test("a lost message has a reason", () => {
  const lost = recording.messages.rowOf(4572) ?? 0;
  const explanation = why(recording, { kind: "event", event: recording.messages.ended.values[lost] ?? 0 });
  assert.deepEqual(stepsOf(explanation), [
    "8.136 n3 sends n5 the question whether a leader is missing",
    "7.589 n5 is cut off",
  ]);
});

test("times worth a look: the longest without a leader, the longest with two, the slowest answer", () => {
  assert.deepEqual(notableMoments(recording).map(lineOf), [
    "0.136 Slowest answer: 487 ms for append k1",
    "2.283 Two leaders for 467 ms: n1 in term 1, n4 in term 2",
    "2.969 Two leaders for 440 ms: n4 in term 2, n3 in term 3",
    "3.761 Two leaders for 421 ms: n3 in term 3, n4 in term 4",
    "5.233 Two leaders for 403 ms: n4 in term 4, n5 in term 5",
    "8.000 No leader for 158 ms, then n3 leads term 6",
    "9.955 No leader for 386 ms, then n2 leads term 8",
    "11.902 No leader for 6 ms, then n5 leads term 9",
    "18.909 No leader for 477 ms, then n4 leads term 13",
  ]);
});

test("a member that knew of the leader's death didn't wait for its election timer", () => {
  const events: TraceEvent[] = [];
  const decisions = [
    { at: 10, type: "campaign", node: "n3" },
    { at: 1000, type: "crash", node: "n3", downMs: 900 },
    { at: 1001, type: "death-notice", node: "n1", dead: "n3" },
    { at: 1003, type: "death-notice", node: "n2", dead: "n3" },
  ] as const;
  const settings = { ...defaultSettings, safetyMs: 1500 };
  runScenario({ seed: "1", settings, liveness: false, decisions }, (event) => events.push(event));
  const explanation = why(recordingOf(events), { kind: "role", replica: "n1", event: events.length });
  assert.deepEqual(stepsOf(explanation).slice(-2), [
    "1.001 it was told that n3 had died",
    "1.000 n3, the leader of term 1, crashed at 1.000 s",
  ]);
});
