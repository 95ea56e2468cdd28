// Builds the initial view of a failed run. It shows the steps that led to the failure on one screen, omitting the time
// between them.
import {
  type Cause,
  type Recording,
  type Story,
  type StoryStep,
  type TracedOperation,
  why,
} from "../../src/lab/explain/index.ts";
import { messageRowAt } from "./event-line.ts";
import type { Highlight } from "./paint/arrows.ts";
import type { Panel } from "./paint/timeline.ts";

export interface Scene {
  readonly panels: readonly Panel[];
  /** The event at which the run went wrong. */
  readonly event: number;
  readonly highlights: ReadonlyMap<number, Highlight>;
  /** The operations that are involved in the violation. */
  readonly broken: ReadonlySet<number>;
  /** The operations that the steps refer to. The others are hidden. */
  readonly operations: ReadonlySet<number>;
}

/** If the steps cover at least this fraction of their overall time span, they are shown on one continuous axis. */
const SINGLE_AXIS_COVERAGE = 0.35;

/** Builds the scene for a course run's primary cause, or else for a violation. Undefined if there is neither. */
export function sceneOf(recording: Recording, cause: Cause | undefined, story: Story | undefined): Scene | undefined {
  const steps = cause?.steps ?? story?.steps ?? [];
  const order = story?.order;
  const last = steps.at(-1);
  if (last === undefined) return cause && plainScene(recording, cause);
  const violatingStep = steps.findLast(({ isBroken }) => isBroken === true) ?? last;
  const reportedOperations = recording.violations.flatMap(({ violation }) => violation.operations ?? []);
  const violatingOperations = new Set([
    ...reportedOperations,
    ...[order?.misfit, violatingStep].flatMap((one) => one?.operation ?? []),
  ]);
  const operations = new Set(steps.flatMap((step) => operationsOf(recording, step)));
  // Include the operation that cannot be linearized, but not the many others that the trace may report.
  if (order !== undefined) operations.add(order.misfit.operation);
  const highlights = new Map<number, Highlight>();
  for (const operation of operations) {
    const isBroken = violatingOperations.has(operation) || operationsOf(recording, violatingStep).includes(operation);
    for (const row of clientMessageRows(recording, operation)) highlights.set(row, { isBroken, operation });
  }
  for (const { messages = [], isBroken = false } of steps) {
    for (const row of messages) {
      const known = highlights.get(row);
      highlights.set(row, { ...known, isBroken: isBroken || known?.isBroken === true });
    }
  }
  return { panels: panelsOf(steps), event: violatingStep.event, highlights, broken: violatingOperations, operations };
}

/** Builds the scene for a cause without steps, which shows all messages in the cause's time range. */
function plainScene(recording: Recording, { show: { from, to } }: Cause): Scene {
  const panels = [{ range: { from, to: Math.max(from + 1, Math.min(to, recording.endMs)) } }];
  return { panels, event: recording.eventAt(to), highlights: new Map(), broken: new Set(), operations: new Set() };
}

/** The operations that a step is about: its own, those of its messages, and those whose entries it wrote. */
function operationsOf(recording: Recording, { event, messages = [], operation: own }: StoryStep): readonly number[] {
  if (own !== undefined) return [own];
  const events = [event, ...messages.map((row) => recording.messages.sent.values[row] ?? event)];
  return events.flatMap((number) => {
    const traced = recording.event(number);
    const owner = recording.operations.all.find((operation) => sendsOf(operation.attempts).includes(number));
    if (owner !== undefined) return [owner.invoked.operation];
    if ("operation" in traced && traced.operation !== undefined) return [traced.operation];
    const changes = traced.type === "state" ? (traced.log ?? []) : [];
    const entries = changes.flatMap((change) => (change.kind === "append" ? change.entries : []));
    return entries.flatMap(({ operation }) => operation ?? []);
  });
}

/**
 * Returns the messages between an operation's client and the members. For a course run, only the last attempt is
 * included, which omits earlier redirects.
 */
function clientMessageRows(recording: Recording, operation: number): readonly number[] {
  const known = recording.operations.of(operation);
  const sends = known === undefined ? [] : sendsOf(known.attempts.slice(-1));
  if (sends.length > 0) return sends.flatMap((event) => messageRowAt(recording, event) ?? []);
  const steps = why(recording, { kind: "operation", operation })?.steps ?? [];
  return steps.flatMap(({ messages = [] }) => messages);
}

/** Returns the send events of an operation's requests and responses in a course run. */
function sendsOf(attempts: TracedOperation["attempts"]): readonly number[] {
  return attempts.flatMap(({ event, answers }) => [event, ...answers.map((answer) => answer.event)]);
}

function panelsOf(steps: readonly StoryStep[]): readonly Panel[] {
  const ordered = steps
    .map((step, index) => ({ ...step, number: index + 1 }))
    .toSorted((one, other) => one.from - other.from);
  const [begin, end] = [Math.min(...steps.map(({ from }) => from)), Math.max(...steps.map(({ to }) => to))];
  const coveredMs = ordered.reduce((sum, { from, to }) => sum + (to - from), 0);
  const margin = (end - begin) * 0.06;
  if (coveredMs >= (end - begin) * SINGLE_AXIS_COVERAGE)
    return [{ range: { from: Math.max(0, begin - margin), to: end + margin } }];
  const panels: Panel[] = [];
  for (const { at, from, to, name, number, isBroken = false } of ordered) {
    const before = panels.at(-1);
    const heading = `${number}. ${name}`;
    // Steps at nearly the same time share a panel.
    if (before !== undefined && from < before.range.to && to <= before.range.to + (to - from) * 0.5) {
      panels[panels.length - 1] = {
        ...before,
        range: { from: before.range.from, to: Math.max(to, before.range.to) },
        heading: `${before.heading}, ${heading}`,
        isBroken: isBroken || before.isBroken === true,
      };
    } else panels.push({ range: { from: Math.max(0, from, before?.range.to ?? 0), to }, heading, at, isBroken });
  }
  return panels;
}
