// The view of one run: its headline, its lanes, the logs at the cursor, and their explanations.
import type { ComponentProps, CSSProperties, JSX } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import {
  type Explanation,
  type OrderSummary,
  plainText,
  type Question,
  type Recording,
  seconds,
  story,
  why,
} from "../../src/lab/explain/index.ts";
import type { Palette } from "../shared/term-colour.ts";
import type { TimeRange } from "../shared/timeline/time-scale.ts";
import { describeEvent, messageRowAt, plainLine } from "./event-line.ts";
import { defaultQuestion, lastSimultaneousEvent, operationFinder } from "./event-state.ts";
import { labelsWidth, Members, visibleReplicas } from "./members.tsx";
import { diagnosisOf } from "./outcome.ts";
import type { Highlight } from "./paint/arrows.ts";
import type { Panel } from "./paint/timeline.ts";
import { DiagnosisPanel, OrderStrip } from "./panels/diagnosis-panel.tsx";
import { Explanations } from "./panels/explanations.tsx";
import { HeadlineBar } from "./panels/headline-bar.tsx";
import { hasLogs, Logs } from "./panels/logs.tsx";
import { MessagePanel } from "./panels/message-panel.tsx";
import { NotableMoments } from "./panels/notable-moments.tsx";
import { findProbePhase } from "./probes.ts";
import type { Progress } from "./read/read-trace.ts";
import { sceneOf } from "./scene.ts";
import { OperationIndex } from "./search/operation-index.ts";
import type { SearchResult } from "./search/search.ts";
import { type Target, Timeline } from "./timeline.tsx";
import { usePanels } from "./use-panels.tsx";
import type { LoadedTrace } from "./use-reading.ts";
import { useTimelineSize } from "./use-timeline-size.ts";
import { useView } from "./use-view.ts";
import { WholeRun } from "./whole-run.tsx";

export interface ViewerProps {
  readonly name: string;
  readonly reading: LoadedTrace;
  readonly palette: Palette;
  readonly found: SearchResult | undefined;
  /** The controls for switching to other runs. */
  readonly runs?: JSX.Element | undefined;
}

/** A run with this many messages opens with its notable moments. */
const MANY_MESSAGES = 10_000;

