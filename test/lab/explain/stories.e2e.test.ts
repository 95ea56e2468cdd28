// Stories and explanations of runs that the tests construct. golden.test.ts has those of stored runs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import path from "node:path";
import { test } from "node:test";
import { headline, plainText, type Story, story, why } from "../../../src/lab/explain/index.ts";
import { defaultSettings, runScenario } from "../../../src/lab/simulator/index.ts";
import type { RunEvent, TraceEvent } from "../../../src/lab/trace/index.ts";
import { REPLICAS, Run } from "../../course/explain/events.ts";
import { plantedBugs } from "../../mutations/catalogue/index.ts";
import { searchSeeds } from "../../support/seed-range.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { lineOf, recordingOf, stepsOf } from "./recordings.ts";

const root = path.resolve(import.meta.dirname, "../../..");

const COURSE_RUN: RunEvent = {
  type: "run",
  at: 0,
  format: "keelson-trace",
  version: 1,
  producer: "keelson 0.1.0",
  name: "advanced-4",
  seed: "6",
  replicas: REPLICAS,
  clients: ["0015"],
};

const storyOf = (run: Run): Story | undefined => story(recordingOf([COURSE_RUN, ...run.events]));

const CUT = {
  type: "partition",
  groups: [
    ["0000", "0001"],
    ["0002", "0003", "0004"],
  ],
} as const;

test("a failed course run is explained by its first cause, and guessed advice is labelled", () => {
  const run = new Run().elect(1, "0000", ["0001", "0002"], { term: 1 }).event({ ...CUT, at: 2 });
  const answer = run.ask(3, "put", { to: "0000", value: "v" });
  run.replicate(3.001, "0000", ["0001"], { value: "v" });
  answer(3.002);
  run.elect(4, "0002", ["0003", "0004"], { term: 2 }).event({ type: "heal", at: 5 });
  run.ask(6, "get", { to: "0002" })(6.002, { returns: "", isWrong: true });
  const told = storyOf(run);
  assert.equal(plainText(told?.title ?? []), "0000 acknowledged a put before a majority had confirmed it");
  assert.deepEqual(told?.steps.map(lineOf), [
    "2.000 A partition cut 0000 off from the majority.",
    "3.002 0000 acknowledged the put #M001 at 3.002 s, when only 0001 could have confirmed it.",
    "6.002 0002 answered the get #M002 at 6.002 s with an empty value.",
  ]);
  assert.deepEqual(
    told.steps.map(({ isBroken }) => isBroken === true),
    [false, true, false],
  );
  assert.match(plainText(told.toChange?.text ?? []), /^A guess: the leader commits an entry that only a minority/);
  assert.equal(plainText(told.order?.reason ?? []), "cannot be placed: v was written before");
  assert.ok(told.toSeeMore);
});

test("a run without a violation has no failure explanation", () => {
  const run = new Run().elect(1, "0000", ["0001", "0002"], { term: 1 });
  const answer = run.ask(2, "put", { to: "0000", value: "v" });
  run.replicate(2.001, "0000", ["0001", "0002"], { value: "v" });
  answer(2.002);
  assert.equal(storyOf(run), undefined);
});

test("a trace with only messages still explains the leader and non-linearizable responses", () => {
  const vote = { from: "n1", message: "RequestVote" } as const;
  const granted = { id: 3, from: "n2", to: "n1", message: "RequestVoteResponse" } as const;
  const append = { from: "n1", message: "AppendEntries" } as const;
  const put = { operation: 1, client: "c1" } as const;
  const get = { operation: 2, client: "c1" } as const;
  const recording = recordingOf([
    { ...COURSE_RUN, producer: "mine 1.0", replicas: ["n1", "n2", "n3"], clients: ["c1"] },
    { type: "send", at: 100, id: 1, to: "n2", ...vote },
    { type: "send", at: 100, id: 2, to: "n3", ...vote },
    { type: "deliver", at: 101, id: 1, to: "n2", ...vote },
    { type: "send", at: 101, ...granted, summary: "granted" },
    { type: "deliver", at: 102, ...granted },
    { type: "send", at: 103, id: 4, to: "n2", ...append },
    { type: "send", at: 103, id: 5, to: "n3", ...append },
    { type: "client-invoke", at: 200, ...put, name: "put", key: "k", value: "1" },
    { type: "client-return", at: 210, ...put, outcome: "ok" },
    { type: "client-invoke", at: 300, ...get, name: "get", key: "k" },
    { type: "client-return", at: 310, ...get, outcome: "ok", value: null },
  ]);
  const end = recording.eventCount;
  const { title } = headline(recording, end);
  assert.equal(plainText(title), "n1 acts as the leader: it sends entries and heartbeats to n2 and n3.");
  const explanation = why(recording, { kind: "role", replica: "n1", event: end });
  assert.equal(
    explanation && lineOf(explanation.steps[0] ?? { at: 0, text: [] }),
    "0.102 n2 voted for it: 2 of 3 votes, including its own",
  );
  const told = story(recording);
  assert.equal(plainText(told?.title ?? []), "c1 got a non-linearizable response: get k → nothing");
  assert.equal(plainText(told?.order?.reason ?? []), "cannot be placed: 1 was written before");
});

test("a failed `keelson simulate --seed` prints the same explanation as `keelson trace why`", async () => {
  const bug = plantedBugs.find(({ name }) => name === "sent-taken-for-stored");
  assert.ok(bug);
  const env = { ...process.env, KEELSON_PATCHES: JSON.stringify(bug.patches) };
  const file = path.join(temporaryDirectory(), "run.jsonl");
  const program = [
    "--import",
    import.meta.resolve("../../mutations/preload-patches.ts"),
    path.join(root, "src/cli/main.ts"),
  ];
  const keelson = (...args: string[]) => spawnSync(process.execPath, [...program, ...args], { env, encoding: "utf8" });
  await searchSeeds("the injected bug breaks a rule", 50, (seed) => {
    const { status, stdout } = keelson("simulate", "--seed", String(seed), "--trace", file);
    if (status === 0) return false;
    const [, ...expected] = keelson("trace", "why", file).stdout.split("\n");
    assert.match(expected[0] ?? "", /^Rule broken: /, `seed ${seed}`);
    assert.deepEqual(stdout.split("\n").slice(-expected.length), expected, `seed ${seed}`);
    return true;
  });
});

test("the explanation of an election names the leader's crash notification as its trigger", () => {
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

test("a course replica leads until a higher term reaches it, although it shows that only later", () => {
  const run = new Run().elect(1, "0000", ["0001", "0002"], { term: 1 });
  run.peer(2, "0001", "0000", { leader: "FFFF", type: "AppendEntriesResponse", term: 2, more: { success: false } });
  run.elect(3, "0001", ["0000", "0002"], { term: 3 });
  const recording = recordingOf([COURSE_RUN, ...run.events]);
  recording.complete();
  const { title, detail = [] } = headline(recording, recording.eventAt(2500));
  assert.equal(plainText(title), "No member acts as the leader.");
  assert.match(plainText(detail), /^0000 acted as the leader until 2\.00\d s/);
});
