// Two runs, one above the other, at their first difference.
import type { CSSProperties, JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Palette } from "../../shared/term-colour.ts";
import type { TimeRange } from "../../shared/timeline/time-scale.ts";
import { PhraseText } from "../../shared/words.tsx";
import { describeEvent, plainLine } from "../event-line.ts";
import { LaneLabel, visibleReplicas } from "../members.tsx";
import { diagnosisOf } from "../outcome.ts";
import type { Source } from "../read/source.ts";
import { MessageIndex } from "../search/message-index.ts";
import { clampRange, closeUpRange } from "../search/navigation.ts";
import { OperationIndex } from "../search/operation-index.ts";
import { Timeline } from "../timeline.tsx";
import { type LoadedTrace, useReading } from "../use-reading.ts";
import { VerdictBadge, withoutFailedPrefix } from "../verdict-badge.tsx";
import { firstDifference, shareStart } from "./difference.ts";

interface NamedRun {
  readonly source: Source;
  readonly name: string;
}

export interface ComparisonProps {
  readonly runs: readonly [NamedRun, NamedRun];
  readonly palette: Palette;
  readonly onClose: () => void;
}

export function Comparison({ runs: [one, other], palette, onClose }: ComparisonProps): JSX.Element {
  const [first, second] = [useReading(one.source), useReading(other.source)];
  const [range, setRange] = useState<TimeRange>();
  const isReady = [first, second].every((reading) => reading !== undefined && reading.progress.state !== "reading");
  const readings = isReady && first !== undefined && second !== undefined ? [first, second] : [];
  const runs = readings.map(({ recording }) => recording);
  const [left, right] = runs;
  const difference = useMemo(
    () => (left === undefined || right === undefined ? undefined : firstDifference(left, right)),
    [left, right],
  );
  // If one run is a prefix of the other, show the last event of the shorter run.
  const counts = runs.map(({ eventCount }) => eventCount);
  const endsEarly = difference === undefined && counts[0] !== counts[1] && !counts.includes(0);
  const areUnrelated = left !== undefined && right !== undefined && !shareStart(left, right);
  const divergence = endsEarly ? Math.min(...counts) : difference;
  const event = areUnrelated ? undefined : divergence;
  const whole = { from: 0, to: Math.max(1, ...runs.map(({ endMs }) => endMs)) };
  useEffect(() => {
    if (left !== undefined && event !== undefined) {
      setRange(clampRange(whole, closeUpRange(left, new MessageIndex(left), left.event(event).at)));
    }
  }, [left, event]);
  const at = event === undefined ? undefined : Math.min(...runs.map((run) => run.event(event).at));
  return (
    <main>
      <div class="headline">
        <div>
          <h1>{isReady ? comparisonTitle(at, { areUnrelated, endsEarly }) : "Reading both runs"}</h1>
          {areUnrelated && <p class="second">Both runs are shown in full, on the same time axis.</p>}
          {event !== undefined && (
            <p class="second">
              Until then, their {(endsEarly ? event : event - 1).toLocaleString("en")} events are the same.
            </p>
          )}
        </div>
        <div class="verdict">
          <button type="button" class="button" onClick={onClose}>
            Back to one run
          </button>
        </div>
      </div>
      {readings.map((reading, index) => (
        <ComparedRun
          key={index}
          reading={reading}
          palette={palette}
          event={event}
          name={index === 0 ? one.name : other.name}
          range={range ?? whole}
          onRange={(to) => setRange(clampRange(whole, to))}
        />
      ))}
    </main>
  );
}

function comparisonTitle(
  divergenceMs: number | undefined,
  { areUnrelated, endsEarly }: { readonly areUnrelated: boolean; readonly endsEarly: boolean },
): string {
  if (areUnrelated) return "The runs differ from the start";
  if (divergenceMs === undefined) return "The runs don't differ";
  const time = `${(divergenceMs / 1000).toFixed(3)} s`;
  return endsEarly ? `One run ends at ${time}, and the other continues` : `The runs diverge at ${time}`;
}

const HEIGHTS = { axis: 28, lane: 48, clients: 0, bar: 18 };

function ComparedRun({
  reading: { recording, progress },
  name,
  event: divergence,
  range,
  palette,
  onRange,
}: {
  readonly reading: LoadedTrace;
  readonly name: string;
  /** The first event at which the runs differ. */
  readonly event: number | undefined;
  readonly range: TimeRange;
  readonly palette: Palette;
  readonly onRange: (range: TimeRange) => void;
}): JSX.Element {
  const [index, operationIndex] = useMemo(
    () => [new MessageIndex(recording), new OperationIndex(recording)],
    [recording],
  );
  const event = divergence ?? recording.eventCount;
  const members = useMemo(() => visibleReplicas(recording), [recording]);
  const diagnosis = diagnosisOf(recording, progress);
  const [cause] = diagnosis?.causes ?? [];
  const { sent } = recording.messages;
  const row = useMemo(() => sent.values.subarray(0, sent.length).indexOf(event), [recording, event]);
  const picture = {
    recording,
    members,
    index,
    operationIndex,
    panels: [{ range }],
    heights: HEIGHTS,
    cursorMs: divergence === undefined ? undefined : recording.event(divergence).at,
    highlights: new Map(row < 0 ? [] : [[row, { isBroken: false }]]),
    selectedOperation: undefined,
    brokenOperations: new Set<number>(),
    found: undefined,
    onlyOperations: undefined,
  };
  const heights = { "--lane": `${HEIGHTS.lane}px`, "--axis": `${HEIGHTS.axis}px` } as CSSProperties;
  return (
    <section class="run" style={heights} aria-label={name}>
      <div class="members">
        <div class="stepper" />
        {members.map((replica) => (
          <div class="lane-label" key={replica}>
            <LaneLabel recording={recording} replica={replica} event={event} />
          </div>
        ))}
      </div>
      <Timeline
        picture={picture}
        palette={palette}
        event={event}
        onRange={onRange}
        label={`Timeline of ${name}`}
        text={divergence === undefined ? "the whole run" : plainLine(recording, divergence)}
        textOf={(target) =>
          target.kind === "message" ? plainLine(recording, sent.values[target.row] ?? 1) : undefined
        }
        onPick={() => {}}
      />
      <div class="side">
        <div class="explanations">
          <section>
            <h2>{name}</h2>
            {diagnosis?.busyMachine !== undefined && <p>The machine was busy.</p>}
            {diagnosis !== undefined && (
              <p>
                <VerdictBadge verdict={diagnosis.verdict} /> {progress.problem}{" "}
                {diagnosis.failures.map(withoutFailedPrefix).join(" ")}
              </p>
            )}
            {cause !== undefined && <p>First cause: {cause.title}</p>}
            {divergence !== undefined && (
              <p>
                Event {divergence.toLocaleString("en")}: <PhraseText phrase={describeEvent(recording, divergence)} />
              </p>
            )}
          </section>
        </div>
      </div>
    </section>
  );
}
