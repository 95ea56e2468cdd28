// The adapter interface for replicas that use a line-based protocol on stdin and stdout, such as Maelstrom.
import type { TraceEvent } from "../../../lab/trace/index.ts";
import type { CourseAddress, ParsedDatagram, RequestDatagram } from "../../protocol.ts";

/** A replica's output line, translated to a course message. */
export interface ParsedLine {
  readonly parsed: ParsedDatagram;
  /** For a message to another replica: the line for its receiver, and the function to call at each delivery. */
  readonly relay?: { readonly line: string; onDelivery(): void };
}

/** Translates between protocol lines and course messages. The simulation handles only course messages. */
export interface LineProtocol {
  /** Returns the first line to send to a replica. */
  greeting(id: CourseAddress): string;
  /** Parses a line from the replica `from`. Returns undefined if the line has no effect. */
  parse(line: string, from: CourseAddress): ParsedLine | undefined;
  /** Encodes a client request as a line. */
  encode(request: RequestDatagram): string;
  /** Converts an event to this protocol's messages and terminology, for the log and trace files. */
  translateEvent(event: TraceEvent): TraceEvent;
  /** If the adapter may have failed to detect a leader, returns a sentence that explains why. */
  caveat(): string | undefined;
}
