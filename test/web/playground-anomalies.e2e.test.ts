// Runs the "Break it" demonstrations on the Raft core with the playground's injected bugs. Checks that each trace
// contains the expected failure and matches every caption.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import type { Demonstration } from "../../web/playground/bugs/demonstrations.ts";
import { plantedBugs, switches, switchOn } from "../../web/playground/bugs/planted-bugs.ts";
import { patchModules } from "../mutations/patched-modules.ts";

patchModules(switches);
const { Recording, plainText } = await import("../../src/lab/explain/index.ts");
const { defaultSettings, SteppedRun } = await import("../../src/lab/simulator/index.ts");
const { verdictAt } = await import("../../web/playground/linearizability.ts");
const { demonstrations } = await import("../../web/playground/bugs/demonstrations.ts");
const { findAnomalies } = await import("../../web/playground/bugs/anomalies.ts");
const { momentAt } = await import("../../web/playground/stage/moment.ts");
const { scenarioFor } = await import("../../web/playground/plan.ts");
const { Readings } = await import("../../web/playground/stage/readings.ts");
const { requestsAt } = await import("../../web/playground/stage/requests.ts");

/** The page simulates this far at once. */
const UNTIL_MS = 6000;

function run({ plan }: Demonstration, bug: string | undefined) {
  const [recording, readings] = [new Recording(), new Readings()];
  const stepped = new SteppedRun(
    scenarioFor(plan, UNTIL_MS),
    (event) => recording.add(event),
    (reading) => readings.add(reading),
  );
  switchOn(bug, (error) => stepped.tolerate(error));
  stepped.runTo(UNTIL_MS);
  assert.equal(stepped.violation, undefined, "the run must not stop at a violation");
  return { recording, readings };
}

/** Describes the state at a time as short facts, such as "n1 leader 1" and "c1 n1 written". */
function factsAt({ recording, readings }: ReturnType<typeof run>, at: number): readonly string[] {
  const { view, members, event, cutOff } = momentAt(recording, at, readings);
  const ofMembers = members.flatMap((id) => {
    const { status, role, term, votedFor, commitIndex, log } = view.replicas[id] ?? {};
    const { votes = [], store } = readings.latestAt(id, at) ?? {};
    const second = log?.entries[1];
    return [
      `${status === "up" ? role : status} ${term}`,
      `voted ${votedFor ?? "none"}`,
      `counts ${votes.length}`,
      `commit ${commitIndex}`,
      `entry 2 ${second === undefined ? "none" : (second.text ?? `term ${second.term}`)}`,
      `stores ${store?.values.map((pair) => pair.join("=")).join() || "nothing"}`,
      ...(cutOff.has(id) ? ["cut off"] : []),
    ].map((fact) => `${id} ${fact}`);
  });
  const ofClients = requestsAt(recording, event).map(({ operation, member, answer = "waiting" }) => {
    return `${operation.invoked.client} ${member} ${answer}`;
  });
  return [...ofMembers, ...ofClients];
}

interface Proof {
  /** For each step, the facts that its text claims. */
  readonly steps: readonly string[];
  readonly withBug: readonly string[];
  readonly withoutBug: readonly string[];
  readonly harms: readonly string[];
}

