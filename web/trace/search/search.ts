// The search for events by member, type, term, key or any text.
import type { Recording } from "../../../src/lab/explain/index.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";
import { isAbout } from "../event-line.ts";

export interface SearchResult {
  /** By event number: 1 where it matches. */
  readonly events: Uint8Array;
  readonly count: number;
}

const CHUNK_EVENTS = 20_000;

/**
 * Searches a run in chunks. Every word must match: a member's whole name, `term:6` or `t6`, or a part of the event's
 * text.
 */
export async function search(
  recording: Recording,
  query: string,
  signal: AbortSignal,
): Promise<SearchResult | undefined> {
  const tests = parseQuery(recording, query);
  if (tests.length === 0) return undefined;
  const events = new Uint8Array(recording.eventCount + 1);
  const invocationOf = invocationFinder(recording);
  let count = 0;
  for (let number = 1; number < events.length; number++) {
    const event = recording.event(number);
    const sent = matchingSend(recording, event);
    const related = [event, sent, invocationOf(sent ?? event)].filter((each) => each !== undefined);
    if (tests.every((test) => related.some(test))) {
      events[number] = 1;
      count++;
    }
    if (number % CHUNK_EVENTS !== 0) continue;
    await new Promise((resolve) => setTimeout(resolve));
    if (signal.aborted) return undefined;
  }
  return { events, count };
}

type Test = (event: TraceEvent) => boolean;

function parseQuery(recording: Recording, query: string): readonly Test[] {
  const names = new Set([...(recording.run?.clients ?? []), ...recording.replicas]);
  const words = query
    .trim()
    .replaceAll(/\bterm[ :=]+(?=\d)/gi, "t")
    .split(/\s+/);
  return words
    .filter((word) => word !== "")
    .map((word): Test => {
      if (names.has(word)) return (event) => isAbout(event, word);
      const term = /^t(\d+)$/i.exec(word)?.[1];
      if (term !== undefined) return (event) => termOf(recording, event) === Number(term);
      const part = word.toLowerCase();
      return (event) => searchableText(event).toLowerCase().includes(part);
    });
}

/** A delivery or drop matches by the content of its send event. */
function matchingSend(recording: Recording, end: TraceEvent): TraceEvent | undefined {
  if (end.type !== "deliver" && end.type !== "drop") return undefined;
  return recording.sendOf(recording.messages.rowOf(end.id));
}

/** Returns a function that finds the client's call to which a message or a return belongs. They match by its content. */
function invocationFinder(recording: Recording): (event: TraceEvent) => TraceEvent | undefined {
  const { operations } = recording;
  // The messages of a course run don't name their operation.
  const byMessage = new Map<TraceEvent, TraceEvent>();
  for (const { invoked, attempts } of operations.all) {
    for (const { event } of attempts.flatMap((attempt) => [attempt, ...attempt.answers]))
      byMessage.set(recording.event(event), invoked);
  }
  return (event) =>
    "operation" in event && event.operation !== undefined
      ? operations.of(event.operation)?.invoked
      : byMessage.get(event);
}

function termOf(recording: Recording, event: TraceEvent): number | undefined {
  if ("term" in event && event.term !== undefined) return event.term;
  let replica: string | undefined;
  if (event.type === "send") replica = event.from;
  else if ("replica" in event) replica = event.replica;
  if (replica === undefined || !recording.replicas.includes(replica)) return undefined;
  return recording.lane(replica).at(event.at)?.term;
}

/** The searchable text of an event, without its numbers. */
function searchableText(event: TraceEvent): string {
  const words: unknown[] = [event.type];
  for (const [name, value] of Object.entries(event)) {
    if (typeof value === "string" && name !== "type") words.push(value);
  }
  if (event.type === "state") {
    for (const change of event.log ?? [])
      if (change.kind === "append") for (const { text, key } of change.entries) words.push(text, key);
  }
  return words.join(" ");
}
