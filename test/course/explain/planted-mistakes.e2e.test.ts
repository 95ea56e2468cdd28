// Injects bugs into a simple Python Raft replica, and runs it as real processes. The report must identify each bug, and
// must report none for the correct replica.
import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { type Case, type CaseResult, runCases } from "../runs.ts";

/** Several seeds are tried, because a buggy replica can pass by chance, or a slow election can hide the bug. */
const SEEDS = ["1", "2", "3", "4"];

const IDS = ["0000", "0001", "0002", "0003", "0004"];

/** The leader is isolated for two seconds. */
const ISOLATION = [
  { type: "part_oneway", time: 3, from: "leader", to: "others" },
  { type: "part_oneway", time: 3, from: "others", to: "leader" },
  { type: "part_end", time: 5 },
];

/** Two replicas miss entries during a partition. Then the leader is killed, and the partition heals. */
const OUTDATED_MINORITY = [
  { type: "part_easy", time: 2 },
  { type: "kill_leader", time: 4 },
  { type: "part_end", time: 4 },
];

const POWER_FAILURE = [...IDS.map((replica) => ({ type: "kill", time: 3, replica })), { type: "restart", time: 3.5 }];

const MISTAKES = {
  "outdated-vote": { events: OUTDATED_MINORITY, named: /^vote-without-log-check: / },
  "early-answer": { events: ISOLATION, named: /^answer-before-commit: / },
  forgetful: { events: POWER_FAILURE, named: /^state-lost-in-restart: / },
  "rare-exception": { events: ISOLATION, named: /^crash: .*KeyError: .*raft\.py, line \d+, in on_append/ },
} as const;

/** The same replica without a mistake. */
const CORRECT = { isolated: raft("", ISOLATION), restarted: raft("", POWER_FAILURE) };

describe("diagnosis of a Python replica with injected bugs", { skip: skipWithout("python3") }, () => {
  const outcomes = new Map<string, CaseResult>();

  before(async () => {
    const directory = temporaryDirectory();
    for (const seed of SEEDS) {
      const missing = Object.entries(MISTAKES).filter(([name, { named }]) => !isNamed(outcomes.get(name), named));
      const cases: Record<string, Case> = seed === SEEDS[0] ? { ...CORRECT } : {};
      for (const [name, { events }] of missing) cases[name] = raft(name, events);
      const outcome = await runCases(cases, { seed, directory });
      for (const name of Object.keys(cases)) outcomes.set(name, outcome(name));
    }
  });

  for (const [name, { named }] of Object.entries(MISTAKES)) {
    test(`the diagnosis identifies the bug ${name}`, () => {
      const outcome = outcomes.get(name) ?? assert.fail(`${name} has not run`);
      assert.ok(
        isNamed(outcome, named),
        JSON.stringify({ failed: outcome.failed, causes: outcome.result.causes }, null, 2),
      );
    });
  }

  for (const name of Object.keys(CORRECT)) {
    test(`the diagnosis reports no bug in a correct replica that is ${name}`, () => {
      const { failed, result } = outcomes.get(name) ?? assert.fail(`${name} has not run`);
      assert.deepEqual(failed, []);
      for (const { kind = "", text } of result.causes ?? [])
        assert.match(kind, /^(?:unknown|duplicate|too-many|requests-dropped|protocol)/, text);
    });
  }
});

/** Whether the run failed, and its first cause matches `named`. */
function isNamed(outcome: CaseResult | undefined, named: RegExp): boolean {
  if (outcome === undefined || outcome.failed.length === 0) return false;
  return outcome.result.causes?.slice(0, 1).some(({ kind, text }) => named.test(`${kind}: ${text}`)) ?? false;
}

function raft(mistake: string, events: readonly object[]): Case {
  const program = fileURLToPath(new URL("../replicas/raft.py", import.meta.url));
  const config = { start_wait: 5, lifetime: 8, replicas: 5, requests: 160, mix: 0.5, max_packets: 20_000, events };
  return { replica: `python3 "${program}" ${mistake}`, config };
}
