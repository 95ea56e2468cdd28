// The viewer's state: time range, cursor, member and question. Keys, clicks and links change it.
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Question } from "../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../src/lab/trace/index.ts";
import type { TimeRange } from "../shared/timeline/time-scale.ts";
import { lastSimultaneousEvent } from "./event-state.ts";
import { useKeys } from "./keys.ts";
import { readLink, unrecognizedParts, useEnteredLink, writeLink } from "./link.ts";
import { MessageIndex } from "./search/message-index.ts";
import { clampRange, closeUpRange, including, nextEvent, type SeekOptions } from "./search/navigation.ts";
import type { Target } from "./timeline.tsx";
import type { LoadedTrace } from "./use-reading.ts";

export interface View {
  /** The visible time range, or undefined for the whole run. */
  readonly range?: TimeRange;
  /** The cursor: right after this event. */
  readonly event?: number;
  /** What to explain about the selection. By default, the page explains how the leader was elected. */
  readonly question?: Question;
  readonly member?: TraceNodeId;
  /** The row of the message selected in the diagnosis view. Selecting it doesn't leave that view. */
  readonly message?: number;
  /** Set while the cursor is at a step of the diagnosis, which then stays beside the timeline. */
  readonly isAtDiagnosisStep?: boolean;
  /** The height of the client area in px, after the user has expanded it. */
  readonly clientsHeight?: number;
}

type Explained = Pick<View, "question" | "isAtDiagnosisStep">;

export interface ViewActions {
  /** Moves the cursor. `explained` says what to explain there, instead of the event itself. */
  readonly goTo: (event: number, explained?: Explained) => void;
  readonly walk: (walk: SeekOptions) => void;
  readonly setRange: (range: TimeRange) => void;
  readonly pick: (target: Target) => void;
  /** Requests an explanation at the current event. */
  readonly ask: (question: Question, member?: TraceNodeId) => void;
  /** Restores the initial view. */
  readonly reset: () => void;
}

export interface ViewOptions {
  readonly reading: LoadedTrace;
  /** The replicas that have a lane. */
  readonly members: readonly TraceNodeId[];
  readonly whole: TimeRange;
  /** Holds 1 for each event that matches the search. Stepping stops only at matches. */
  readonly found: Uint8Array | undefined;
  /** The event at which a failed run went wrong. The page opens there. */
  readonly cause: number | undefined;
}

export interface ViewModel {
  readonly view: View;
  /** The displayed event, whether or not the user chose it. */
  readonly event: number;
  /** True until the user navigates away from the cause. */
  readonly isAtCause: boolean;
  readonly index: MessageIndex;
  /** The ignored parts of the link that the user entered last. */
  readonly unrecognized: readonly string[];
  readonly actions: ViewActions;
}

export function useView({ reading, members, whole, found, cause }: ViewOptions): ViewModel {
  const { recording, progress, eventCount } = reading;
  const [entered, setEntered] = useState({ hash: location.hash });
  const [view, setView] = useState<View>(() => readLink(entered.hash));
  useEnteredLink(() => {
    setEntered({ hash: location.hash });
    setView(readLink(location.hash));
  });
  const index = useMemo(() => new MessageIndex(recording), [recording]);
  const isAtCause = cause !== undefined && view.event === undefined && view.range === undefined;
  const event = Math.min(view.event ?? (isAtCause ? cause : eventCount), recording.eventCount);
  const range = view.range ?? whole;

  const goTo = (to: number, explained?: Explained): void => {
    const { at } = recording.event(to);
    setView(({ question: _, message: __, isAtDiagnosisStep: ___, ...before }) => {
      const isWide = before.range === undefined || before.range.to - before.range.from > (whole.to - whole.from) / 2;
      const zoomedRange = isWide && recording.messages.count > 200 ? closeUpRange(recording, index, at) : before.range;
      const shown = zoomedRange === undefined ? undefined : clampRange(whole, including(zoomedRange, at));
      return { ...before, event: to, ...(shown !== undefined && { range: shown }), ...explained };
    });
  };
  const walk = (options: SeekOptions): void => {
    const from = view.event ?? (options.direction === 1 ? 0 : eventCount + 1);
    const to = nextEvent(recording, from, { found, ...options });
    if (to !== undefined) goTo(to);
  };
  const setRange = (to: TimeRange): void => setView((before) => ({ ...before, range: clampRange(whole, to) }));
  const ask = (question: Question, member?: TraceNodeId): void =>
    setView(({ isAtDiagnosisStep: _, ...before }) => ({
      ...before,
      event,
      question,
      ...(member !== undefined && { member }),
    }));
  const pick = (target: Target): void => {
    if (target.kind === "more") setView((before) => ({ ...before, clientsHeight: target.clientsHeight }));
    else if (target.kind === "message" && isAtCause) setView({ message: target.row });
    else if (target.kind === "message") {
      const sent = recording.messages.sent.values[target.row] ?? 1;
      goTo(sent, { question: { kind: "event", event: sent } });
    } else if (target.kind === "operation") {
      const { invoked, event: begun, returnedEvent } = target.operation;
      goTo(returnedEvent ?? begun, { question: { kind: "operation", operation: invoked.operation } });
    } else {
      const { member, ms } = target;
      const at = nextEvent(recording, recording.eventAt(ms) + 1, { goal: "event", direction: -1 }) ?? 1;
      // Only the cursor moves; the range is unchanged.
      setView(({ question: _, isAtDiagnosisStep: __, ...before }) => ({
        ...before,
        event: at,
        ...(member !== undefined && { member }),
      }));
    }
  };

  useKeys({
    walk,
    zoom: (factor) => {
      const middle = view.event === undefined ? (range.from + range.to) / 2 : recording.event(event).at;
      const centre = middle < range.from || middle > range.to ? (range.from + range.to) / 2 : middle;
      setRange({ from: centre - (centre - range.from) * factor, to: centre + (range.to - centre) * factor });
    },
    reset: () => setView(({ range: _, ...before }) => before),
    clear: () => setView(({ range }) => (range === undefined ? {} : { range })),
    member: view.member,
    moveMember: (by) => {
      const start = by > 0 ? -1 : 0;
      const position = view.member === undefined ? start : members.indexOf(view.member);
      const member = members[(position + by + members.length) % members.length];
      if (member !== undefined) setView((before) => ({ ...before, member }));
    },
    explain: () => {
      if (view.member !== undefined)
        ask({ kind: "role", replica: view.member, event: lastSimultaneousEvent(recording, event) });
    },
  });
  useEffect(() => writeLink(view), [view]);
  // If a link has an event but no range, zoom in on that event.
  useEffect(() => {
    if (progress.state !== "reading" && view.event !== undefined && view.range === undefined) goTo(event);
  }, [progress.state, entered]);
  const unrecognized = progress.state === "reading" ? [] : unrecognizedParts(entered.hash, recording);
  return {
    view,
    event,
    isAtCause,
    index,
    unrecognized,
    actions: { goTo, walk, setRange, pick, ask, reset: () => setView({}) },
  };
}
