// The route of Raft's log lines into the member's log.
import { type Clock, RepeatFilter } from "../../base/index.ts";
import type { ReplicaOptions } from "../replica/index.ts";
import type { EventLog } from "./ports.ts";

/**
 * Passes on warnings, at a limited rate: Raft omits only a line that equals the previous one, and two faulty peers
 * alternate with every heartbeat. Elections are left out, because the member logs its leaders itself.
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
