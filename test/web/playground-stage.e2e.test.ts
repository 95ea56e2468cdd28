// Checks the playground's layout and text against the simulated runs that they describe.
import assert from "node:assert/strict";
import { test } from "node:test";
import { headline, plainText, Recording } from "../../src/lab/explain/index.ts";
import { defaultSettings, SteppedRun } from "../../src/lab/simulator/index.ts";
import { demonstrations } from "../../web/playground/bugs/demonstrations.ts";
import { lessons } from "../../web/playground/lessons/index.ts";
import { countAnswers } from "../../web/playground/linearizability.ts";
import { readLink } from "../../web/playground/link.ts";
import { findSeekTime, stepFrom } from "../../web/playground/navigation.ts";
import { type Plan, scenarioFor } from "../../web/playground/plan.ts";
import { rejectedActions } from "../../web/playground/rejected-actions.ts";
import { columnsFor, formatIndexRange } from "../../web/playground/stage/log-columns.ts";
import { type Moment, momentAt } from "../../web/playground/stage/moment.ts";
import { Readings } from "../../web/playground/stage/readings.ts";
import { requestsAt } from "../../web/playground/stage/requests.ts";
import { memberActions, suggestionsFor } from "../../web/playground/suggestions.ts";
import { parseActions } from "../../web/playground/user-actions.ts";

function planOf(acts: string): Plan {
  return { seed: "1", size: 5, acts: parseActions(acts) };
}

function shown(plan: Plan, at: number): { readonly recording: Recording; readonly moment: Moment } {
  const [recording, readings] = [new Recording(), new Readings()];
  new SteppedRun(
    scenarioFor(plan, at),
    (event) => recording.add(event),
    (reading) => readings.add(reading),
  ).runTo(at);
  return { recording, moment: momentAt(recording, at, readings) };
}

test("internal log entries share a collapsed column, and other entries keep their indexes", () => {
  const { view } = shown(planOf("put:a3:k0:fig@1500 put:a3:k0:kiwi@1600 put:a3:k0:lime@1700"), 1900).moment;
  const numbers = (width: number) => columnsFor(Object.values(view.replicas), width).map(formatIndexRange);
  assert.equal(view.replicas["a3"]?.log?.entries.find(({ text }) => text === "put k0=fig")?.index, 9);
  assert.deepEqual(numbers(1000), ["1", "2–8", "9", "10", "11"]);
  assert.deepEqual(numbers(290), ["1–8", "9", "10", "11"]);
  assert.deepEqual(numbers(200), ["1–9", "10", "11"]);
});

test("every log entry is in exactly one column, in every lesson and at every width", () => {
  for (const { name, plan, questions } of lessons) {
    const until = questions.at(-1)?.until ?? 0;
    const { recording, moment } = shown(plan, until);
    for (let at = 0; at <= until; at += 100) {
      const views = Object.values(momentAt(recording, at, moment.readings).view.replicas);
      for (const width of [100, 200, 300, 1000]) {
        const columns = columnsFor(views, width);
        for (const { index } of views.flatMap(({ log }) => log?.entries ?? [])) {
          const holding = columns.filter(({ from, to }) => from <= index && index <= to);
          assert.equal(holding.length, 1, `${name} at ${at} ms in ${width} px: entry ${index}`);
        }
      }
    }
  }
});

test("a spare machine is drawn only once it is a member", () => {
  const settings = { ...defaultSettings, nodes: ["n1", "n2", "n3", "n4", "n5"] };
  const decisions = [
    { type: "campaign", at: 100, node: "n1" },
    { type: "membership", at: 500, node: "n1", changes: [{ type: "add-learner", id: "n5" }] },
  ] as const;
  const plan = { seed: "1", size: 3, acts: [], opened: { seed: "1", settings, liveness: false, decisions } };
  assert.deepEqual(shown(plan, 400).moment.members, ["n1", "n2", "n3"]);
  assert.deepEqual(shown(plan, 600).moment.members, ["n1", "n2", "n3", "n5"]);
});

test("after a disk is erased, its log is hidden and the suggested actions restore five voters", () => {
  let plan = planOf("wipe:a1@1500");
  assert.equal(shown(plan, 1500).moment.view.replicas["a1"]?.log, undefined);
  const labels = [2000, 2500, 4000].map((at) => {
    const { recording, moment } = shown(plan, at);
    const [first] = suggestionsFor(moment, { recording, chips: [], acts: plan.acts });
    plan = { ...plan, acts: [...plan.acts, ...(first?.acts ?? [])] };
    return first?.label;
  });
  assert.deepEqual(labels, ["Remove a1", "Add a6 in place of a1", "Promote a6"]);
  assert.deepEqual(shown(plan, 4500).moment.voters.toSorted(), ["a2", "a3", "a4", "a5", "a6"]);
});

test("the playground rejects erasing a disk exactly when the simulator would skip it", () => {
  for (const acts of ["wipe:a1@1500", "wipe:a1@1500 wipe:a2@1600"]) {
    const plan = planOf(acts);
    const wipe = memberActions("a3", shown(plan, 2000).moment, plan.acts).find(
      ({ label }) => label === "Erase its disk",
    );
    const { readings } = shown(planOf(`${acts} wipe:a3@2000`), 2000).moment;
    assert.equal(wipe?.refusal === undefined, readings.latestAt("a3", 2000)?.isDiskLost, acts);
  }
});

