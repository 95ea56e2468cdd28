// The result of a diagnosis rule (a finding), and its conversion to the Cause that reports show.

import type { RequestAttempt, TracedOperation } from "../recording/operations.ts";
import { isAppend } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import type { StoryStep } from "../story-parts.ts";
import { say } from "../text/phrase.ts";
import type { Cause } from "./diagnosis.ts";
import { type CauseKind, isMistake, type MistakeKind, mistakeOf } from "./mistakes.ts";

/**
 * `title`, `proof` and `steps` must be true of every implementation that could have produced the trace. Anything
 * uncertain belongs in `evidence`.
 */
export interface RuleFinding {
  readonly kind: CauseKind;
  readonly title: string;
  readonly proof: string;
  readonly steps: readonly (Moment | undefined)[];
  /** If present, `kind` is a guess, and this text explains why it is more likely than the `candidates`. */
  readonly evidence?: string;
  readonly candidates?: readonly MistakeKind[];
  /** The replicas whose logs are relevant. Default: all. */
  readonly replicas?: readonly string[];
  /** Overrides the default advice for `kind`, if there is any. */
  readonly advice?: string | undefined;
  /** The last lines that a crashed replica wrote to stderr. */
  readonly stderr?: readonly string[] | undefined;
  /** Whether machine load could produce the same finding with a correct replica. */
  readonly mayBeLoad?: boolean;
  /** Whether the finding holds only if votes and their terms were recognized correctly (ambiguous-messages.ts). */
  readonly interpretsVotes?: boolean;
  /** Set by guessed-fields.ts, not by the rules. */
  readonly reliesOnGuessedFields?: boolean;
}

/** A request that never got an `ok`, and its last attempt. */
export interface UnansweredRequest {
  readonly request: TracedOperation;
  readonly last: RequestAttempt;
}

/** A finding that can leave requests unanswered. */
export interface StallFinding extends RuleFinding {
  readonly explains: (unanswered: UnansweredRequest) => boolean;
}

/** A finding with the requests that it explains. */
export interface FindingWithRequests extends RuleFinding {
  readonly requests: readonly UnansweredRequest[];
}

export interface RankedFinding extends RuleFinding {
  /** The number of wrong or missing answers that it explains. */
  readonly failedRequests: number;
}

export interface Moment {
  readonly event: number;
  readonly name: string;
  readonly text: string;
  readonly isBroken?: boolean;
  /** The rows of the messages to highlight. Default: the first copy of the event's message. */
  readonly messages?: readonly number[];
  /** The time in ms at which the moment began, if that is before its event. */
  readonly since?: number | undefined;
}

/** The maximum number of moments that a cause shows. */
export const STEPS_MAX = 5;

/** The time shown around a step, and around a cause in the log. */
const STEP_MARGIN_MS = 15;
const LOG_MARGIN_MS = 300;

type CauseFacts = Omit<Cause, "text" | "show">;

export function causeOf(recording: Recording, finding: RuleFinding): Cause {
  const { kind, title, proof, evidence, replicas = [], stderr = [] } = finding;
  const steps = storySteps(recording, finding);
  const guess =
    isMistake(kind) && evidence !== undefined ? { ...describeSuspicion(recording, kind), evidence } : undefined;
  const candidates = (finding.candidates ?? []).map((each) => ({ kind: each, ...describeSuspicion(recording, each) }));
  const advice = adviceFor(finding);
  const { at } = steps.find(({ isBroken }) => isBroken) ?? steps.at(-1) ?? { at: 0 };
  const certainty = guess === undefined ? "proven" : "guess";
  const cause: CauseFacts = {
    kind,
    certainty: kind === "unknown" ? "unknown" : certainty,
    title,
    proof,
    steps,
    ...(finding.reliesOnGuessedFields && { reliesOnGuessedFields: true }),
    ...(guess && { guess }),
    candidates,
    ...(advice && { advice }),
  };
  return {
    ...cause,
    text: causeText(cause),
    ...(stderr.length > 0 && { stderr }),
    show: { from: Math.max(0, at - LOG_MARGIN_MS), to: at + LOG_MARGIN_MS, replicas: [...new Set(replicas)].sort() },
  };
}

/** The last STEPS_MAX moments in order, one per event. */
function storySteps(recording: Recording, finding: RuleFinding): readonly StoryStep[] {
  return finding.steps
    .filter((moment) => moment !== undefined)
    .toSorted((one, other) => one.event - other.event)
    .filter(({ event }, index, all) => event !== all[index + 1]?.event)
    .slice(-STEPS_MAX)
    .map((moment) => toStoryStep(recording, moment));
}

/** Splits advice such as "Reset the timer (§5.2)." into its sentence and the section of the paper. */
function adviceFor({ kind, advice }: RuleFinding): Cause["advice"] {
  const defaultAdvice = isMistake(kind) ? mistakeOf(kind).advice : undefined;
  const [, text, section] = /^(.*?)(?: \(([^()]+)\))?\.$/.exec(advice ?? defaultAdvice ?? "") ?? [];
  if (text === undefined) return undefined;
  return { text: `${text}.`, ...(section && { rule: `Raft ${section}` }) };
}

function causeText({ kind, title, proof, guess, candidates, advice }: CauseFacts): string {
  const lines = [`${title}. ${proof}`];
  if (guess) lines.push(`Guess: ${guess.mistake}. ${guess.evidence} To check, ${guess.check}.`);
  if (kind === "unknown" && candidates.length > 0) lines.push("The messages don't show why.");
  for (const { mistake, check } of candidates) {
    lines.push(`${guess ? "Also possible" : "Possible"}: ${mistake}. To check, ${check}.`);
  }
  if (advice) {
    const section = advice.rule ? ` (${advice.rule})` : "";
    lines.push(`${guess ? "If the guess is right" : "To change"}: ${advice.text}${section}`);
  }
  return lines.join("\n");
}

/** Describes a suspected mistake, and how to check for it. */
function describeSuspicion(
  { peers }: Recording,
  kind: MistakeKind,
): { readonly mistake: string; readonly check: string } {
  const { mistake, step: defaultStep, check } = mistakeOf(kind);
  // If no leader was ever elected, `re-elect` cannot run, so suggest `elect`.
  const step = defaultStep === "re-elect" && !peers.some(isAppend) ? "elect" : defaultStep;
  return { mistake, check: step === undefined ? check : `run “keelson course steps ${step}”, or ${check}` };
}

function toStoryStep(recording: Recording, { text, since, ...moment }: Moment): StoryStep {
  const event = recording.event(moment.event);
  const { at } = event;
  const row = "id" in event ? recording.messages.rowOf(event.id) : undefined;
  const timeRange = { at, from: Math.max(0, (since ?? at) - STEP_MARGIN_MS), to: at + STEP_MARGIN_MS };
  return { ...(row !== undefined && { messages: [row] }), ...moment, ...timeRange, text: say`${text}` };
}

/** The first finding of each kind. Findings of unknown kind differ by their titles. */
export function distinctFindings<Finding extends RuleFinding>(
  findings: readonly (Finding | undefined)[],
): readonly Finding[] {
  const found = findings.filter((finding) => finding !== undefined);
  const groups = Map.groupBy(found, ({ kind, title }) => (kind === "unknown" ? title : kind));
  return [...groups.values()].flatMap((same) => same.slice(0, 1));
}

/** Returns the largest group of items with the same key. The first group wins a tie. */
export function mostCommon<T>(items: readonly T[], keyOf: (item: T) => unknown): readonly T[] {
  return [...Map.groupBy(items, keyOf).values()].toSorted((one, other) => other.length - one.length)[0] ?? [];
}
