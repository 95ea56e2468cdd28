// The result of one rule of the diagnosis, and its form as a cause.

import type { Recording } from "../recording/recording.ts";
import type { StoryStep } from "../story-parts.ts";
import { say } from "../text/phrase.ts";
import type { Cause } from "./diagnosis.ts";
import { type CauseKind, isMistake, MISTAKES, type MistakeKind } from "./mistakes.ts";

/** `title`, `proof` and `steps` must hold for every replica that can have produced the trace. All else goes into `evidence`. */
export interface RuleFinding {
  readonly kind: CauseKind;
  readonly title: string;
  readonly proof: string;
  readonly steps: readonly (Moment | undefined)[];
  /** Makes `kind` a guess: the reason to prefer it to the `candidates`. */
  readonly evidence?: string;
  readonly candidates?: readonly MistakeKind[];
  /** The replicas whose log shows it; all, if absent. */
  readonly replicas?: readonly string[];
}

export interface Moment {
  readonly event: number;
  readonly name: string;
  readonly text: string;
  readonly isBroken?: boolean;
}

const STEPS_MAX = 5;

/** The time shown around a step, and around a cause in the log. */
const STEP_MS = 15;
const LOG_MS = 300;

export function causeOf(recording: Recording, finding: RuleFinding): Cause {
  const { kind, title, proof, evidence, replicas = [] } = finding;
  const steps = finding.steps
    .filter((moment) => moment !== undefined)
    .toSorted((one, other) => one.event - other.event)
    .filter(({ event }, place, all) => event !== all[place + 1]?.event)
    .slice(-STEPS_MAX)
    .map((moment) => stepOf(recording, moment));
  const known = isMistake(kind) ? MISTAKES[kind] : undefined;
  const guess = known && evidence !== undefined ? { mistake: known.mistake, evidence, check: known.check } : undefined;
  const candidates = (finding.candidates ?? []).map((each) => ({ kind: each, ...MISTAKES[each] }));
  const [, text, section] = /^(.*?)(?: \(([^()]+)\))?\.$/.exec(known?.advice ?? "") ?? [];
  const advice = known && { text: `${text}.`, ...(section && { rule: `Raft ${section}` }) };
  const [other, change] = guess ? ["Also possible", "If the guess is right"] : ["Possible", "To change"];
  const lines = [
    `${title}. ${proof}`,
    guess && `Guess: ${guess.mistake}. ${guess.evidence} To check, ${guess.check}.`,
    kind === "unknown" && "The messages don't show why.",
    ...candidates.map(({ mistake, check }) => `${other}: ${mistake}. To check, ${check}.`),
    advice && `${change}: ${advice.text}${advice.rule ? ` (${advice.rule})` : ""}`,
  ];
  const { at } = steps.find(({ isBroken }) => isBroken) ?? steps.at(-1) ?? { at: 0 };
  return {
    kind,
    certainty: kind === "unknown" ? "unknown" : guess ? "guess" : "proven",
    title,
    proof,
    steps,
    ...(guess && { guess }),
    candidates,
    ...(advice && { advice }),
    text: lines.filter((line) => typeof line === "string").join("\n"),
    show: { from: Math.max(0, at - LOG_MS), to: at + LOG_MS, replicas: [...new Set(replicas)].sort() },
  };
}

function stepOf(recording: Recording, { text, ...moment }: Moment): StoryStep {
  const event = recording.event(moment.event);
  const { at } = event;
  const row = "id" in event ? recording.messages.rowOf(event.id) : undefined;
  const shown = { at, from: Math.max(0, at - STEP_MS), to: at + STEP_MS };
  return { ...moment, ...shown, ...(row !== undefined && { messages: [row] }), text: say`${text}` };
}

/** The largest group of items with the same key; of equal ones the first. */
export function mostCommon<T>(items: readonly T[], keyOf: (item: T) => unknown): readonly T[] {
  return [...Map.groupBy(items, keyOf).values()].toSorted((one, other) => other.length - one.length)[0] ?? [];
}
