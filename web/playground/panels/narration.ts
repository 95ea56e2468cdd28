// Chooses the headline for the displayed time. A user-visible failure takes precedence over ordinary events.
import { useMemo } from "preact/hooks";
import { type Headline, headline, type Story, violationStory } from "../../../src/lab/explain/index.ts";
import { type Anomaly, findAnomalies } from "../bugs/anomalies.ts";
import { demonstrationOf, stepsOf } from "../bugs/demonstrations.ts";
import type { Plan } from "../plan.ts";
import type { Playground } from "../playground.ts";
import { withoutHousekeeping } from "../stage/log-columns.ts";
import type { Moment } from "../stage/moment.ts";

export interface Narration {
  /** Undefined before the run has begun. */
  readonly headline: Headline | undefined;
  /** A label such as "Lost write" or "Rule broken: fresh reads", shown from the first violation onwards. */
  readonly badge: string | undefined;
  /** The explanation of the first violation, from that violation onwards. */
  readonly broken: Story | undefined;
  /** The user-visible failures up to the displayed time. */
  readonly harms: readonly Anomaly[];
}

export function useNarration({ recording, plan }: Playground, { event, at }: Moment): Narration {
  const [first] = recording.violations;
  const isBroken = first !== undefined && first.event <= event;
  // Every user-visible failure implies an invariant violation, so skip the search until there is one.
  const analysis = useMemo(
    () => (isBroken ? { story: violationStory(recording), harms: findAnomalies(recording) } : undefined),
    [recording, recording.eventCount, isBroken],
  );
  const eventHeadline = useMemo(
    () => (event === 0 ? undefined : withoutHousekeeping(headline(recording, event))),
    [recording, event],
  );
  const anomalies = analysis?.harms.filter((each) => each.event <= event) ?? [];
  const [anomaly] = anomalies;
  return {
    headline: anomaly ?? (eventHeadline && withDemoCaption(eventHeadline, plan, at)),
    badge: anomaly?.name ?? analysis?.story?.badge,
    broken: analysis?.story,
    harms: anomalies,
  };
}

/**
 * Replaces the headline's second line with the current caption in a demonstration, and otherwise omits it if a bug is
 * injected. The default line describes what correct Raft does next, which may then be wrong.
 */
function withDemoCaption(base: Headline, plan: Plan, at: number): Headline {
  const hasBug = plan.bug !== undefined;
  const demonstration = demonstrationOf(plan);
  const [, step] = (demonstration && stepsOf(demonstration, hasBug).findLast(([from]) => from <= at)) ?? [];
  if (step !== undefined) return { title: base.title, detail: [step] };
  return hasBug ? { title: base.title } : base;
}
