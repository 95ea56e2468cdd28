// A protocol of lines on stdin and stdout, as the host of a run uses it.
import type { TraceEvent } from "../../../lab/trace/index.ts";
import type { CourseAddress, ParsedDatagram, RequestDatagram } from "../../protocol.ts";

/** A replica's line as a message of the course. */
export interface ParsedLine {
  readonly parsed: ParsedDatagram;
  /** For a message to another replica: the line for its receiver, and the function to call at each delivery. */
  readonly relay?: { readonly line: string; onDelivery(): void };
}

/** Translates between one run's lines and the course's messages, which are all that a world knows. */
export interface LineProtocol {
  /** The first line for a replica. */
  greeting(id: CourseAddress): string;
  /** Reads a line of the replica `from`. Returns undefined if the line has no effect. */
  parse(line: string, from: CourseAddress): ParsedLine | undefined;
  /** The line of a client's request. */
  encode(request: RequestDatagram): string;
  /** An event as the run's files show it, with this protocol's messages and words. */
  shown(event: TraceEvent): TraceEvent;
  /** A sentence on why the translation may have missed a leader so far, if it may have. */
  doubt(): string | undefined;
}