export function Viewer({ name, reading, palette, found, runs }: ViewerProps): JSX.Element {
  const { recording, progress, eventCount } = reading;
  const operationIndex = useMemo(() => new OperationIndex(recording), [recording]);
  const members = useMemo(() => visibleReplicas(recording), [recording, eventCount]);
  const isRead = progress.state !== "reading";
  const diagnosis = useMemo(() => diagnosisOf(recording, progress), [recording, isRead]);
  const failureStory = useMemo(() => (isRead ? story(recording) : undefined), [recording, isRead]);
  const scene = useMemo(
    () => sceneOf(recording, diagnosis?.causes[0], failureStory),
    [recording, diagnosis, failureStory],
  );
  const whole = wholeRunRange(recording, progress);
  const { view, event, isAtCause, index, unrecognized, actions } = useView({
    reading,
    members,
    whole,
    found: found?.events,
    cause: scene?.event,
  });
  const shownScene = isAtCause ? scene : undefined;
  const hasCursor = view.event !== undefined;
  // Zooming replaces the steps' panels, but keeps the diagnosis beside them.
  const isDiagnosisShown = scene !== undefined && !hasCursor;
  const isOverview = !hasCursor && scene === undefined && recording.messages.count >= MANY_MESSAGES;
  const stateEvent = lastSimultaneousEvent(recording, isDiagnosisShown ? scene.event : event);
  const state = useMemo(() => recording.stateAfter(stateEvent), [recording, stateEvent, eventCount]);
  const operationOf = useMemo(
    () => (hasCursor ? operationFinder(recording) : undefined),
    [recording, eventCount, hasCursor],
  );
  const operation = event < 1 ? undefined : operationOf?.(event)?.invoked.operation;
  const asked = view.why === "diagnosis" ? undefined : view.why;
  const question: Question | undefined =
    asked ?? (operation === undefined ? defaultQuestion(recording, event) : { kind: "operation", operation });
  const answer = useMemo(
    () => (isOverview || question === undefined ? undefined : why(recording, question)),
    [recording, isRead, isOverview, JSON.stringify(question)],
  );
  const highlights = new Map(isDiagnosisShown ? scene.highlights : highlightsOf(hasCursor ? answer : undefined));
  const selectedEvent = hasCursor ? event : asked?.kind === "event" && asked.event;
  const selected = selectedEvent ? messageRowAt(recording, selectedEvent) : undefined;
  if (selected !== undefined && !highlights.has(selected)) highlights.set(selected, { isBroken: false });

  const grid = useRef<HTMLDivElement>(null);
  const order = shownScene && failureStory?.order;
  const allPanels = shownScene?.panels ?? [{ range: view.range ?? whole }];
  const { heights, width } = useTimelineSize(grid, {
    members: members.length,
    clients: clientsHeight({ isDiagnosisShown, areLogsShown: hasLogs(state) }),
    clientsMin: view.clientsHeight ?? 0,
    below: orderHeight(order),
    hasHeadings: allPanels.length > 1,
  });
  // The expanded client area extends below the window.
  useLayoutEffect(() => {
    if (view.clientsHeight !== undefined) grid.current?.querySelector(".timeline")?.scrollIntoView({ block: "end" });
  }, [view.clientsHeight]);
  const { panels, tabs } = usePanels(allPanels, width);
  const shownRange = view.range ?? (shownScene && rangeAcross(panels));
  // With several panels, hide the operations that are unrelated to the failure.
  const onlyOperations = allPanels.length > 1 ? shownScene?.operations : undefined;
  const line = hasCursor ? describeEvent(recording, event) : undefined;
  const logs = hasLogs(state) && (
    <Logs
      recording={recording}
      members={members}
      view={state}
      onPick={(replica, entry) => actions.ask({ kind: "entry", replica, index: entry, event: stateEvent })}
    />
  );
  const diagnosisPanel = (
    <DiagnosisPanel
      recording={recording}
      failureStory={failureStory}
      causes={diagnosis?.causes ?? []}
      goTo={(step) => actions.goTo(step, "diagnosis")}
    />
  );
  let moment: ComponentProps<typeof HeadlineBar>["moment"];
  if (isDiagnosisShown) moment = { kind: "cause" };
  else if (isOverview) moment = { kind: "whole" };
  else moment = { kind: "event", event: stateEvent, isChosen: hasCursor };
  return (
    <main class="viewer" style={labelsWidth(members)}>
      {unrecognized.length > 0 && (
        <p class="notice" role="alert">
          These parts of the link were not recognized: {unrecognized.join(", ")}.
        </p>
      )}
      <HeadlineBar
        name={name}
        reading={reading}
        diagnosis={diagnosis}
        failureStory={failureStory}
        runs={runs}
        moment={moment}
        showCause={scene !== undefined && !isAtCause ? actions.reset : undefined}
      />
      {!(view.range === undefined && isOverview) && (
        <div class="map">
          <span class="quiet">Whole run</span>
          <WholeRun
            recording={recording}
            members={members}
            eventCount={eventCount}
            isRead={isRead}
            whole={whole}
            palette={palette}
            shown={shownRange}
            onRange={actions.setRange}
          />
        </div>
      )}
      {tabs}
      <div
        ref={grid}
        class="run"
        style={{ "--lane": `${heights.lane}px`, "--axis": `${heights.axis}px` } as CSSProperties}
      >
        <Members
          recording={recording}
          members={members}
          event={isOverview ? undefined : stateEvent}
          chosenEvent={view.event}
          chosenMember={view.member}
          operations={onlyOperations?.size ?? operationIndex.count(shownRange ?? whole)}
          walk={actions.walk}
          onPick={(replica) => actions.ask({ kind: "role", replica, event: stateEvent }, replica)}
        />
        <Timeline
          picture={{
            recording,
            members,
            index,
            operationIndex,
            panels,
            heights,
            highlights,
            onlyOperations,
            cursorMs: hasCursor ? recording.event(event).at : undefined,
            selectedOperation: question?.kind === "operation" ? question.operation : operation,
            brokenOperations: scene?.broken ?? NONE,
            found: found?.events,
          }}
          palette={palette}
          label={`Timeline of ${name}`}
          event={view.event}
          text={line === undefined ? "no event selected" : plainText(line)}
          textOf={(target) => tooltipText(recording, target)}
          onRange={actions.setRange}
          onPick={actions.pick}
        />
        <div class="side">
          {moment.kind === "whole" && (
            <NotableMoments recording={recording} eventCount={eventCount} goTo={actions.goTo} />
          )}
          {moment.kind === "cause" && (
            <>
              {selected !== undefined && (
                <div class="explanations picked">
                  <MessagePanel recording={recording} row={selected} />
                  <button type="button" class="link" onClick={actions.reset}>
                    Close
                  </button>
                </div>
              )}
              {diagnosisPanel}
              {logs && (
                <section class="named-logs">
                  <h2>Logs at {seconds(recording.event(stateEvent).at)}</h2>
                  {logs}
                </section>
              )}
            </>
          )}
          {moment.kind === "event" && (
            <>
              {view.why === "diagnosis" ? diagnosisPanel : logs}
              <Explanations
                recording={recording}
                event={event}
                line={line}
                answer={answer}
                isAsked={asked !== undefined}
                goTo={(step) => actions.goTo(step, question)}
              />
              {view.why === "diagnosis" && logs && <section class="named-logs">{logs}</section>}
            </>
          )}
        </div>
        {order !== undefined && <OrderStrip order={order} />}
      </div>
    </main>
  );
}

