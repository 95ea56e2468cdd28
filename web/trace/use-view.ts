// The viewer's state: time range, cursor, member and question. Keys, clicks and links change it.
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Question } from "../../src/lab/explain/index.ts";
import type { TraceNodeId } from "../../src/lab/trace/index.ts";
import type { TimeRange } from "../shared/timeline/time-scale.ts";
import { lastSimultaneousEvent } from "./event-state.ts";
import { useKeys } from "./keys.ts";
import { knownWhy, type Link, readLink, unrecognizedParts, useEnteredLink, writeLink } from "./link.ts";
import { MessageIndex } from "./search/message-index.ts";
import { clampRange, closeUpRange, including, nextEvent, type SeekOptions } from "./search/navigation.ts";
import type { Target } from "./timeline.tsx";
import type { LoadedTrace } from "./use-reading.ts";

export interface View extends Link {
  /** The height of the client area in px, after the user has expanded it. */
  readonly clientsHeight?: number;
}

export interface ViewActions {
  /** Moves the cursor. `why` says what to explain there, instead of the event itself. */
  readonly goTo: (event: number, why?: View["why"]) => void;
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

  const goTo = (to: number, why?: View["why"]): void => {
    const { at } = recording.event(to);
    setView((before) => {
      const isWide = before.range === undefined || before.range.to - before.range.from > (whole.to - whole.from) / 2;
      const zoomedRange = isWide && recording.messages.count > 200 ? closeUpRange(recording, index, at) : before.range;
      const shown = zoomedRange === undefined ? undefined : clampRange(whole, including(zoomedRange, at));
      return { ...before, event: to, ...(shown !== undefined && { range: shown }), why };
    });
  };
  const walk = (options: SeekOptions): void => {
    const after = (from: number): number | undefined => nextEvent(recording, from, { found, ...options });
    const isForward = options.direction === 1;
    const end = isForward ? 0 : eventCount + 1;
    // Without a cursor or a search, single steps start at what is shown: the cause, or the edge of the visible range.
    const edge = view.range && (isForward ? recording.eventAt(range.from) : recording.eventAt(range.to) + 1);
    const shown = isAtCause ? cause : edge;
    const from = view.event ?? (options.goal === "event" && !found ? shown : undefined) ?? end;
    // A search wraps around.
    const to = after(from) ?? (found && options.goal === "event" ? after(end) : undefined);
    if (to !== undefined) goTo(to);
  };
  const setRange = (to: TimeRange): void => setView((before) => ({ ...before, range: clampRange(whole, to) }));
  const ask = (question: Question, member?: TraceNodeId): void =>
    setView((before) => ({ ...before, event, why: question, ...(member !== undefined && { member }) }));
  const pick = (target: Target): void => {
    if (target.kind === "more") setView((before) => ({ ...before, clientsHeight: target.clientsHeight }));
    else if (target.kind === "message") {
      const sent = recording.messages.sent.values[target.row] ?? 1;
      // Selecting a message doesn't leave the diagnosis view.
      if (isAtCause) setView({ why: { kind: "event", event: sent } });
      else goTo(sent, { kind: "event", event: sent });
    } else if (target.kind === "operation") {
      goTo(target.operation.returnedEvent ?? target.operation.event);
    } else {
      const { member, ms } = target;
      const at = nextEvent(recording, recording.eventAt(ms) + 1, { goal: "event", direction: -1 }) ?? 1;
      // Only the cursor moves; the range is unchanged.
      setView((before) => ({ ...before, event: at, why: undefined, ...(member !== undefined && { member }) }));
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
    if (progress.state !== "reading" && view.event !== undefined && view.range === undefined) goTo(event, view.why);
  }, [progress.state, entered]);
  const unrecognized = progress.state === "reading" ? [] : unrecognizedParts(entered.hash, recording);
  return {
    view: { ...view, why: knownWhy(view.why, recording) },
    event,
    isAtCause,
    index,
    unrecognized,
    actions: { goTo, walk, setRange, pick, ask, reset: () => setView({}) },
  };
}
