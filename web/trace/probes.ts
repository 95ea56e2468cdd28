// The probes at the end of a course trace: reads that the runner made after the run, which don't change its verdict.
import type { Recording } from "../../src/lab/explain/index.ts";
import type { ProbeEvent } from "../../src/lab/trace/index.ts";

export interface ProbePhase {
  /** When the run ended, in ms. */
  readonly from: number;
  readonly probes: readonly ProbeEvent[];
}

/** Undefined for a trace without probes. */
export function findProbePhase(recording: Recording): ProbePhase | undefined {
  const probes: ProbeEvent[] = [];
  let from: number | undefined;
  for (let number = recording.eventCount; number >= 1; number--) {
    const event = recording.event(number);
    if (event.type === "probe") probes.unshift(event);
    else if (event.type === "annotation" && event.topic === "probe") from = event.at;
    else if (event.type !== "verdict" && event.type !== "replica-output") break;
  }
  const [first] = probes;
  return first && { from: from ?? first.at, probes };
}
