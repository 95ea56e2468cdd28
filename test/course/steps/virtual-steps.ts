// Runs steps in virtual time, on the test replica or on Keelson's own replica.
import assert from "node:assert/strict";
import { runAllSteps } from "../../../src/base/index.ts";
import { CourseReplica, courseSettings } from "../../../src/course/replica/index.ts";
import { runEventOf } from "../../../src/course/runner/index.ts";
import { VirtualHost, type VirtualHostOptions } from "../../../src/course/runner/virtual-host.ts";
import type { Attempt } from "../../../src/course/steps/attempt.ts";
import { STEPS, type Step } from "../../../src/course/steps/index.ts";
import { decideVerdict } from "../../../src/course/steps/step-verdict.ts";
import { StepWorld } from "../../../src/course/steps/step-world.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";
import { Codec, DIALECTS, type DialectName } from "../planted/dialects.ts";
import type { Deviation, Mistake, RareMistake } from "../planted/mistakes.ts";
import { type Design, emptyDisk, PlantedReplica } from "../planted/replica.ts";

/** Creates the replicas of one attempt. */
export type Replicas = () => Omit<VirtualHostOptions, "seed">;

/** The step that tests for each mistake. No step restarts a replica. */
export const STEP_OF: Readonly<Record<Exclude<Mistake, "forgets-on-restart"> | RareMistake, string>> = {
  "same-election-timeout": "elect",
  "ignores-votes": "elect",
  "sends-no-heartbeats": "heartbeat",
  "has-no-timers": "heartbeat",
  "needs-every-vote": "re-elect",
  "keeps-vote-in-new-term": "re-elect",
  "never-suspects-leader": "re-elect",
  "times-out-only-at-datagram": "follower-timer",
  "never-resets-timer": "stable-leader",
  "redirects-to-itself": "redirect",
  "answers-after-redirect": "redirect",
  "never-steps-down": "step-down",
  "accepts-older-terms": "step-down",
  "leads-with-minority": "minority-loses",
  "counts-older-votes": "late-vote",
  "counts-voter-twice": "late-vote",
  "keeps-first-value": "store",
  "never-answers-puts": "store",
  "applies-one-late": "store",
  "omits-value": "store",
  "answers-before-commit": "minority-waits",
  "commits-on-minority": "minority-waits",
  "needs-every-follower": "majority-suffices",
  "only-leader-applies": "survive",
  "votes-twice": "one-vote",
  "forgets-own-vote": "one-vote",
  "votes-for-outdated-log": "shorter-log",
  "never-backs-up": "catch-up",
  "accepts-gaps": "catch-up",
  "never-resends": "lost-messages",
  "sends-all-entries": "long-catch-up",
  "backs-up-slowly": "long-catch-up",
  "never-truncates": "conflict",
  "ignores-previous-term": "conflict",
  "applies-before-commit": "conflict",
  "compares-lengths": "older-log",
  "drops-held-requests": "held-requests",
  "reads-before-own-commit": "read-new-leader",
  "follower-answers-gets": "read-old-leader",
  "reads-without-majority": "read-old-leader",
  "commits-older-terms": "figure-8",
  "cuts-at-every-append": "late-append",
  "cuts-at-append-with-entries": "late-append",
  "stores-entry-twice": "late-append",
  "confirms-whole-log": "late-reply",
  "confirms-last-sent": "late-reply",
  "counts-older-replies": "late-reply",
  "drops-requests-without-leader": "no-leader",
  "winner-forgets-requests": "no-leader",
  "loser-forgets-requests": "no-leader",
};

export function stepNamed(name: string): Step {
  return STEPS.find((step) => step.name === name) ?? assert.fail(`there is no step ${name}`);
}

export function planted(dialect: DialectName, mistake?: Deviation, design?: Design): Replicas {
  return () => {
    const shared = { mistake, codec: new Codec(DIALECTS[dialect]), truth: { votes: [], elections: [], answers: [] } };
    return {
      hop: { base: 0.5, jitter: 1 },
      makeReplica: (options) => new PlantedReplica({ ...options, ...shared, ...design, disk: emptyDisk() }),
    };
  };
}

/**
 * Keelson's replica uses pre-vote and leases, sends each entry to only two followers, and starts an election early only
 * if a client is waiting.
 */
export const ownReplica: Replicas = () => ({
  tickMs: courseSettings.raft.tickMs,
  makeReplica: (options) => new CourseReplica(options),
});

/** Runs a step with its retries. `report` describes all attempts, for a failed assertion. */
export function runStep(
  step: Step,
  replicas: Replicas,
  { seed, observe }: { seed: number; observe?: (event: TraceEvent) => void },
) {
  const attempts: Attempt[] = [];
  const traces: TraceEvent[][] = [];
  for (;;) {
    const options = { seed: `${seed}/${step.name}/${attempts.length}`, attempt: attempts.length + 1 };
    const config = { name: step.name, step: step.name, replicas: 5 };
    const trace: TraceEvent[] = [runEventOf(config, { seed: options.seed, producer: "test" })];
    traces.push(trace);
    const record = (event: TraceEvent) => {
      trace.push(event);
      observe?.(event);
    };
    const world = new StepWorld<string>(step, { ...options, observe: record, observeMessage: record });
    new VirtualHost(world, { ...replicas(), ...options }).drive(world);
    attempts.push(runAllSteps(world.review(trace, () => trace.at(-1)?.at ?? 0)));
    const judgement = decideVerdict(attempts, step.attemptsMax);
    if (judgement === undefined) continue;
    return {
      ...judgement,
      attempts,
      traces,
      report: `${step.name}; replay: KEELSON_SEED=${seed} node --test ${process.argv[1]}\n${JSON.stringify(attempts, null, 2)}`,
    };
  }
}
