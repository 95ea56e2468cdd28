// What a lesson is: a run with moments at which it asks first, and then shows.
import { defaultSettings, type Scenario } from "../../../src/simulator/index.ts";
import { type Plan, scenarioFor } from "../plan.ts";

export { actsFrom } from "../acts.ts";

export interface Lesson {
  /** In the address: "#lesson=split-vote". */
  readonly name: string;
  readonly title: string;
  readonly plan: Plan;
  readonly questions: readonly LessonQuestion[];
}

export interface LessonQuestion {
  /** The moment at which it is asked, virtual ms. */
  readonly at: number;
  readonly question: string;
  /** The first one is right; the page mixes them. */
  readonly answers: readonly [string, string, ...string[]];
  /** The run is shown up to here; then comes the reason. */
  readonly until: number;
  readonly reason: string;
  /** Where the paper says so. */
  readonly rule: string;
}

/** Five members whose messages carry one entry at most, so that one can see how far each entry is. */
export function withSingleEntries(seed: string): Scenario {
  const { settings, ...rest } = scenarioFor({ seed, size: 5, acts: [] }, defaultSettings.safetyMs);
  return { ...rest, settings: { ...settings, raft: { ...settings.raft, entriesPerMessageMax: 1 } } };
}
