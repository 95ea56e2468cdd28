// The search for events by member, type, term, key or any text.
import type { Recording } from "../../../src/lab/explain/index.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";
import { isAbout } from "../event-line.ts";
import { operationFinder, sendEventOf } from "../event-state.ts";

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
  const operationOf = operationFinder(recording);
  const matchers = tests.map((test) => {
    // By event number: 1 for a match, -1 for none, and 0 if it has not been tested.
    const results = new Int8Array(events.length);
    // A delivery or drop also matches by its send event, and a client's message or return by the client's call.
    const matches = (number: number): boolean => {
      if (results[number] !== 0) return results[number] === 1;
      const event = recording.event(number);
      const origin = sendEventOf(recording, event) ?? operationOf(number)?.event ?? number;
      results[number] = (origin < number && matches(origin)) || test(event) ? 1 : -1;
      return results[number] === 1;
    };
    return matches;
  });
  let count = 0;
  for (let number = 1; number < events.length; number++) {
    if (matchers.every((matches) => matches(number))) {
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

/** Accepts names as the explanations write them: a request as `#83X8`, and a long key and value as `67YA…=dfa1…`. */
function parseQuery(recording: Recording, query: string): readonly Test[] {
  const names = new Set([...(recording.run?.clients ?? []), ...recording.replicas]);
  const words = query.replaceAll(/\bterm[ :=]+(?=\d)/gi, "t").split(/[.,:]?(?:\s+|$)|…/);
  return words
    .filter((word) => word !== "")
    .map((word): Test => {
      if (names.has(word)) return (event) => isAbout(event, word);
      const term = /^t(\d+)$/i.exec(word)?.[1];
      if (term !== undefined) return (event) => termOf(recording, event) === Number(term);
      const calls = word.startsWith("#") ? callsWithId(recording, word.slice(1)) : undefined;
      if (calls?.size) return (event) => calls.has(event);
      // Every course message has a field `leader`, so field names count only in a word such as `voteGranted:true`.
      const [part, withFieldNames] = [normalized(word), word.includes(":")];
      return (event) => normalized(searchableText(event, { withFieldNames })).includes(part);
    });
}

function normalized(text: string): string {
  return text.replaceAll(/\\?"/g, "").toLowerCase();
}

/** Returns the calls of the operations that have a request whose ID begins with `prefix`. */
function callsWithId({ operations }: Recording, prefix: string): ReadonlySet<TraceEvent> {
  const isNamed = ({ mid }: { readonly mid: string }): boolean => mid.toLowerCase().startsWith(prefix.toLowerCase());
  return new Set(operations.all.filter(({ attempts }) => attempts.some(isNamed)).map(({ invoked }) => invoked));
}

function termOf(recording: Recording, event: TraceEvent): number | undefined {
  if ("term" in event && event.term !== undefined) return event.term;
  let replica: string | undefined;
  if (event.type === "send") replica = event.from;
  else if ("replica" in event) replica = event.replica;
  if (replica === undefined || !recording.replicas.includes(replica)) return undefined;
  return recording.lane(replica).at(event.at)?.term;
}

/** The strings of an event, the commands that it appends to a log, and its value or message body. */
function searchableText(event: TraceEvent, { withFieldNames }: { readonly withFieldNames: boolean }): string {
  const words: unknown[] = Object.values(event).filter((value) => typeof value === "string");
  const body = event.type === "send" ? JSON.stringify(event.body ?? "") : "";
  words.push(withFieldNames ? body : body.replaceAll(/"\w*":/g, ""));
  if ("value" in event) {
    const value = typeof event.value === "string" ? event.value : JSON.stringify(event.value);
    words.push("key" in event ? `${event.key}=${value}` : value);
  }
  if (event.type === "state") {
    for (const change of event.log ?? [])
      if (change.kind === "append") for (const { text, key } of change.entries) words.push(text, key);
  }
  return words.join(" ");
}
