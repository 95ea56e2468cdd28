// The story of a violation that the simulator or a replica reported.

import { ASSERTION_PREFIX } from "../../../base/index.ts";
import { findRule, type StoryKind } from "../../rules/index.ts";
import type { TraceEvent, TraceNodeId, ViolationEvent } from "../../trace/index.ts";
import { checkResponses } from "../legal-order.ts";
import type { Recording } from "../recording/recording.ts";
import type { Story, StoryStep } from "../story-parts.ts";
import { eventText } from "../text/event-text.ts";
import { type Phrase, say, strong } from "../text/phrase.ts";
import { causalChain } from "../why/causes.ts";
import type { ExplanationStep } from "../why/question.ts";
import { answerStory, duplicateStory } from "./answer-story.ts";
import { entryStory } from "./entry-story.ts";
import { readStory } from "./read-story.ts";
import { stallStory } from "./stall-story.ts";
import { type BrokenRule, brokenStep, type DraftStep, type StoryDraft } from "./story-draft.ts";
import { thrownStory } from "./thrown-story.ts";
import { voteStory } from "./vote-story.ts";

const STEPS_MAX = 5;

const DRAFTERS: Readonly<Record<StoryKind, (recording: Recording, broken: BrokenRule) => StoryDraft | undefined>> = {
  election: voteStory,
  vote: voteStory,
  entry: entryStory,
  "old-term-commit": entryStory,
  "minority-commit": entryStory,
  read: readStory,
  answer: answerStory,
  duplicate: duplicateStory,
  stall: stallStory,
};

/** `first` is the violation to explain; by default the first one in the trace. */
export function violationStory(
  recording: Recording,
  first: Pick<BrokenRule, "event" | "violation"> | undefined = recording.violations[0],
): Story | undefined {
  if (first === undefined) return undefined;
  const { violation } = first;
  const rule = findRule(violation.rule);
  const words = rule?.words;
  const broken: BrokenRule = { ...first, replicas: replicasIn(recording, violation), rule };
  const draft = specificStory(recording, broken) ?? chainStory(recording, broken);
  const toChange = draft.toChange ?? (words && say`${words.toChange}`);
  const detail = draft.detail ?? (words === undefined ? reportedDetail(broken) : say`${words.harm}`);
  return {
    badge:
      draft.badge ??
      (violation.oracle === "assertion" ? "Program error" : `Rule broken: ${words?.name ?? violation.rule}`),
    title: draft.title ?? defaultTitle(broken),
    ...(detail && { detail }),
    question: draft.question ?? say`How did it come to this?`,
    steps: withTimeRanges(draft.steps),
    ...(toChange && { toChange: { text: toChange, ...(words?.paper !== undefined && { rule: words.paper }) } }),
    ...(rule?.isAboutAnswers && checkResponses(recording)),
  };
}

/** Undefined if the rule has no story of its own, or the trace lacks the events for it. */
function specificStory(recording: Recording, broken: BrokenRule): StoryDraft | undefined {
  if (broken.violation.oracle === "test") return thrownStory(recording, broken);
  const kind = broken.rule?.story;
  return kind === undefined ? undefined : DRAFTERS[kind](recording, broken);
}

/** Whether the rule is the invariant of an `assert`, which says what should have been true. */
function isFailedAssertion({ oracle, rule, detail }: ViolationEvent): boolean {
  return oracle === "assertion" && detail.endsWith(ASSERTION_PREFIX + rule);
}

function defaultTitle({ violation, replicas: [replica], rule }: BrokenRule): Phrase {
  const words = rule?.words;
  if (isFailedAssertion(violation)) return say`A member stopped because an invariant was violated: ${violation.rule}`;
  if (violation.oracle === "assertion") return say`A member stopped with an error: ${violation.rule}`;
  if (words === undefined) return say`Invariant violated: ${violation.rule}`;
  return say`${replica ?? "A member"} ${words.did}`;
}

/** The violation's detail, unless it repeats the title, followed by the meaning of a declared rule. */
function reportedDetail({ violation, rule }: BrokenRule): Phrase | undefined {
  const repeatsTitle = shortDetail(violation) === violation.rule || isFailedAssertion(violation);
  const sentences = repeatsTitle ? [] : [`${shortDetail(violation)}.`];
  if (rule !== undefined) sentences.push(`The rule: ${rule.meaning}`);
  return sentences.length === 0 ? undefined : say`${sentences.join(" ")}`;
}

