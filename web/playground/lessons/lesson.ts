// The form of a lesson: a run with captions, and questions about its next moments. test/web/lessons.e2e.test.ts checks
// the texts against the run.
import { defaultSettings, type Scenario } from "../../../src/lab/simulator/index.ts";
import { type Plan, scenarioFor } from "../plan.ts";

export interface Lesson {
  /** Identifies the lesson in the URL, as in "#lesson=split-vote". */
  readonly name: string;
  /** Shown beside the questions, so it names the situation and not the outcome. */
  readonly title: string;
  readonly plan: Plan;
  readonly questions: readonly [LessonQuestion, ...LessonQuestion[]];
}

/** Times are virtual ms, in this order: the story's captions, `at`, `until`. */
export interface LessonQuestion {
  /** The captions shown while the run plays up to the question. */
  readonly story: readonly Caption[];
  /** The run stops here until the visitor answers. */
  readonly at: number;
  readonly question: string;
  readonly answers: readonly string[];
  /** The index of the correct answer. */
  readonly correct: number;
  /** After the answer the run plays up to here, and the reason appears. */
  readonly until: number;
  readonly reason: string;
  /** The source of the rule. */
  readonly rule: string;
}

/** A sentence about the run from `at` up to the next caption or the question. */
export interface Caption {
  readonly at: number;
  readonly text: string;
}

/** Five members that send at most one entry per message, so that each entry's progress is visible. */
export function withSingleEntries(seed: string): Scenario {
  const { settings, ...rest } = scenarioFor({ seed, size: 5, acts: [] }, defaultSettings.safetyMs);
  return { ...rest, settings: { ...settings, raft: { ...settings.raft, entriesPerMessageMax: 1 } } };
}
