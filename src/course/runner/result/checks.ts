// The correctness checks that a run must pass: the original simulator's, and ours.
import type { CourseConfig } from "../config/config.ts";
import type { WorldOutcome } from "../world/world.ts";
import { checkOperations } from "./history.ts";
import type { Check, RunVerdict } from "./result.ts";

/** Runs all checks on a finished run, and returns the results in report order. */
export function checkRun(config: CourseConfig, outcome: WorldOutcome): Check[] {
  return [
    incorrectCheck(outcome),
    diedCheck(outcome),
    conductCheck(outcome),
    storedCheck(outcome),
    unansweredCheck("get", { config, outcome }),
    unansweredCheck("put", { config, outcome }),
    generatedCheck(config, outcome),
    floorCheck(config, outcome),
    linearizableCheck(outcome),
  ];
}

/** Returns the minimum number of messages needed to replicate the puts. The default is puts x replicas / 2. */
export function messageFloor({ requests, replicas, mix, tests }: CourseConfig): number {
  // Round away floating-point error: 500 x 5 x (1 - 0.2) / 2 must be 1000, not 1000.0000000000001.
  return Number((requests * replicas * (1 - mix) * (1 - tests.maximumAppendsBatchedFraction)).toFixed(6));
}

/** Verdict codes that have a dedicated check. All other failures are reported by the "conduct" check. */
const CODES_WITH_OWN_CHECK: ReadonlySet<RunVerdict["code"]> = new Set([
  "incorrect-message",
  "incorrect-answer",
  "not-utf8",
  "died",
  "never-said-hello",
  "message-before-hello",
]);

function incorrectCheck({ statistics, verdicts }: WorldOutcome): Check {
  const { incorrect, incorrectGets } = statistics;
  const offenders = describeFailures(verdicts, ["incorrect-message", "incorrect-answer", "not-utf8"]);
  return {
    name: "incorrect answers",
    passed: incorrect === 0,
    detail: [
      `${incorrect} incorrect messages, ${incorrectGets} of them gets with a wrong value; allowed 0`,
      ...offenders,
    ].join("\n"),
  };
}

function diedCheck({ statistics, verdicts }: WorldOutcome): Check {
  const offenders = describeFailures(verdicts, ["died", "never-said-hello", "message-before-hello", "not-utf8"]);
  return {
    name: "replicas died",
    passed: statistics.died === 0,
    detail: [`${statistics.died} replicas died; allowed 0`, ...offenders].join("\n"),
  };
}

function conductCheck({ verdicts }: WorldOutcome): Check {
  const offences = verdicts.filter(({ severity, code }) => severity === "failure" && !CODES_WITH_OWN_CHECK.has(code));
  return {
    name: "conduct",
    passed: offences.length === 0,
    detail:
      offences.length === 0 ? "no redirect storm, every replica exited on SIGTERM" : offences.map(describe).join("\n"),
  };
}

function storedCheck({ stored }: WorldOutcome): Check {
  return { name: "state stored", passed: stored > 0, detail: `${stored} puts acknowledged; at least 1 is needed` };
}

function unansweredCheck(
  type: "get" | "put",
  { config, outcome }: { config: CourseConfig; outcome: WorldOutcome },
): Check {
  const { statistics, scheduled } = outcome;
  const isGet = type === "get";
  const unanswered = isGet ? statistics.unansweredGets : statistics.unansweredPuts;
  const sent = isGet ? statistics.gets : statistics.puts;
  const { getsNotGenerated } = statistics;
  const replaced =
    isGet || getsNotGenerated === 0 ? "" : ` (${getsNotGenerated} in place of gets without a key to read)`;
  const planned = isGet ? scheduled.gets : scheduled.puts;
  const fraction = isGet ? config.tests.maximumGetFailFraction : config.tests.maximumPutFailFraction;
  return {
    name: `unanswered ${type}s`,
    passed: unanswered <= fraction * planned,
    detail: `${unanswered} of ${sent} sent${replaced}; allowed ${Math.floor(fraction * planned)}, which is ${percent(fraction)} of the ${planned} planned ${type}s`,
  };
}

function generatedCheck(config: CourseConfig, { statistics, scheduled, keylessGets }: WorldOutcome): Check {
  const { getsNotGenerated } = statistics;
  const fraction = config.tests.maximumGetGenerationFailFraction;
  const allowed = fraction * scheduled.gets;
  const passed = getsNotGenerated <= allowed;
  const configHint =
    !passed && keylessGets > allowed
      ? `. No replica can pass with this config and seed: ${keylessGets} of the gets come before their client's first put. Raise "requests", or lower "mix"`
      : "";
  return {
    name: "gets generated",
    passed,
    detail: `${getsNotGenerated} of ${scheduled.gets} gets had no acknowledged key to read; allowed ${percent(fraction)}${configHint}`,
  };
}

function floorCheck(config: CourseConfig, { statistics }: WorldOutcome): Check {
  const floor = messageFloor(config);
  return {
    name: "message floor",
    passed: statistics.totalMessages >= floor,
    detail: `${statistics.totalMessages} messages between replicas; at least ${floor} are needed to replicate the puts`,
  };
}

function linearizableCheck({ operations }: WorldOutcome): Check {
  const result = checkOperations(operations);
  const name = "linearizable";
  switch (result.verdict) {
    case "linearizable":
      return { name, passed: true, detail: `${operations.length} operations on ${result.parts} keys` };
    case "unknown":
      return { name, passed: false, detail: `inconclusive: ${result.reason}` };
    case "not-linearizable": {
      const [first] = result.violations;
      const count = `${result.violations.length} of ${result.parts} keys are not linearizable`;
      return { name, passed: false, detail: [count, first?.explanation ?? ""].join("\n") };
    }
  }
}

function describeFailures(verdicts: readonly RunVerdict[], codes: readonly RunVerdict["code"][]): string[] {
  return verdicts.filter(({ severity, code }) => severity === "failure" && codes.includes(code)).map(describe);
}

function describe({ replica, text, times }: RunVerdict): string {
  return `${replica === undefined ? "" : `${replica} `}${text}${times > 1 ? ` (${times} times)` : ""}`;
}

function percent(fraction: number): string {
  return `${Number((fraction * 100).toFixed(4))} %`;
}
