// The headline above a run, with its verdict and the reasons for a failure.
import type { JSX } from "preact";
import { type Diagnosis, type Headline, headline, type Recording, type Story } from "../../../src/lab/explain/index.ts";
import { PhraseText } from "../../shared/words.tsx";
import { electionsOf } from "../event-state.ts";
import type { Progress } from "../read/read-trace.ts";
import { sentence } from "../sentence.ts";
import type { LoadedTrace } from "../use-reading.ts";
import { VerdictBadge, withoutFailedPrefix } from "../verdict-badge.tsx";

export interface HeadlineBarProps {
  /** The file's name. */
  readonly name: string;
  readonly reading: LoadedTrace;
  /** Undefined while the trace is loading. */
  readonly diagnosis: Diagnosis | undefined;
  readonly failureStory: Story | undefined;
  readonly moment: Moment;
  readonly runs: JSX.Element | undefined;
  /** Undefined if there is no cause to show, or if it is already displayed. */
  readonly showCause: (() => void) | undefined;
}

/** The headline's subject: the cause of a failure, the whole run, or the time right after an event. */
export type Moment =
  | { readonly kind: "cause" }
  | { readonly kind: "whole" }
  | { readonly kind: "event"; readonly event: number; readonly isChosen: boolean };

/** The maximum number of characters shown from a corrupt line. */
const LINE_MAX = 2000;

export function HeadlineBar({
  name,
  reading,
  diagnosis,
  failureStory,
  moment,
  runs,
  showCause,
}: HeadlineBarProps): JSX.Element {
  const { recording, progress, stop } = reading;
  const { title, detail } =
    (moment.kind === "cause" && causeTitle(diagnosis, failureStory)) || titleOf({ name, reading, moment });
  return (
    <div class="headline">
      <div>
        {diagnosis?.busyMachine !== undefined && <p class="busy-machine">{diagnosis.busyMachine.text}</p>}
        {diagnosis !== undefined && (
          <p class="failures">
            <VerdictBadge verdict={diagnosis.verdict} /> {progress.problem && `${progress.problem} `}
            {verdictDetail(diagnosis, failureStory, progress)}{" "}
            {showCause !== undefined && (
              <button type="button" class="link" onClick={showCause}>
                Show the cause
              </button>
            )}
          </p>
        )}
        <h1>
          <PhraseText phrase={title} />
        </h1>
        {detail !== undefined && (
          <p class="second">
            <PhraseText phrase={detail} />
          </p>
        )}
        {progress.damage?.text !== undefined && (
          <details>
            <summary>Show line {progress.damage.line.toLocaleString("en")}</summary>
            <pre>{progress.damage.text.slice(0, LINE_MAX)}</pre>
          </details>
        )}
      </div>
      <div class="verdict">
        {progress.state === "reading" && (
          <button type="button" class="button" onClick={stop}>
            Stop here
          </button>
        )}
        {runs}
        {progressLines(recording, progress).map((text) => (
          <p key={text}>{text}</p>
        ))}
      </div>
    </div>
  );
}

function titleOf({
  name,
  reading: { recording, progress },
  moment,
}: Pick<HeadlineBarProps, "name" | "reading" | "moment">): Headline {
  const isChosen = moment.kind === "event" && moment.isChosen;
  if (!isChosen && progress.state === "reading") {
    const seconds = (recording.endMs / 1000).toFixed(1);
    return { title: [`Reading ${name}`], detail: [`${seconds} s so far. You can look at the first part already.`] };
  }
  if (!isChosen && progress.damage !== undefined) {
    const { line, reason } = progress.damage;
    const detail = [`${sentence(reason)} Everything before that line is shown.`];
    return { title: [`${name} is corrupt at line ${line.toLocaleString("en")}`], detail };
  }
  return moment.kind === "event" ? headline(recording, moment.event) : wholeRunTitle(recording);
}

/** Returns the text next to the verdict badge, which says which checks failed. */
function verdictDetail(
  { verdict, failures, causes }: Diagnosis,
  failureStory: Story | undefined,
  { state }: Progress,
): string {
  if (verdict === "not recorded")
    return state === "complete" ? "The trace does not record whether the run passed." : "";
  if (verdict === "passed")
    return causes.length === 0 ? "" : "The run passed all checks. However, its trace shows possible problems.";
  return causes.length === 0 && failureStory !== undefined
    ? failureStory.badge
    : failures.map(withoutFailedPrefix).join(" ");
}

function causeTitle(diagnosis: Diagnosis | undefined, failureStory: Story | undefined): Headline | undefined {
  const [cause] = diagnosis?.causes ?? [];
  return cause === undefined ? failureStory : { title: [cause.title], detail: [cause.proof] };
}

function wholeRunTitle(recording: Recording): Headline {
  const won = electionsOf(recording).size;
  return {
    title: [`${won} ${won === 1 ? "election" : "elections"} won in ${Math.round(recording.endMs / 1000)} s`],
    detail: ["Bars show how much each member sends; the dark part was lost. Zoom in to see single messages."],
  };
}

function progressLines(recording: Recording, { state, damage, fraction }: Progress): readonly string[] {
  const operations = recordsOperations(recording) ? [formatOperationCount(recording.operations.all.length)] : [];
  if (state === "reading")
    return [fraction === undefined ? "Reading" : `${Math.round(fraction * 100)} % read`, ...operations];
  if (damage !== undefined) return [`Corrupt at line ${damage.line.toLocaleString("en")}`, ...operations];
  if (state === "stopped") return ["Reading was stopped", ...operations];
  const isInferred = recording.replicas.some((replica) => recording.isInferred(replica));
  return isInferred ? [...operations, "Roles inferred from messages"] : operations;
}

/** False for `keelson/testing` traces that record calls only as messages, where "0 operations" would mislead. */
export function recordsOperations({ run, operations }: Recording): boolean {
  return run?.programs === undefined || operations.all.length > 0;
}

/** Formats a count, such as "1 operation" or "27,526 operations". */
export function formatOperationCount(operations: number): string {
  return `${operations.toLocaleString("en")} ${operations === 1 ? "operation" : "operations"}`;
}