/** The height of the clients' area, in px. If logs are beside the lanes, the explanations must fit beside this area. */
function clientsHeight(side: { readonly isDiagnosisShown: boolean; readonly areLogsShown: boolean }): number {
  if (side.isDiagnosisShown) return 100;
  return side.areLogsShown ? 230 : 160;
}

const ORDER_HEIGHT_PX = { oneLine: 52, twoLines: 78 };

function orderHeight(order: OrderSummary | undefined): number {
  if (order === undefined) return 0;
  return order.operations.length > 2 ? ORDER_HEIGHT_PX.twoLines : ORDER_HEIGHT_PX.oneLine;
}

const NONE: ReadonlySet<number> = new Set();

/** Returns the messages to highlight for an explanation. */
function highlightsOf(answer: Explanation | undefined): readonly (readonly [number, Highlight])[] {
  return (answer?.steps ?? []).flatMap(({ messages = [], isBroken = false }) =>
    messages.map((row) => [row, { isBroken }] as const),
  );
}

function rangeAcross(panels: readonly Panel[]): TimeRange {
  return { from: panels[0]?.range.from ?? 0, to: panels.at(-1)?.range.to ?? 1 };
}

/**
 * Returns the time range of the whole run, with a small margin before the first event. While the trace is loading, the
 * end is extrapolated from the fraction that has been read.
 */
function wholeRunRange(recording: Recording, { state, fraction }: Progress): TimeRange {
  const end = Math.max(1, recording.endMs);
  const guessed = state !== "reading" || fraction === undefined || fraction < 0.02 ? end : end / fraction;
  // Leave space for the marker of the last probe, which is at the very end.
  const to = findProbePhase(recording) === undefined ? guessed : guessed * 1.01;
  const first = recording.eventCount < 2 ? 0 : recording.event(2).at;
  return { from: Math.max(0, first - (to - first) * 0.05), to };
}

function tooltipText(recording: Recording, target: Target): string | undefined {
  if (target.kind === "message") return plainLine(recording, recording.messages.sent.values[target.row] ?? 1);
  if (target.kind === "moment") return undefined;
  if (target.kind === "more") return "Click to show the hidden operations";
  const { returnedEvent, event } = target.operation;
  return plainLine(recording, returnedEvent ?? event);
}
