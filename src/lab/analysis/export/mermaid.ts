// The export of a trace as a Mermaid sequence diagram.
import { invokeText, returnText, runWideText, stateText } from "../short-text.ts";
import { type Exporter, ExportLimitError, type SelectedEvent } from "./exporter.ts";

/** Draws an arrow for each message when it arrives or is lost, and notes for what happens to replicas. */
export class MermaidExporter implements Exporter {
  readonly #messagesMax: number;
  /** The replicas, from left to right. */
  #replicas: readonly string[] = [];
  /** Participants get aliases, because an id may be a Mermaid keyword. */
  readonly #aliases = new Map<string, string>();
  readonly #participants = new Set<string>();
  #body = "";
  #messages = 0;

  /** A diagram with more than `messagesMax` messages is unreadable, and Mermaid refuses to draw it. */
  constructor({ messagesMax }: { readonly messagesMax: number }) {
    this.#messagesMax = messagesMax;
  }

  add(selected: SelectedEvent): string {
    const { event } = selected;
    if (event.type === "run") {
      this.#replicas = event.replicas;
      for (const [index, id] of [...event.replicas, ...event.clients].entries()) this.#aliases.set(id, `p${index}`);
    } else {
      this.#body += this.#lineOf(selected);
    }
    return "";
  }

  end(): string {
    const participants = [...this.#aliases]
      .filter(([id]) => this.#participants.has(id))
      .map(([id, alias]) => `  participant ${alias} as ${mermaidText(id)}\n`);
    return `sequenceDiagram\n${participants.join("")}${this.#body}`;
  }

  #lineOf({ event, invocation }: SelectedEvent): string {
    switch (event.type) {
      case "deliver":
        return this.#arrow(event, "->>");
      case "drop":
        return this.#arrow({ ...event, message: `${event.message} (${event.reason})` }, "-x");
      case "state":
        return this.#note(event.replica, stateText(event));
      case "kill":
      case "crash":
      case "restart":
      case "pause":
      case "resume":
        return this.#note(event.replica, "detail" in event ? `${event.type}: ${event.detail}` : event.type);
      case "partition":
      case "heal":
      case "violation":
      case "probe":
      case "verdict":
        return this.#noteOverAll(runWideText(event));
      case "client-invoke":
        return this.#note(event.client, invokeText(event));
      case "client-return":
        return this.#note(event.client, returnText(event, invocation));
      case "annotation":
        return event.replica === undefined ? this.#noteOverAll(event.text) : this.#note(event.replica, event.text);
      default:
        return "";
    }
  }

  #arrow({ from, to, message }: { from: string; to: string; message: string }, arrow: string): string {
    this.#messages += 1;
    if (this.#messages > this.#messagesMax) {
      throw new ExportLimitError(
        `more than ${this.#messagesMax} messages: the diagram would be unreadable; ` +
          "filter with --from and --to, --node, --message or --term, or raise --max",
      );
    }
    return `  ${this.#alias(from)}${arrow}${this.#alias(to)}: ${mermaidText(message)}\n`;
  }

  #note(id: string, text: string): string {
    return `  Note over ${this.#alias(id)}: ${mermaidText(text)}\n`;
  }

  #noteOverAll(text: string): string {
    const ends = new Set([this.#replicas[0], this.#replicas.at(-1)].map((id) => this.#alias(id ?? "run")));
    return `  Note over ${[...ends].join(",")}: ${mermaidText(text)}\n`;
  }

  /** A node that the run event doesn't list becomes a participant when it first appears. */
  #alias(id: string): string {
    this.#participants.add(id);
    const known = this.#aliases.get(id);
    if (known !== undefined) return known;
    const alias = `p${this.#aliases.size}`;
    this.#aliases.set(id, alias);
    return alias;
  }
}

/** Escapes Mermaid's syntax characters, and joins lines. */
function mermaidText(text: string): string {
  return text
    .replaceAll(/[#;<>{}"]/g, (character) => `#${character.charCodeAt(0)};`)
    .replaceAll(/\s+/g, " ")
    .replaceAll(/\bend\b/g, "#101;nd");
}
