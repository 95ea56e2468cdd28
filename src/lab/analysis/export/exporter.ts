// The interface of all exporters: events in, chunks of text out.

import { UsageError } from "../../../base/index.ts";
import type { RunState, TraceEvent } from "../../trace/index.ts";

/** An event that passed the filter, with its context. */
export interface SelectedEvent {
  readonly event: TraceEvent;
  /** The run's state after the event. The next event mutates it, so don't keep it. */
  readonly state: RunState;
  /** For a client-return event, the operation that it completes. */
  readonly invocation: ReturnType<RunState["openOperation"]>;
}

/** Converts a trace to another format, event by event. */
export interface Exporter {
  /** Adds the next event, starting with the run event, and returns any finished output. Throws ExportLimitError. */
  add(selected: SelectedEvent): string;
  /** Returns the remaining text. */
  end(): string;
}

/** The trace has more events than the target format can usefully show. */
export class ExportLimitError extends UsageError {
  override readonly name = "ExportLimitError";
}
