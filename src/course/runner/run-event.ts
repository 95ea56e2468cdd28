// The first event in the trace of a course run.
import { type RunEvent, TRACE_FORMAT, TRACE_VERSION } from "../../lab/trace/index.ts";
import { clientIds, replicaIds } from "../protocol.ts";
import type { CourseConfig } from "./config/config.ts";

/**
 * Builds the `run` event, which includes the full config. `replay` is the command that repeats the run, and `producer`
 * is the program's name and version.
 */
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
