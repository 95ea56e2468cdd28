// The first event in the trace of a course run.
import { type RunEvent, TRACE_FORMAT, TRACE_VERSION } from "../../lab/trace/index.ts";
import { clientIds, replicaIds } from "../protocol.ts";
import type { CourseConfig } from "./config/config.ts";

/** `config` is recorded whole. `replay` is as in the trace format; `producer` is the program and its version. */
export function runEventOf(
  config: Pick<CourseConfig, "name" | "replicas">,
  { seed, producer, ...rest }: { readonly seed: string; readonly producer: string; readonly replay?: string },
): RunEvent {
  return {
    type: "run",
    at: 0,
    format: TRACE_FORMAT,
    version: TRACE_VERSION,
    producer,
    name: config.name,
    seed,
    replicas: replicaIds(config.replicas),
    clients: clientIds(config.replicas),
    config: JSON.parse(JSON.stringify(config)),
    ...rest,
  };
}
