// Two runs, one above the other, at the moment where they part.
import type { CSSProperties, JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Recording } from "../../src/explain/index.ts";
import { MemberLabel } from "../shared/member-label.tsx";
import type { Palette } from "../shared/term-colour.ts";
import type { TimeRange } from "../shared/timeline/time-scale.ts";
import { Words } from "../shared/words.tsx";
import { firstDifference } from "./difference.ts";
import { lineOf, plainLine } from "./event-line.ts";
import { MessageIndex } from "./message-index.ts";
import { closeUp, within } from "./navigation.ts";
import { OperationIndex } from "./operation-index.ts";
import type { Source } from "./read/source.ts";
import { Timeline } from "./timeline.tsx";
import { useReading } from "./use-reading.ts";

export interface ComparisonProps {
  readonly sources: readonly [Source, Source];
  readonly palette: Palette;
  readonly onClose: () => void;
}

export function Comparison({ sources: [one, other], palette, onClose }: ComparisonProps): JSX.Element {
  const [first, second] = [useReading(one), useReading(other)];
  const [range, setRange] = useState<TimeRange>();
  const isReady = [first, second].every((reading) => reading !== undefined && reading.progress.state !== "reading");
  const runs = isReady && first !== undefined && second !== undefined ? [first.recording, second.recording] : [];
  const [left, right] = runs;
  const difference = useMemo(
    () => (left === undefined || right === undefined ? undefined : firstDifference(left, right)),
    [left, right],
  );
  // A run that is the beginning of the other is shown at its last event.
  const counts = runs.map(({ eventCount }) => eventCount);
  const endsEarly = difference === undefined && counts[0] !== counts[1] && !counts.includes(0);
  const event = endsEarly ? Math.min(...counts) : difference;
  const whole = { from: 0, to: Math.max(1, ...runs.map(({ endMs }) => endMs)) };
  useEffect(() => {
    if (left !== undefined && event !== undefined) {
      setRange(within(whole, closeUp(left, new MessageIndex(left), left.event(event).at)));
    }
  }, [left, event]);
  const at = event === undefined ? undefined : Math.min(...runs.map((run) => run.event(event).at));
  return (
    <>
      <div class="headline">
        <div>
          <h1>
            {!isReady
              ? "Reading both runs"
              : at === undefined
                ? "The runs don't differ"
                : endsEarly
                  ? `One run ends at ${(at / 1000).toFixed(3)} s, and the other continues`
                  : `The runs part at ${(at / 1000).toFixed(3)} s`}
          </h1>
          {event !== undefined && (
            <p class="second">
              Up to there, their {(endsEarly ? event : event - 1).toLocaleString("en")} events are the same.
            </p>
          )}
        </div>
        <div class="verdict">
          <button type="button" class="button" onClick={onClose}>
            Back to one run
          </button>
        </div>
      </div>
      <main>
        {runs.map((recording, place) => (
          <Half
            key={place}
            {...{ recording, palette, event }}
            name={place === 0 ? one.name : other.name}
            range={range ?? whole}
            onRange={(to) => setRange(within(whole, to))}
          />
        ))}
      </main>
    </>
  );
}

const HEIGHTS = { axis: 28, lane: 52, clients: 0, bar: 18 };

function Half({
  recording,
  name,
  event = recording.eventCount,
  range,
  palette,
  onRange,
}: {
  readonly recording: Recording;
  readonly name: string;
  readonly event: number | undefined;
  readonly range: TimeRange;
  readonly palette: Palette;
  readonly onRange: (range: TimeRange) => void;
}): JSX.Element {
  const [index, operationIndex] = useMemo(
    () => [new MessageIndex(recording), new OperationIndex(recording)],
    [recording],
  );
  const { sent } = recording.messages;
  const row = useMemo(() => sent.values.subarray(0, sent.length).indexOf(event), [recording, event]);
  const picture = {
    recording,
    index,
    operationIndex,
    panels: [{ range }],
    heights: HEIGHTS,
    cursorMs: recording.event(event).at,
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
        {recording.replicas.map((replica) => (
          <div class="lane-label" key={replica}>
            <MemberLabel name={replica} {...recording.turns.standingAfter(replica, event)} />
          </div>
        ))}
      </div>
      <Timeline
        {...{ picture, palette, event, onRange }}
        label={`Timeline of ${name}`}
        text={plainLine(recording, event)}
        textOf={(target) =>
          target.kind === "message" ? plainLine(recording, sent.values[target.row] ?? 1) : undefined
        }
        onPick={() => {}}
      />
      <aside>
        <div class="explanations">
          <section>
            <h2>{name}</h2>
            <p class="quiet">seed {recording.run?.seed}</p>
            <p>
              Event {event.toLocaleString("en")}: <Words phrase={lineOf(recording, event)} />
            </p>
          </section>
        </div>
      </aside>
    </section>
  );
}
