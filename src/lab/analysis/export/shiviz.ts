// The export of a trace as a ShiViz log: events with vector clocks.
import type { TraceEvent } from "../../trace/index.ts";
import { invokeText, persistText, returnText, runWideText, stateText, timerText } from "../short-text.ts";
import { type Exporter, ExportLimitError, type SelectedEvent } from "./exporter.ts";
import { RecentMessages } from "./recent-messages.ts";

/** The expression with which ShiViz parses the log. It is the log's first line. */
export const SHIVIZ_EXPRESSION = String.raw`(?<seconds>\d+\.\d+) (?<event>.*)\n(?<host>\S+) (?<clock>\{.*\})`;

type Clock = Readonly<Record<string, number>>;

/** Writes each event of a replica or a client with its vector clock. */
export class ShivizExporter implements Exporter {
  readonly #eventsMax: number;
  readonly #names = new Map<string, string>();
  readonly #clocks = new Map<string, Clock>();
  readonly #sent = new RecentMessages<Clock>();
  #events = 0;

  /** ShiViz takes too long to show more than `eventsMax` events. */
  constructor({ eventsMax }: { readonly eventsMax: number }) {
    this.#eventsMax = eventsMax;
  }

  add({ event, invocation }: SelectedEvent): string {
    if (event.type === "run") {
      // Ids that are already valid names are reserved first, so that they stay unchanged.
      for (const id of [...event.replicas, ...event.clients]) if (toHostName(id) === id) this.#names.set(id, id);
      // The second line is the delimiter between executions. It is empty, because there is only one.
      return `${SHIVIZ_EXPRESSION}\n\n`;
    }
    const host = hostOf(event);
    if (host === undefined) return "";
    const senderClock = event.type === "deliver" ? this.#sent.get(event.id) : undefined;
    const clock = this.#advance(host, senderClock);
    if (event.type === "send") this.#sent.set(event.id, clock);
    this.#events += 1;
    if (this.#events > this.#eventsMax) {
      throw new ExportLimitError(
        `more than ${this.#eventsMax} events: ShiViz cannot display a log of this size; ` +
          "filter with --from and --to, --node, --type or --term, or raise --max",
      );
    }
    const text = textOf(event, invocation).replaceAll(/\s+/g, " ");
    return `${(event.at / 1000).toFixed(6)} ${text}\n${this.#uniqueName(host)} ${JSON.stringify(clock)}\n`;
  }

  end(): string {
    return "";
  }

  /** A unique name for the host: a trace may have both "node 1" and "node_1". */
  #uniqueName(host: string): string {
    const known = this.#names.get(host);
    if (known !== undefined) return known;
    const taken = new Set(this.#names.values());
    let name = toHostName(host);
    for (let count = 2; taken.has(name); count++) name = `${toHostName(host)}_${count}`;
    this.#names.set(host, name);
    return name;
  }

  /** Advances the host's vector clock, after merging the clock `senderClock` of a received message. */
  #advance(host: string, senderClock: Clock = {}): Clock {
    const counts = new Map(Object.entries(this.#clocks.get(host) ?? {}));
    const own = this.#uniqueName(host);
    const before = counts.get(own) ?? 0;
    for (const [other, count] of Object.entries(senderClock))
      counts.set(other, Math.max(count, counts.get(other) ?? 0));
    const clock = Object.fromEntries(counts.set(own, before + 1));
    this.#clocks.set(host, clock);
    return clock;
  }
}

/**
 * Converts an id to a ShiViz host name. It must be one word, and not a number, which would be sorted first in a vector
 * clock's JSON.
 */
function toHostName(id: string): string {
  return `${/^[0-9]/.test(id) ? "n" : ""}${id.replaceAll(/\s/g, "_")}`;
}

/** The node at which an event happens; undefined for drops, and for events of the network or the whole run. */
function hostOf(event: TraceEvent): string | undefined {
  switch (event.type) {
    case "send":
      return event.from;
    case "deliver":
      return event.to;
    case "client-invoke":
    case "client-return":
      return event.client;
    default:
      return "replica" in event ? event.replica : undefined;
  }
}

function textOf(event: TraceEvent, invocation: SelectedEvent["invocation"]): string {
  switch (event.type) {
    case "send":
      return `send ${event.message} to ${event.to}${event.summary === undefined ? "" : `: ${event.summary}`}`;
    case "deliver":
      return `receive ${event.message} from ${event.from}`;
    case "state":
      return stateText(event);
    case "timer":
      return timerText(event);
    case "persist":
      return persistText(event);
    case "client-invoke":
      return invokeText(event);
    case "client-return":
      return returnText(event, invocation);
    case "annotation":
    case "replica-output":
      return event.text;
    case "violation":
    case "probe":
      return runWideText(event);
    default:
      return event.type;
  }
}
