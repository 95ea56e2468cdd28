// A trace file as a stream of filtered events, for the exporters.
import { type EventFilter, EventSelector, type SelectedEvent } from "../../../lab/analysis/index.ts";
import { RunState } from "../../../lab/trace/index.ts";
import { ConfigError } from "../../flags.ts";
import { readTrace } from "./open-trace.ts";

/**
 * Yields the run event, then all that pass the filter. Throws ConfigError as readTrace does, and for an unknown node.
 */
export async function* selectedEvents(file: string, filter: EventFilter): AsyncGenerator<SelectedEvent> {
  const selector = new EventSelector(filter);
  const state = new RunState();
  const { toMs = Number.POSITIVE_INFINITY } = filter;
  for await (const items of readTrace(file)) {
    for (const item of items) {
      if (item.kind !== "event") continue;
      const { event } = item;
      if (event.at > toMs) return;
      if (event.type === "run") requireNodes(filter.nodes, [...event.replicas, ...event.clients]);
      const begun = event.type === "client-return" ? state.openOperation(event.operation) : undefined;
      state.apply(event);
      if (selector.decide(event, state) === "print" || event.type === "run") yield { event, state, invocation: begun };
    }
  }
}

/** Throws ConfigError if a requested node ID does not occur in the trace. */
export function requireNodes(
  requested: readonly string[] | undefined,
  known: readonly string[],
  flag = "--node",
): void {
  const unknown = requested?.find((id) => !known.includes(id));
  if (unknown !== undefined) throw new ConfigError(`${flag} ${unknown}: the trace has ${known.join(", ")}`);
}
