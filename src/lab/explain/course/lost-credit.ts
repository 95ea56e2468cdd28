// Explains the metrics in which a run that passed has missed full credit.
import type { RecordedAnswer } from "../recording/operations.ts";
import type { Recording } from "../recording/recording.ts";
import { count, durationText, seconds } from "../text/words.ts";
import { mostCommon, type RuleFinding } from "./finding.ts";
import { messageCount } from "./processes.ts";
import { answeredOperations, requestLabel } from "./replication.ts";
import { rankStalls } from "./stalls.ts";
import { leaderlessPeriods } from "./timers.ts";
import { failAnswers } from "./unanswered.ts";

/** A shorter time can be explained by the network and the processes alone. */
const TIMER_MS_MIN = 10;

export function lostCreditFindings(recording: Recording): readonly (RuleFinding | undefined)[] {
  const lost = (name: string): boolean | undefined =>
    recording.verdict?.scores?.some(({ metric, tier }) => metric === name && (tier === "partial" || tier === "none"));
  return [
    ...(lost("failures") ? [failAnswers(recording), ...rankStalls(recording, leaderlessPeriods(recording))] : []),
    lost("duplicates") ? duplicateResponses(recording) : undefined,
    lost("total_msgs") ? messageCount(recording) : undefined,
    lost("median_latency") ? slowResponses(recording) : undefined,
  ];
}

/** Reports the most common way in which a request got a second response. */
function duplicateResponses({ operations }: Recording): RuleFinding | undefined {
  const repeated = operations.all.flatMap(({ attempts }) =>
    attempts.flatMap(({ answers: [first, second] }) =>
      first && second ? { first, second, ...classifyDuplicate(first, second) } : [],
    ),
  );
  const same = mostCommon(repeated, ({ words }) => words);
  if (same[0] === undefined) return undefined;
  const { first, second, words, advice } = same[0];
  const textOf = ({ from, type, at }: RecordedAnswer) => `${from} responded with "${type}" at ${seconds(at)}`;
  return {
    kind: "duplicate-responses",
    title: `${count(repeated.length, "request")} got more than one response`,
    proof: `For ${same.length} of them, ${words}. For example, ${textOf(first)}, and ${textOf(second)}.`,
    steps: [
      { event: first.event, name: "Response", text: `${textOf(first)}.` },
      { event: second.event, name: "Duplicate", text: `${textOf(second)}.`, isBroken: true },
    ],
    replicas: [first.from, second.from],
    advice,
  };
}

function classifyDuplicate(first: RecordedAnswer, second: RecordedAnswer): { words: string; advice?: string } {
  if (first.from === second.from) return { words: "the same replica responded twice" };
  if ([first, second].some(({ from, leader, type }) => type === "ok" && leader !== from)) {
    const advice = "Let only one replica respond to a request. A follower applies entries without responding.";
    return { words: 'an "ok" came from a replica that did not name itself as the leader', advice };
  }
  const advice = "After a change of leader, respond only to the requests that no other replica has responded to.";
  return { words: "two replicas responded", advice };
}

/** Reports the median time that puts and gets took at the replica that acknowledged them. */
function slowResponses(recording: Recording): RuleFinding | undefined {
  const medians = (["put", "get"] as const).flatMap((name) => {
    const times = answeredOperations(recording, name)
      .map((operation) => ({ name, operation, ms: operation.ok.at - (operation.attempts.at(-1)?.at ?? 0) }))
      .toSorted((one, other) => one.ms - other.ms);
    return times[times.length >> 1] ?? [];
  });
  const [slowest] = medians.toSorted((one, other) => other.ms - one.ms);
  if (slowest === undefined) return undefined;
  const { name, operation, ms } = slowest;
  const text = `${operation.ok.from} acknowledged the ${name} ${requestLabel(operation)} after ${durationText(ms)}.`;
  return {
    kind: "unknown",
    title: "The median latency was too high for full credit",
    proof: medians.map((each) => `The median ${each.name} took ${durationText(each.ms)}.`).join(" "),
    steps: [{ event: operation.ok.event, since: operation.ok.at - ms, name: "Slow", text }],
    candidates: ms < TIMER_MS_MIN ? [] : ["waits-for-timer"],
    mayBeLoad: true,
  };
}