const proofs: Readonly<Record<string, Proof>> = {
  "two-votes": {
    steps: ["n1 candidate 1, n5 candidate 1", "n3 voted n1"],
    withBug: [
      "n3 voted n5",
      "n1 leader 1, n5 leader 1",
      "n1 leader 1, n5 leader 1, n1 entry 2 put k0=fig, n5 entry 2 put k0=kiwi",
    ],
    withoutBug: ["n3 voted n1, n5 counts 2", "n1 leader 1, n5 candidate 1, c1 n1 written, c2 n1 written"],
    harms: ["n1 and n5 both won term 1. n1 has the votes of n1, n2 and n3; n5 has those of n3, n4 and n5."],
  },
  "older-terms": {
    steps: [
      "n1 entry 2 put k0=fig, n2 entry 2 put k0=fig, n3 entry 2 none, n4 entry 2 none, n5 entry 2 none",
      "n5 dead 2, n5 entry 2 term 2",
      "n1 leader 3, n3 entry 2 put k0=fig, n4 entry 2 put k0=fig",
    ],
    withBug: [
      "n1 commit 2, c1 n1 written, n1 dead 3",
      "n5 leader 4, n2 entry 2 term 2, n3 entry 2 term 2, n4 entry 2 term 2",
      "c2 n5 read nothing",
    ],
    withoutBug: [
      "n1 commit 1, n1 dead 3",
      "n5 leader 4, n2 entry 2 term 2, n3 entry 2 term 2, n4 entry 2 term 2",
      "c2 n5 read nothing, c1 n1 waiting",
    ],
    harms: [
      "k0=fig was acknowledged, and is gone. c1 was told that the write succeeded. The write was entry 2, and n5 has committed another entry there.",
      "c2 read nothing after k0=fig was acknowledged. c1 got the acknowledgement 544 ms before c2 sent the read.",
    ],
  },
  "forgotten-vote": {
    steps: ["n1 leader 1, n3 voted n1", "n3 dead 1, n5 candidate 1, n5 counts 2"],
    withBug: [
      "n3 follower 1, n3 voted none",
      "n3 voted n5, n1 leader 1, n5 leader 1",
      "n1 leader 1, n5 leader 1, n1 entry 2 put k0=fig, n5 entry 2 put k0=kiwi",
    ],
    withoutBug: [
      "n3 follower 1, n3 voted n1",
      "n3 voted n1, n5 counts 2",
      "n1 leader 1, n5 candidate 1, c1 n1 written, c2 n1 written",
    ],
    harms: ["n1 and n5 both won term 1. n1 has the votes of n1, n2 and n3; n5 has those of n3, n4 and n5."],
  },
  "lonely-reads": {
    steps: ["n1 paused 1, n1 cut off, n1 stores k0=fig", "n5 leader 2, c2 n5 written", "c3 n1 waiting"],
    withBug: ["n1 leader 1, c3 n1 read fig, n5 stores k0=kiwi"],
    withoutBug: ["n1 leader 1, c3 n1 waiting", "c3 n2 read kiwi"],
    harms: ["c3 read fig after k0=kiwi was acknowledged. c2 got the acknowledgement 112 ms before c3 sent the read."],
  },
};

test("every injected bug has a five-member demonstration", () => {
  assert.deepEqual(
    demonstrations.map(({ bug, plan }) => [bug, plan.opened?.settings.voters.length]),
    plantedBugs.map(({ name }) => [name, 5]),
  );
});

test("continuing past a violation leaves the earlier events unchanged, as links from 0.1.0 require", () => {
  const nodes = ["n1"];
  const decisions = [{ type: "crash", at: 1200, node: "n1", downMs: 10 }] as const;
  const scenario = { seed: "1", settings: { ...defaultSettings, nodes, voters: nodes }, liveness: false, decisions };
  const [ended = [], goneOn = []] = [false, true].map((tolerates) => {
    const events: TraceEvent[] = [];
    const stepped = new SteppedRun(scenario, (event) => events.push(event));
    switchOn("forgotten-vote", (error) => {
      if (!tolerates) throw error;
      stepped.tolerate(error);
    });
    stepped.runTo(2000);
    return events;
  });
  assert.equal(ended.at(-1)?.type, "violation");
  assert.ok(goneOn.length > ended.length);
  assert.deepEqual(goneOn.slice(0, ended.length), ended);
});

for (const demonstration of demonstrations) {
  const { bug, harm: promised } = demonstration;
  const proof = proofs[bug];

  function assertSteps(result: ReturnType<typeof run>, ending: "withBug" | "withoutBug"): void {
    const steps = [...demonstration.steps, ...demonstration[ending]];
    const claims = [...(proof?.steps ?? []), ...(proof?.[ending] ?? [])];
    assert.equal(claims.length, steps.length);
    for (const [place, [at, text]] of steps.entries()) {
      const facts = factsAt(result, at);
      const missing = claims[place]?.split(", ").filter((claim) => !facts.includes(claim));
      assert.deepEqual(missing, [], `at ${at} ms: ${text}\n${facts.join(", ")}`);
    }
  }

  test(`${bug}: with the bug, the run continues past the violation and ends in ${promised}`, () => {
    const result = run(demonstration, bug);
    const { recording } = result;
    const { event: end } = momentAt(recording, demonstration.withBug.at(-1)?.[0] ?? 0);
    const harms = findAnomalies(recording).filter(({ event }) => event <= end);
    assert.deepEqual(
      harms.map(({ title, detail }) => `${plainText(title)}. ${plainText(detail)}`),
      proof?.harms,
    );
    const [harm] = harms;
    assert.ok(harm !== undefined && promised.endsWith(harm.name.toLowerCase()));
    assert.ok((recording.violations[0]?.event ?? Number.NaN) < harm.event);
    // The checker, which knows only what the clients saw, agrees.
    if (harm.kind !== "two-leaders") assert.equal(verdictAt(recording, end), "not linearizable");
    assertSteps(result, "withBug");
  });

  test(`${bug}: without the bug, the same run has no violations and is linearizable`, () => {
    const result = run(demonstration, undefined);
    const { recording } = result;
    assert.deepEqual([recording.violations, findAnomalies(recording)], [[], []]);
    assert.equal(verdictAt(recording, recording.eventCount), "linearizable");
    assertSteps(result, "withoutBug");
  });
}