test("a timed-out request is shown with an unknown outcome, and not counted as a response", () => {
  const { recording, moment } = shown(planOf("put:a3:k0:fig@900 cut:a3@1100 put:a3:k0:kiwi@1110"), 3000);
  assert.deepEqual(
    requestsAt(recording, moment.event).map(({ text, member, answer }) => [text, member, answer]),
    [
      ["put k0=fig", "a3", "written"],
      ["put k0=kiwi", "a3", "outcome unknown"],
    ],
  );
  assert.equal(countAnswers(recording, moment.event), 1);
});

test("the headline distinguishes a paused member from a crashed one", () => {
  const { recording, moment } = shown(planOf("pause:a3@1000 crash:a2@1000"), 3000);
  assert.equal(plainText(headline(recording, moment.event).detail ?? []), "a2 is down. a3 is paused.");
});

function rejectionsOf(plan: Plan, reachedMs: number): readonly string[] {
  const recording = new Recording();
  const run = new SteppedRun(scenarioFor(plan, reachedMs), (event) => recording.add(event));
  run.runTo(reachedMs);
  return rejectedActions({ plan, recording, reachedMs }, run.rejections).map(({ text }) => text);
}

test("each action that is not carried out is reported with its reason", () => {
  for (const [acts, expected] of [
    ["crash:a1@900 restart:a1@950 put:a3:k0:a@1000 get:a1:k0@1000 crash:a9@1100", /“crash a9”.*no such member/],
    ["crash:a1@1000 pause:a1@1100", /“pause a1”.*a1 is down/],
    ["crash:a1@1000 lease:a1:1:2@1100", /a1 is down/],
    ["campaign:a1@1000", /“a1 campaigns”.*heard from a leader/],
    ["lead:a1:a2@1000", /is not the leader/],
    ["add:a3:a6@1500 lead:a3:a6@2500", /“hand over to a6”.*voting follower/],
    ["add:a3:a6@1500 add:a3:a7@1500", /“add a7”/],
    ["add:a3:a6@1500 promote:a3:a6@1600", /“promote a6”.*not caught up/],
    ["wipe:a1@1500 wipe:a2@1500 remove:a3:a4@1600", /“remove a4”.*not be a majority/],
    ["renew:a3:7@1500", /lease does not exist/],
    ["cut:a1@1000 lease:a1:1:2@1500", /“lease 1 for 2 s” got no response from a1/],
    ["crash:a1@1000 wipe:a1@1100 restart:a1@1200", /“restart a1” had no effect/],
    ["delay:a3>a1*9:300@900 delay:a3>a1*9:300@900", /“delay a3 → a1” had no effect: a later action/],
    ["resume:a1@1200", /“resume a1” had no effect/],
  ] as const) {
    assert.match(
      rejectionsOf({ ...planOf(acts), hasWriter: true }, 12_000).join("\n"),
      new RegExp(`^.*${expected.source}.*$`),
      acts,
    );
  }
});

test("every action of the lessons and demonstrations is carried out", () => {
  for (const { plan } of [...lessons, ...demonstrations]) assert.deepEqual(rejectionsOf(plan, 15_000), []);
});

test("an action keeps every event up to the displayed time, at each step of a run", () => {
  const plan = planOf("put:a1:k0:fig@900");
  const { recording, moment } = shown(plan, 1100);
  const next = (at: number) => stepFrom(recording, { at, direction: 1 });
  let steps = 0;
  for (let at = next(0); at !== undefined; at = next(at), steps++) {
    const before = momentAt(recording, at, moment.readings);
    const crash = memberActions(before.leader ?? "a3", before, plan.acts)[0]?.acts ?? [];
    const changed = shown({ ...plan, acts: [...plan.acts, ...crash] }, at + 1).recording;
    assert.deepEqual(changed.events.slice(1, before.event), recording.events.slice(1, before.event), `at ${at} ms`);
    assert.equal(changed.lifecycleEvents.at(-1)?.type, "kill");
  }
  assert.ok(steps > 10, `${steps} steps`);
});

test("in a saved link, an action still precedes the events of its own time", async () => {
  const { recording } = shown({ seed: "1", size: 5, acts: [] }, 2000);
  const at = findSeekTime(recording, { at: 0, direction: 1, goal: "election" }) ?? assert.fail("no election");
  const { leader } = momentAt(recording, at);
  const { plan } = await readLink(`#seed=1&at=${at}&do=crash:${leader}@${at}`);
  // This is the decision that release 0.7.1 derives from the link, and writes to a scenario file.
  assert.deepEqual(scenarioFor(plan, 2000).decisions, [{ type: "crash", at, node: leader, downMs: 86_400_000 - at }]);
  const roles = shown(plan, at + 1).recording.transitions.all.map(({ after }) => after.role);
  assert.deepEqual([roles.includes("candidate"), roles.includes("leader")], [true, false]);
});
