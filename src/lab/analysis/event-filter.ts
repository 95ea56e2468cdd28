// The event filter of `keelson trace print` and `keelson trace export`.
import { classifyMessage, isRoutine } from "../explain/index.ts";
import { Heartbeats, type RunState, type SendEvent, type TraceEvent } from "../trace/index.ts";

/** The events to select. An undefined field matches everything. */
export interface EventFilter {
  readonly nodes?: readonly string[] | undefined;
  /** Matches event types as well as message types. */
  readonly types?: readonly string[] | undefined;
  /** Matches message types only. */
  readonly messages?: readonly string[] | undefined;
  readonly terms?: { readonly from: number; readonly to: number } | undefined;
  readonly keys?: readonly string[] | undefined;
  /** The inclusive time range, in ms since the start of the run. */
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
  /** Includes heartbeats and routine events. */
  readonly all: boolean;
}

/** How to treat an event. "heartbeat" means that the event matches the filter, but is counted instead of printed. */
export type FilterDecision = "print" | "heartbeat" | "hide";

interface SentMessage {
  readonly send: SendEvent;
  /** Whether the message is a heartbeat or a heartbeat response. */
  readonly isQuiet: boolean;
}

/** Applies a filter event by event, and remembers which messages and operations belong to the selected keys. */
export class EventSelector {
  readonly #filter: EventFilter;
  /** Messages in flight. Their deliver and drop events don't repeat the term or the body. */
  readonly #sends = new Map<number, SentMessage>();
  readonly #heartbeats = new Heartbeats();
  /** The operations on the selected keys. */
  readonly #operations = new Set<number>();
  /** The message IDs (`MID`) of the requests for the selected keys. */
  readonly #requests = new Set<string>();

  constructor(filter: EventFilter) {
    this.#filter = filter;
  }

  /** Applies the filter to the next event. `state` is the state of the run after that event. */
  decide(event: TraceEvent, state: RunState): FilterDecision {
    const sent = this.#trackMessage(event);
    const { fromMs = 0, toMs = Number.POSITIVE_INFINITY } = this.#filter;
    // Keys must be tracked from the start of the trace, so this precedes the time filter.
    const passes = this.#passesKeys(event, sent) && this.#passesOtherFilters(event, { sent, state });
    if (!passes || event.at < fromMs || event.at > toMs) return "hide";
    return this.#applyVerbosity(event, sent);
  }

  #trackMessage(event: TraceEvent): SentMessage | undefined {
    if (event.type === "send") {
      const sent = { send: event, isQuiet: this.#heartbeats.isQuiet(event) };
      this.#sends.set(event.id, sent);
      return sent;
    }
    if (event.type !== "deliver" && event.type !== "drop") return undefined;
    const sent = this.#sends.get(event.id);
    this.#sends.delete(event.id);
    return sent;
  }

  #passesOtherFilters(
    event: TraceEvent,
    { sent, state }: { readonly sent: SentMessage | undefined; readonly state: RunState },
  ): boolean {
    const { nodes, types, messages, terms } = this.#filter;
    const message = "message" in event ? event.message : undefined;
    if (types !== undefined && !types.includes(event.type) && (message === undefined || !types.includes(message))) {
      return false;
    }
    if (messages !== undefined && (message === undefined || !messages.includes(message))) return false;
    if (nodes !== undefined && !isAbout(event, nodes)) return false;
    if (terms === undefined) return true;
    const term = termOf(event, { sent, state });
    return term !== undefined && term >= terms.from && term <= terms.to;
  }

  #passesKeys(event: TraceEvent, sent: SentMessage | undefined): boolean {
    const { keys } = this.#filter;
    if (keys === undefined) return true;
    switch (event.type) {
      case "client-invoke":
        if (!keys.includes(event.key)) return false;
        this.#operations.add(event.operation);
        return true;
      case "client-return":
        return this.#operations.has(event.operation);
      case "send":
      case "deliver":
      case "drop":
        return sent !== undefined && this.#isAboutKeys(sent.send, keys);
      case "state":
        return (event.log ?? []).some(
          (change) =>
            change.kind === "append" &&
            change.entries.some(
              ({ key, operation }) =>
                (key !== undefined && keys.includes(key)) ||
                (operation !== undefined && this.#operations.has(operation)),
            ),
        );
      default:
        return false;
    }
  }

  #isAboutKeys({ operation, body }: SendEvent, keys: readonly string[]): boolean {
    if (operation !== undefined && this.#operations.has(operation)) return true;
    if (typeof body !== "object" || body === null || Array.isArray(body)) return false;
    const fields = new Map(Object.entries(body));
    const [key, request] = [fields.get("key"), fields.get("MID")];
    if (typeof key === "string" && keys.includes(key)) {
      if (typeof request === "string") this.#requests.add(request);
      return true;
    }
    return typeof request === "string" && this.#requests.has(request);
  }

  #applyVerbosity(event: TraceEvent, sent: SentMessage | undefined): FilterDecision {
    const { all, types = [], messages = [] } = this.#filter;
    if (all || event.type === "run") return "print";
    if (sent?.isQuiet === true) return messages.includes(sent.send.message) ? "print" : "heartbeat";
    return isRoutine(event) && !types.includes(event.type) ? "hide" : "print";
  }
}

function isAbout(event: TraceEvent, nodes: readonly string[]): boolean {
  if ("from" in event) return nodes.includes(event.from) || nodes.includes(event.to);
  if ("client" in event) return nodes.includes(event.client);
  // An event of the whole run concerns every node.
  return !("replica" in event) || event.replica === undefined || nodes.includes(event.replica);
}

/** Returns the term of an event's message, or else the current term of its sender or replica. */
function termOf(
  event: TraceEvent,
  { sent, state }: { readonly sent: SentMessage | undefined; readonly state: RunState },
): number | undefined {
  if (sent !== undefined) return classifyMessage(sent.send).term ?? state.termOf(sent.send.from);
  if ("replica" in event && event.replica !== undefined && event.type !== "client-return") {
    return state.termOf(event.replica);
  }
  return undefined;
}
