// Forwards the Raft core's log messages to the member's diagnostic log.
import { type Clock, RepeatFilter } from "../../base/index.ts";
import type { ReplicaOptions } from "../replica/index.ts";
import type { EventLog } from "./ports.ts";

/**
 * Returns a logger that forwards warnings, and rate-limits repeated ones. Raft itself suppresses only consecutive
 * duplicates, which doesn't help when warnings about two faulty peers alternate on every heartbeat.
 *
 * Informational messages about elections are dropped, because the member logs leader changes itself.
 */
export function raftLogger(log: Pick<EventLog, "warn">, clock: Clock): NonNullable<ReplicaOptions["logger"]> {
  const filter = new RepeatFilter();
  return {
    info: () => undefined,
    warn(line) {
      if (filter.admits(line, clock.now())) log.warn(line);
    },
  };
}
