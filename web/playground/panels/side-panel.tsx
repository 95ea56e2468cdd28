// The side panel: the events around the displayed time, their causes, and the branches.
import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import {
  type Explanation,
  type NarrationLine,
  narrate,
  type Question,
  type Recording,
  type Story,
  why,
} from "../../../src/lab/explain/index.ts";
import { Causes } from "../../shared/causes.tsx";
import { PhraseText } from "../../shared/words.tsx";
import { demonstrationOf } from "../bugs/demonstrations.ts";
import { plantedBugNamed } from "../bugs/planted-bugs.ts";
import { planKey } from "../plan.ts";
import type { Branch, Playground } from "../playground.ts";
import { isHousekeeping } from "../stage/log-columns.ts";
import { candidateOf, type Moment } from "../stage/moment.ts";
import type { Selection } from "../suggestions.ts";
import { describeAction } from "../user-actions.ts";
import { relativeTime } from "./relative-time.ts";
import { type RunFiles, RunSettingsPanel } from "./run-settings.tsx";

/** The span of the run that is listed around the displayed time. */
const BEFORE_MS = 4000;
const AFTER_MS = 3000;
const LINES_BEFORE = 2;
const LINES_AFTER = 3;

/** The step that the visitor has clicked. Its explanation stays until the run, the time or the selection changes. */
interface FollowedStep {
  readonly explanation: Explanation | Story;
  readonly recording: Recording;
  readonly at: number;
  readonly selection: Selection | undefined;
}

export function SidePanel({
  playground,
  moment,
  selection,
  files,
  brokenRuleStory,
  children,
}: {
  readonly playground: Playground;
  readonly moment: Moment;
  readonly selection: Selection | undefined;
  readonly files: RunFiles;
  /** The explanation of the invariant violation, from that violation onwards. */
  readonly brokenRuleStory: Story | undefined;
  /** Content for the top of the panel, such as the list of lessons. */
  readonly children?: ComponentChildren;
}): JSX.Element {
  const { recording, branches, plan } = playground;
  const explained = useExplanation(recording, moment, selection);
  // A broken rule is shown with its causes.
  const current = selection === undefined && brokenRuleStory !== undefined ? brokenRuleStory : explained;
  const [followed, follow] = useState<FollowedStep>();
  const isAtStep = followed?.recording === recording && followed.at === moment.at && followed.selection === selection;
  const explanation = isAtStep ? followed.explanation : current;
  const isStory = explanation !== undefined && "badge" in explanation;
  const goTo = (event: number) => playground.goTo(recording.event(event).at);
  const reasons = explanation && (
    <section class={isStory ? "why story" : "why"}>
      <h2>
        <PhraseText phrase={explanation.question} />
      </h2>
      <Causes
        steps={explanation.steps}
        withTimes={isStory}
        goTo={(event) => {
          playground.isPlaying = false;
          goTo(event);
          follow({ explanation, recording, selection, at: playground.at });
        }}
      />
    </section>
  );
  return (
    <aside class="panel side" aria-label="Explanation">
      {children !== undefined && <div class="tutor">{children}</div>}
      <div class="told">
        {isStory && reasons}
        <section>
          <h2>What happens</h2>
          <EventList
            recording={recording}
            moment={moment}
            goTo={goTo}
            isWatching={plan.acts.some(({ verb }) => verb === "watch")}
            linesAfter={playground.isFutureHidden ? 0 : LINES_AFTER}
          />
        </section>
        {!isStory && reasons}
        {(branches.length > 1 || plan.opened !== undefined) && <Branches playground={playground} />}
        <RunSettingsPanel playground={playground} files={files} />
      </div>
    </aside>
  );
}

