// The host's interface to a world: the simulated clients and network of a config run or a step.
import type { TraceEvent } from "../../../lab/trace/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import type { HostedMachine } from "./effects.ts";
import type { Fleet } from "./fleet.ts";
import type { Counts } from "./statistics.ts";
import type { VerdictOccurrence, Verdicts } from "./verdicts.ts";

/** The receivers of a world's events. */
export interface WorldObservers {
  /** Receives all events except messages and operations, in order. */
  readonly observe?: ((event: TraceEvent) => void) | undefined;
  /** Receives messages and operations. Omit it if they aren't needed: it costs time on every message. */
  readonly observeMessage?: ((event: TraceEvent) => void) | undefined;
}

/** The main state machine of a run. Its fleet also collects the effects of the probes that follow it. */
export interface HostedWorld<Packet> extends HostedMachine<Packet> {
  readonly fleet: Fleet<Packet>;
  readonly counts: Counts;
  readonly verdicts: Verdicts;
  /** The replica that the log marks as the leader, or NO_LEADER. */
  readonly leader: CourseAddress;
  /** Records something that only the host can see, such as an ignored signal. */
  addVerdict(occurrence: VerdictOccurrence): void;
}
