// The interface between the world (the simulated clients and network) and its host. The world performs no I/O. It emits
// effects, which the host executes in order on real processes or in-memory replicas.
import type { CourseAddress, ParsedDatagram, RequestDatagram } from "../../protocol.ts";

/** A datagram as the host received it. */
export interface ReceivedDatagram<Packet> {
  readonly parsed: ParsedDatagram;
  /** The host's opaque representation of the message, which is passed back in the `deliver` effect. */
  readonly packet: Packet;
  readonly bytes: number;
  readonly now: number;
}

/**
 * A state machine that a host drives: first the world, and then the probes. Times are monotonic, in ms since the start
 * of the run.
 */
export interface HostedMachine<Packet> {
  /** Handles a datagram from a replica. */
  receive(from: CourseAddress, received: ReceivedDatagram<Packet>): void;
  receiveNotUtf8(from: CourseAddress, now: number): void;
  /**
   * Handles the exit of a replica's process. `how` is a description such as "exit status 1" or "SIGSEGV", followed by
   * the last line of stderr, if any.
   */
  exited(replica: CourseAddress, how: string, now: number): void;
  /** Returns the time by which `advance` must next be called. */
  nextDeadline(): number;
  /** Does everything that is due by `now`. */
  advance(now: number): void;
}

/** Sends a client's request. */
export interface RequestEffect {
  readonly type: "request";
  readonly to: CourseAddress;
  readonly message: RequestDatagram;
  /** A host in real time calls this just before the send, so that the request's latency excludes the runner's work. */
  readonly onSend?: ((now: number) => void) | undefined;
}

/** An action for the host to execute. `Packet` is the host's representation of a message, forwarded unchanged. */
export type Effect<Packet> =
  | { readonly type: "deliver"; readonly to: CourseAddress; readonly packet: Packet }
  | RequestEffect
  | { readonly type: "kill" | "pause" | "resume" | "restart"; readonly replica: CourseAddress }
  /**
   * The state machine has finished. After the world finishes, the host runs any probes, terminates all replicas and
   * collects the result.
   */
  | { readonly type: "finish" };
