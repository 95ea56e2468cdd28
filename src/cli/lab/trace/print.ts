// The printer of `keelson trace print`. It reads the trace only as fast as the output drains.

import { printable } from "../../../base/index.ts";
import { type EventFilter, EventSelector } from "../../../lab/analysis/index.ts";
import { type RunEvent, RunState, type TraceEvent } from "../../../lab/trace/index.ts";
import { paintFor } from "../../../platform/terminal/index.ts";
import { ConfigError } from "../../flags.ts";
import { ColumnLayout } from "./columns/column-layout.ts";
import type { ColumnEntry } from "./columns/entries.ts";
import { CLIENTS_COLUMN, EventRows } from "./columns/event-rows.ts";
import { readTrace } from "./open-trace.ts";
import { requireNodes } from "./selected-events.ts";

/** The options of `printTrace`. */
export interface PrintOptions {
  readonly filter: EventFilter;
  /** Prints only the event with this number, and `context` matching events before and after it. */
  readonly around?: { readonly number: number; readonly context: number } | undefined;
  readonly width: number;
  readonly colors: boolean;
  readonly output: TextOutput;
}

/** A writable stream. `write` returns false when the caller must wait for "drain". */
export interface TextOutput {
  write(text: string): boolean;
  once(event: "drain", listener: () => void): unknown;
}

/** A summary of the printed output. */
export interface PrintResult {
  readonly events: number;
  readonly printed: number;
}

const CHUNK_LINES = 2000;

/**
 * Prints the events that pass the filter. Throws ConfigError if the file is not a trace, or if the flags refer to a
 * node or event that it does not contain.
 */
export async function printTrace(file: string, options: PrintOptions): Promise<PrintResult> {
  const { filter, around, output } = options;
  // Key filters and event numbers need the trace from its start.
  const canSeek = filter.keys === undefined && around === undefined;
  const printer = new TracePrinter(options);
  for await (const items of readTrace(file, { fromMs: canSeek ? filter.fromMs : undefined })) {
    for (const item of items) {
      if (item.kind === "keyframe") printer.keyframe(item.keyframe);
      else printer.event(item.event, item.number);
      if (printer.isDone) break;
    }
    const text = printer.takeOutput();
    if (text !== "" && !output.write(text)) await drained(output);
    if (printer.isDone) break;
  }
  printer.end();
  const text = printer.takeOutput();
  if (text !== "" && !output.write(text)) await drained(output);
  return printer.result;
}

function drained(output: TextOutput): Promise<void> {
  return new Promise((resolve) => {
    output.once("drain", () => resolve());
  });
}

/** An event that may be printed. */
interface PrintableEvent {
  readonly event: TraceEvent;
  readonly number: number;
  readonly begun: ReturnType<RunState["openOperation"]>;
}

class TracePrinter {
  readonly #options: PrintOptions;
  readonly #selector: EventSelector;
  #state = new RunState();
  #run: RunEvent | undefined;
  #rows: EventRows | undefined;
  #layout: ColumnLayout | undefined;
  #lines: string[] = [];
  /** With `around`: the last matching events before the marked one. */
  #leadingContext: PrintableEvent[] = [];
  #printedSinceTarget = 0;
  #events = 0;
  #printed = 0;
  isDone = false;

  constructor(options: PrintOptions) {
    this.#options = options;
    this.#selector = new EventSelector(options.filter);
  }

  get result(): PrintResult {
    return { events: this.#events, printed: this.#printed };
  }

  /** Returns the buffered text, once there is a whole chunk or the trace has ended. */
  takeOutput(): string {
    if (this.#lines.length === 0 || (this.#lines.length < CHUNK_LINES && !this.#isEnding)) return "";
    const text = `${this.#lines.join("\n")}\n`;
    this.#lines = [];
    return text;
  }

  #isEnding = false;

  /** A keyframe right after the run event follows a seek, and provides the initial state. */
  keyframe(view: ConstructorParameters<typeof RunState>[0]): void {
    if (this.#events > 1 || view === undefined) return;
    this.#restart(new RunState(view));
  }

  event(event: TraceEvent, number: number): void {
    this.#events = number;
    if (event.type === "run") this.#begin(event);
    const invocation = event.type === "client-return" ? this.#state.openOperation(event.operation) : undefined;
    this.#state.apply(event);
    const { toMs = Number.POSITIVE_INFINITY } = this.#options.filter;
    if (event.at > toMs) this.isDone = true;
    const verdict = this.#selector.decide(event, this.#state);
    const isTarget = number === this.#options.around?.number;
    if (verdict === "heartbeat" && !isTarget) this.#omitHeartbeat(event);
    else if (verdict === "print" || isTarget) this.#printOrBuffer({ event, number, begun: invocation });
  }

  end(): void {
    this.#isEnding = true;
    const { around } = this.#options;
    if (around !== undefined && this.#events < around.number) {
      throw new ConfigError(`--around ${around.number}: the trace has ${this.#events} events`);
    }
    this.#draw(this.#rows?.end() ?? []);
  }

  #begin(run: RunEvent): void {
    this.#run = run;
    this.#restart(new RunState());
    const { name, seed, producer } = run;
    const heading = [
      `# ${name}, seed ${seed}, by ${producer}`,
      ...(run.replay === undefined ? [] : [`# replay: ${run.replay}`]),
    ];
    this.#lines.push(...heading.map(printable), this.#layout?.heading() ?? "");
  }

  #restart(state: RunState): void {
    const { filter, width, colors } = this.#options;
    const { replicas = [], clients = [] } = this.#run ?? {};
    const requestedNodes = filter.nodes;
    requireNodes(requestedNodes, [...replicas, ...clients]);
    const columns = requestedNodes === undefined ? replicas : replicas.filter((id) => requestedNodes.includes(id));
    const withClients =
      clients.length > 0 && (requestedNodes === undefined || clients.some((id) => requestedNodes.includes(id)));
    this.#state = state;
    this.#rows = new EventRows({ columns, state });
    const allColumns = withClients ? [...columns, CLIENTS_COLUMN] : columns;
    this.#layout = new ColumnLayout({ replicas: allColumns, width, paint: paintFor({ colors }), numbered: true });
  }

  #omitHeartbeat(event: TraceEvent): void {
    const isBeforeTarget = this.#options.around !== undefined && this.#printedSinceTarget === 0;
    if (event.type === "send" && !isBeforeTarget) this.#draw(this.#rows?.omitHeartbeat(event) ?? []);
  }

  #printOrBuffer(candidate: PrintableEvent): void {
    const { around } = this.#options;
    if (around === undefined) return this.#print(candidate, false);
    if (candidate.number < around.number) {
      this.#leadingContext.push(candidate);
      if (this.#leadingContext.length > around.context) this.#leadingContext.shift();
      return;
    }
    for (const earlier of this.#leadingContext) this.#print(earlier, false);
    this.#leadingContext = [];
    this.#print(candidate, candidate.number === around.number);
    this.#printedSinceTarget += 1;
    if (this.#printedSinceTarget > around.context) this.isDone = true;
  }

  #print({ event, number, begun: invocation }: PrintableEvent, marked: boolean): void {
    if (event.type === "run") return;
    this.#printed += 1;
    this.#draw(this.#rows?.add(event, { number, marked, begun: invocation }) ?? []);
  }

  #draw(entries: readonly ColumnEntry[]): void {
    for (const entry of entries) {
      for (const line of this.#layout?.draw(entry) ?? []) this.#lines.push(line);
    }
  }
}