/** The first line of a violation's detail, without its dumps of stores and members. */
function shortDetail({ detail }: ViolationEvent): string {
  const [line = ""] = detail.split("\n");
  return line
    .replace(/: \[.*$/, " differs from the others")
    .replace(/: \S+ (?:down|leader|follower|learner|candidate|pre-candidate)\b.*$/, "")
    .replace(/\.$/, "");
}

/** The default story: the causal chain of the replica's last event before the violation. */
function chainStory(recording: Recording, broken: BrokenRule): StoryDraft {
  const { event, violation, replicas } = broken;
  const { oracle } = violation;
  // The latest events do not explain a state divergence, or a violation that names no replica.
  const hasRecentCause = oracle !== "state-hash" && (replicas.length > 0 || oracle === "assertion");
  const last = hasRecentCause ? lastEventBefore(recording, event, replicas) : undefined;
  const chain = last === undefined ? [] : causalChain(recording, last, { max: STEPS_MAX - 1 }).toReversed();
  const steps = chain.map((number): DraftStep => {
    const { at, type } = recording.event(number);
    return { event: number, at, name: STEP_NAMES[type] ?? "Before", text: eventText(recording, number) };
  });
  const before = steps.length > 0 ? steps : lifecycleSteps(recording, event, replicas);
  return { steps: [...before, brokenStep(broken, say`${strong(shortDetail(violation))}`)] };
}

/** A replica's last restarts, crashes and installed snapshots, which can make its state differ from the others'. */
function lifecycleSteps(recording: Recording, event: number, [replica]: readonly TraceNodeId[]): readonly DraftStep[] {
  const steps: DraftStep[] = [];
  for (let number = event - 1; number >= 1 && steps.length < 3; number--) {
    const each = recording.event(number);
    if (!("replica" in each) || (replica !== undefined && each.replica !== replica)) continue;
    const base = { event: number, at: each.at };
    if (each.type === "restart") steps.push({ ...base, name: "Restart", text: eventText(recording, number) });
    if (each.type === "kill" || each.type === "crash")
      steps.push({ ...base, name: "Crash", text: eventText(recording, number) });
    const received = each.type === "state" ? each.log?.find((change) => change.kind === "compact") : undefined;
    if (received?.kind === "compact" && each.type === "state" && each.log?.[0]?.kind === "truncate") {
      steps.push({
        ...base,
        name: "Snapshot",
        text: say`${each.replica} installed a snapshot up to entry ${received.to}`,
      });
    }
  }
  return steps.toReversed();
}

const STEP_NAMES: Readonly<Record<string, string>> = {
  send: "Sent",
  deliver: "Received",
  state: "Changed",
  persist: "Disk",
  timer: "Timer",
  restart: "Restart",
  "client-invoke": "Request",
};

/** The last event of the first named replica, or of any replica if none is named. */
function lastEventBefore(recording: Recording, event: number, [replica]: readonly TraceNodeId[]): number | undefined {
  for (let number = event - 1; number >= 1; number--) {
    const owner = eventOwner(recording.event(number));
    if (owner === undefined || !recording.replicas.includes(owner)) continue;
    if (replica === undefined || owner === replica) return number;
  }
  return undefined;
}

/** The replica or client at which an event happens. */
function eventOwner(event: TraceEvent): TraceNodeId | undefined {
  if (event.type === "annotation") return undefined;
  if (event.type === "send") return event.from;
  if (event.type === "deliver") return event.to;
  return "replica" in event ? event.replica : undefined;
}

/** The last STEPS_MAX steps, each with the time range that a page shows for it. */
function withTimeRanges(steps: readonly DraftStep[]): readonly StoryStep[] {
  const last = steps.slice(-STEPS_MAX);
  return last.map((step, index) => {
    const next: ExplanationStep | undefined = last[index + 1];
    return {
      ...step,
      from: Math.max(0, step.at - 20),
      to: Math.max(step.at + 5, Math.min(step.at + 30, next?.at ?? step.at)),
    };
  });
}

/**
 * Matches violation details that name the faulty replica second: "... of n2 changed n3", "lost touch with the leader
 * n5".
 */
const CULPRIT = /(?:changed|touch with the leader) ([\w-]+)/;

/** Returns the replicas that a violation mentions, starting with the faulty replica. */
function replicasIn(recording: Recording, { replica, detail }: ViolationEvent): readonly TraceNodeId[] {
  const words = [...(replica === undefined ? [] : [replica]), ...detail.split(/[^\p{L}\p{N}_-]+/u)];
  const [, culprit] = CULPRIT.exec(detail) ?? [];
  const named = new Set([culprit ?? "", ...words].filter((word) => recording.replicas.includes(word)));
  return [...named];
}
