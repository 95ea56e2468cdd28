// The scripted runs of the "Break it" panel. Each runs five Raft nodes with just the faults that are needed to expose
// an injected bug.
import { defaultSettings, type Scenario } from "../../../src/lab/simulator/index.ts";
import { type Plan, planKey } from "../plan.ts";
import { parseActions } from "../user-actions.ts";

export interface Demonstration {
  /** See planted-bugs.ts. */
  readonly bug: string;
  /** The resulting failure, as shown in the list of bugs. */
  readonly harm: string;
  /** The plan without the bug. Enabling the bug is the only difference between the two runs. */
  readonly plan: Plan;
  /** The initial steps, which both runs share. */
  readonly steps: readonly Step[];
  /** Each run is shown up to its last step. */
  readonly withBug: readonly Step[];
  readonly withoutBug: readonly Step[];
}

/** A time in virtual ms, and its caption. test/web/playground-anomalies.e2e.test.ts checks each against the trace. */
export type Step = readonly [at: number, text: string];

const NODES = ["n1", "n2", "n3", "n4", "n5"];

/** A partition in which only n3 can reach both n1 and n5. */
const BRIDGE = "cut:n1-n4@0 cut:n1-n5@0 cut:n2-n4@0 cut:n2-n5@0";

export const demonstrations: readonly Demonstration[] = [
  {
    bug: "two-votes",
    harm: "two leaders",
    plan: buildPlan(`${BRIDGE} campaign:n1@100 campaign:n5@110 put:n1:k0:fig@280 put:n5:k0:kiwi@400`),
    steps: [
      [154, "n1 and n5 are candidates in term 1. Only n3 hears from both."],
      [168, "n3 votes for n1."],
    ],
    withBug: [
      [178, "n3 votes for n5 as well."],
      [198, "Both have 3 votes, and both lead term 1."],
      [450, "Each has a different write as entry 2."],
    ],
    withoutBug: [
      [198, "n3 has rejected n5, which stays at 2 votes."],
      [600, "n1 is the only leader, and commits both writes."],
    ],
  },
  {
    bug: "older-terms",
    harm: "a lost write",
    plan: buildPlan(
      "campaign:n1@100 cut:n1+n2@300 put:n1:k0:fig@320 campaign:n5@720 cut:n5@810 crash:n5@820 heal:all@900 campaign:n1@910 " +
        "campaign:n1@960 cut:n1@1145 crash:n1@1145 restart:n5@1200 campaign:n5@1310 campaign:n5@1360 get:n5:k0@1700",
      // A retry would write the value again.
      { attemptMs: 5000, giveUpMs: 5000 },
    ),
    steps: [
      [370, "k0=fig reaches only n1 and n2."],
      [820, "n5 wins term 2, writes its own entry 2, and crashes."],
      [1115, "n1 leads term 3, and copies fig to n3 and n4."],
    ],
    withBug: [
      [1160, "n1 counted the copies, told c1 “written”, and crashed."],
      [1600, "n5 wins term 4, and replaces fig."],
      [1800, "c2 reads k0, and finds nothing."],
    ],
    withoutBug: [
      [1160, "fig is from term 1, so n1 did not commit it. n1 crashed."],
      [1600, "n5 wins term 4, and replaces fig."],
      [1800, "c2 finds nothing. That is correct: the write was never acknowledged."],
    ],
  },
  {
    bug: "forgotten-vote",
    harm: "two leaders",
    plan: buildPlan(
      `${BRIDGE} campaign:n1@100 campaign:n5@130 crash:n3@190 cut:n1-n3@190 restart:n3@260 heal:n1-n3@470 ` +
        "put:n5:k0:kiwi@490 put:n1:k0:fig@570",
    ),
    steps: [
      [188, "n1 wins term 1 with the vote of n3."],
      [230, "n3 crashes. n5 is a candidate in term 1 and has 2 votes."],
    ],
    withBug: [
      [260, "n3 restarts without its vote."],
      [444, "n3 has voted for n5. Both lead term 1."],
      [620, "Each has a different write as entry 2."],
    ],
    withoutBug: [
      [260, "n3 restarts, and finds its vote on its disk."],
      [444, "n3 has rejected n5, which stays at 2 votes."],
      [700, "n1 is the only leader, and commits both writes."],
    ],
  },
  {
    bug: "lonely-reads",
    harm: "a stale read",
    plan: buildPlan(
      "campaign:n1@100 put:n1:k0:fig@300 pause:n1@500 cut:n1@500 campaign:n5@700 put:n5:k0:kiwi@900 get:n1:k0@1100 resume:n1@1200",
    ),
    steps: [
      [500, "n1 leads and stores k0=fig. It is paused and cut off."],
      [990, "n5 leads term 2, and tells c2 that k0=kiwi is written."],
      [1120, "c3 asks n1 for k0."],
    ],
    withBug: [[1220, "n1 wakes up, still believes it is the leader, and returns fig."]],
    withoutBug: [
      [1220, "n1 wakes up. It can't confirm its leadership, so it does not respond."],
      [1720, "c3 tries another member, and reads kiwi."],
    ],
  },
];

/**
 * Finds the demonstration that matches a plan, with or without its bug. Undefined once the visitor has changed the
 * plan.
 */
export function demonstrationOf(plan: Plan): Demonstration | undefined {
  const { bug, ...planWithoutBug } = plan;
  const key = planKey(planWithoutBug);
  return demonstrations.find((each) => planKey(each.plan) === key && (bug === undefined || bug === each.bug));
}

/** The bug that the "Break it" panel switches on and off in this plan. */
export function comparedBugOf(plan: Plan): string | undefined {
  return plan.bug ?? plan.disabledBug ?? demonstrationOf(plan)?.bug;
}

export function stepsOf({ steps, withBug, withoutBug }: Demonstration, hasBug: boolean): readonly Step[] {
  return [...steps, ...(hasBug ? withBug : withoutBug)];
}

/** The time of the last step. */
export function lastStepTime(demonstration: Demonstration, hasBug: boolean): number {
  return stepsOf(demonstration, hasBug).at(-1)?.[0] ?? 0;
}

/**
 * Builds a demonstration's plan. Each message carries one entry, so that entries are easy to follow. The leader lease
 * lasts only 100 ms, which keeps the runs short.
 */
function buildPlan(acts: string, timeouts?: { readonly attemptMs: number; readonly giveUpMs: number }): Plan {
  const { raft, network, process, clients } = defaultSettings;
  const settings: Scenario["settings"] = {
    ...defaultSettings,
    nodes: NODES,
    voters: NODES,
    raft: { ...raft, entriesPerMessageMax: 1, leaseTicks: 2 },
    network: { ...network, delayMs: 20 },
    process: { ...process, syncMs: 4 },
    clients: { ...clients, ...timeouts },
  };
  const opened = { seed: "1", settings, liveness: false, decisions: [] };
  return { seed: opened.seed, size: NODES.length, acts: parseActions(acts), opened };
}