/** The runs that the visitor has seen, and how each turned out. */
function Branches({ playground }: { readonly playground: Playground }): JSX.Element {
  const { branches, plan, recording } = playground;
  // Memoized, because computing an outcome may scan much of the run.
  const outcomes = useMemo(
    () => branches.map((branch) => playground.outcomeOf(branch)),
    [plan, recording, recording.eventCount],
  );
  return (
    <section class="branches">
      <h2>Branches</h2>
      <ol>
        {branches.map((branch, index) => (
          <li key={planKey(branch.plan)}>
            <button
              type="button"
              class="branch"
              aria-current={branch.plan === plan}
              onClick={() => playground.open(branch.plan, branch.at)}
            >
              <span class="name">{branchName(branch, branches)}</span>
              <span class="outcome">{outcomes[index]}</span>
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** Names a branch after its actions, such as "Crash a1". The seed is added if the branches' settings differ. */
function branchName({ plan }: Branch, branches: readonly Branch[]): string {
  const { seed, size, acts, opened, bug } = plan;
  const demonstration = demonstrationOf(plan);
  const injectedBug = plantedBugNamed(demonstration?.bug ?? bug);
  if (injectedBug !== undefined && (demonstration !== undefined || acts.length === 0))
    return bug === undefined ? `Without the bug: ${injectedBug.title}` : injectedBug.title;
  const hasSameSettings = branches.every((other) => other.plan.seed === seed && other.plan.size === size);
  // Faults usually distinguish branches better than the clients' requests do.
  const faults = acts.filter(({ verb }) => !/^(put|get|swap|watch|renew)$/.test(verb));
  const listed = faults.length > 0 ? faults : acts;
  const summary = listed.length === 0 ? "No changes" : listed.map(describeAction).join(", ");
  // Capitalize the first word, unless it is a member name.
  const text = /^[a-z]\d/.test(summary) ? summary : `${summary[0]?.toUpperCase()}${summary.slice(1)}`;
  if (opened !== undefined && acts.length === 0) return "Loaded from a file";
  return `${text}${bug === undefined ? "" : ", with the bug"}${hasSameSettings ? "" : `, seed ${seed}`}`;
}

function EventList({
  recording,
  isWatching,
  linesAfter,
  moment: { at },
  goTo,
}: {
  readonly recording: Recording;
  readonly isWatching: boolean;
  readonly linesAfter: number;
  readonly moment: Moment;
  readonly goTo: (event: number) => void;
}): JSX.Element {
  const second = Math.floor(at / 1000) * 1000;
  const lines = useMemo(() => {
    if (recording.eventCount === 0) return [];
    const to = recording.eventAt(second + 1000 + AFTER_MS);
    // Widen the range until it includes a past event, which may be far back after an idle period.
    for (let beforeMs = BEFORE_MS; ; beforeMs *= 4) {
      const from = recording.eventAt(second - beforeMs);
      const listed = narrate(recording, { from, to }).filter((line) => isOfInterest(recording, line));
      const found = [...listed, ...clientRemarks(recording, { from, to, isWatching })];
      if (beforeMs >= second || found.some((line) => line.at <= second))
        return found.toSorted((one, other) => one.event - other.event);
    }
  }, [recording, recording.eventCount, second, isWatching]);
  const current = lines.findLastIndex((line) => line.at <= at);
  const first = Math.max(0, current - LINES_BEFORE);
  const shown = lines.slice(first, current + 1 + linesAfter);
  if (shown.length === 0) return <p class="quiet">Nothing yet.</p>;
  return (
    <ol class="happenings">
      {shown.map((line, index) => {
        const position = first + index;
        const time = relativeTime(position, current);
        return (
          <li key={`${line.event}/${position}`} data-time={time} aria-current={time === "now" || undefined}>
            <button type="button" class="happening" onClick={() => goTo(line.event)}>
              <span class="at">{(line.at / 1000).toFixed(3)}</span>
              <span>
                <PhraseText phrase={line.text} />
              </span>
            </button>
          </li>
        );
      })}
    </ol>
  );
}

/**
 * The notifications of lock holders and watchers. A watcher always runs, but is listed only if the visitor started a
 * watch.
 */
function clientRemarks(
  recording: Recording,
  { from, to, isWatching }: { readonly from: number; readonly to: number; readonly isWatching: boolean },
): readonly NarrationLine[] {
  const remarks: NarrationLine[] = [];
  for (let event = from; event <= to; event++) {
    const remark = recording.event(event);
    if (remark.type !== "annotation" || remark.topic !== "client") continue;
    if (isWatching || !remark.text.startsWith("w1 ")) remarks.push({ event, at: remark.at, text: [remark.text] });
  }
  return remarks;
}

/** Housekeeping entries are not listed. */
function isOfInterest(recording: Recording, { event }: NarrationLine): boolean {
  const traced = recording.event(event);
  if (traced.type !== "state" || traced.role !== undefined) return true;
  const appended = traced.log?.flatMap((change) => (change.kind === "append" ? change.entries : [])) ?? [];
  const committed = recording.entries
    .committedBy(event)
    .flatMap((commit) => recording.entries.origin(commit)?.entry ?? []);
  const entries = [...appended, ...committed];
  return entries.length === 0 || entries.some((entry) => !isHousekeeping(entry));
}

function useExplanation(
  recording: Recording,
  moment: Moment,
  selection: Selection | undefined,
): Explanation | undefined {
  const question = questionAbout(recording, moment, selection);
  return useMemo(
    () => (question === undefined ? undefined : why(recording, question)),
    [recording, question && JSON.stringify(question)],
  );
}

/** Chooses what to explain: the selection, or by default the role of the leader or a candidate. */
function questionAbout(recording: Recording, moment: Moment, selection: Selection | undefined): Question | undefined {
  const { event, leader } = moment;
  if (event === 0) return undefined;
  switch (selection?.kind) {
    case "member":
      return { kind: "role", replica: selection.member, event };
    case "entry":
      return { kind: "entry", replica: selection.member, index: selection.index, event };
    case "message": {
      const row = recording.messages.rowOf(selection.id);
      return row === undefined ? undefined : { kind: "event", event: recording.messages.sent.values[row] ?? 1 };
    }
    default: {
      const replica = leader ?? candidateOf(moment);
      return replica === undefined ? undefined : { kind: "role", replica, event };
    }
  }
}
