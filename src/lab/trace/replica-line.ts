// The lines by which a replica in any language reports its state: JSON on standard output or error, with "keelson" as
// the first key.

import { JsonError, parseJsonInput } from "../../base/index.ts";
import type { TraceEvent } from "./event.ts";
import { parseTraceLine } from "./reader.ts";

/** The kinds of events that a replica may print. */
const PRINTABLE_TYPES = ["state", "timer", "persist", "annotation", "violation"] as const;

/** The event in a line, or the reason why the line is malformed. */
export type ReplicaLine =
  { readonly kind: "event"; readonly event: TraceEvent } | { readonly kind: "error"; readonly reason: string };

const LINE_PREFIX = /^\s*\{\s*"keelson"\s*:/;

/**
 * Parses a line that a replica printed; the caller supplies the replica and the time. Undefined for ordinary output.
 * Never throws.
 */
export function parseReplicaLine(
  text: string,
  { replica, at }: { readonly replica: string; readonly at: number },
): ReplicaLine | undefined {
  if (!LINE_PREFIX.test(text)) return undefined;
  let printed: unknown;
  try {
    printed = parseJsonInput(text);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return { kind: "error", reason: error.problem };
  }
  const { keelson: type, ...fields } = printed as Readonly<Record<string, unknown>>;
  if (!PRINTABLE_TYPES.some((name) => name === type)) {
    return {
      kind: "error",
      reason: `"keelson" is ${JSON.stringify(type)}; it must be one of ${PRINTABLE_TYPES.join(", ")}`,
    };
  }
  const parsed = parseTraceLine(JSON.stringify({ ...fields, type, at, replica }));
  if (parsed.kind === "event") return { kind: "event", event: withTypeAndTimeFirst(parsed.event) };
  return { kind: "error", reason: parsed.kind === "error" ? parsed.reason : "not a trace event" };
}

/** Moves the type and the time to the front of the event, for readability. */
function withTypeAndTimeFirst<Event extends TraceEvent>(event: Event): Event {
  const { type, at, ...rest } = event;
  return { type, at, ...rest } as Event;
}
