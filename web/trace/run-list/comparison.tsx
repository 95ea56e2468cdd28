// Two runs, one above the other, at their first difference.
import type { CSSProperties, JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Palette } from "../../shared/term-colour.ts";
import type { TimeRange } from "../../shared/timeline/time-scale.ts";
import { Words } from "../../shared/words.tsx";
import { lineOf, plainLine } from "../event-line.ts";
import { LaneLabel, lanesOf } from "../members.tsx";
import { diagnosisOf } from "../outcome.ts";
import type { Source } from "../read/source.ts";
import { MessageIndex } from "../search/message-index.ts";
import { closeUp, within } from "../search/navigation.ts";
import { OperationIndex } from "../search/operation-index.ts";
import { Timeline } from "../timeline.tsx";
import { type Reading, useReading } from "../use-reading.ts";
import { besideBadge, VerdictBadge } from "../verdict-badge.tsx";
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
  const parting = endsEarly ? Math.min(...counts) : difference;
  const event = areUnrelated ? undefined : parting;
  const whole = { from: 0, to: Math.max(1, ...runs.map(({ endMs }) => endMs)) };
  useEffect(() => {
    if (left !== undefined && event !== undefined) {
      setRange(within(whole, closeUp(left, new MessageIndex(left), left.event(event).at)));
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
      {readings.map((reading, place) => (
        <Half
          key={place}
          reading={reading}
          palette={palette}
          event={event}
          name={place === 0 ? one.name : other.name}
          range={range ?? whole}
          onRange={(to) => setRange(within(whole, to))}
        />
      ))}
    </main>
  );
}

function comparisonTitle(
  partingMs: number | undefined,
  { areUnrelated, endsEarly }: { readonly areUnrelated: boolean; readonly endsEarly: boolean },
): string {
  if (areUnrelated) return "The runs differ from the start";
  if (partingMs === undefined) return "The runs don't differ";
  const time = `${(partingMs / 1000).toFixed(3)} s`;
  return endsEarly ? `One run ends at ${time}, and the other continues` : `The runs diverge at ${time}`;
}

const HEIGHTS = { axis: 28, lane: 48, clients: 0, bar: 18 };

function Half({
  reading: { recording, progress },
  name,
  event: parting,
  range,
  palette,
  onRange,
}: {
  readonly reading: Reading;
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
  const event = parting ?? recording.eventCount;
  const members = useMemo(() => lanesOf(recording), [recording]);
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
    cursorMs: parting === undefined ? undefined : recording.event(parting).at,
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
        text={parting === undefined ? "the whole run" : plainLine(recording, parting)}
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
                <VerdictBadge verdict={diagnosis.verdict} />{" "}
                {progress.problem ?? diagnosis.failures.map(besideBadge).join(" ")}
              </p>
            )}
            {cause !== undefined && <p>First cause: {cause.title}</p>}
            {parting !== undefined && (
              <p>
                Event {parting.toLocaleString("en")}: <Words phrase={lineOf(recording, parting)} />
              </p>
            )}
          </section>
        </div>
      </div>
    </section>
  );
}
