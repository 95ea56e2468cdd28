// Connects clients to replicas: delivers requests, traces both directions, and validates responses.
import type { TraceEvent } from "../../../lab/trace/index.ts";
import type { AnswerDatagram, CourseAddress, RequestDatagram } from "../../protocol.ts";
import type { RequestEffect } from "./effects.ts";
import type { Fleet } from "./fleet.ts";
import type { MessageNumbers } from "./network.ts";
import type { Counts } from "./statistics.ts";

/** The simulation components needed to carry requests and responses. */
export interface ClientLink<Packet> {
  readonly fleet: Fleet<Packet>;
  readonly counts: Counts;
  readonly numbers: MessageNumbers;
  /** Receives each operation and each message. */
  readonly observeMessage: ((event: TraceEvent) => void) | undefined;
}

/** The state of one request attempt, which is identified by its MID (message ID). */
export type AttemptState = "waiting" | "done" | "redirected" | "failed";

/** The state of an attempt after its first response. */
export const STATE_AFTER = { ok: "done", redirect: "redirected", fail: "failed" } as const;

interface KnownAttempt {
  readonly request: { readonly client: CourseAddress; readonly type: "get" | "put" };
  readonly state: AttemptState;
}

/** Delivers a request to the replica that it addresses. See RequestEffect for `onSend`. */
export function sendRequest<Packet>(
  link: ClientLink<Packet>,
  message: RequestDatagram,
  now: number,
  onSend?: RequestEffect["onSend"],
): void {
  const { fleet, counts, numbers, observeMessage } = link;
  const { src: from, dst: to } = message;
  const trace = { at: now, id: numbers.next(), from, to, message: message.type };
  // A request for a replica that is still starting waits for its hello, and that wait is part of the latency.
  const effect: RequestEffect = { type: "request", to, message, onSend: fleet.isListening(to) ? onSend : undefined };
  const lost = fleet.deliver(effect, { from, to, now });
  if (lost === "overflow") counts.blockedMessages++;
  observeMessage?.({ ...trace, type: "send", bytes: JSON.stringify(message).length, body: { ...message } });
  observeMessage?.(lost === undefined ? { ...trace, type: "deliver" } : { ...trace, type: "drop", reason: lost });
}

/** Traces a response from the replica `from`. `bytes` is the datagram's size. */
export function traceAnswer<Packet>(
  { numbers, observeMessage }: ClientLink<Packet>,
  { from, message, bytes, now }: { from: CourseAddress; message: AnswerDatagram; bytes: number; now: number },
): void {
  const id = numbers.next();
  const { dst: to, type } = message;
  observeMessage?.({ type: "send", at: now, id, from, to, message: type, bytes, body: { ...message } });
  observeMessage?.({ type: "deliver", at: now, id, from, to, message: type });
}

/** Returns a description of a response's protocol violation, if any. Does not check that the value is correct. */
export function responseViolation(message: AnswerDatagram, attempt: KnownAttempt | undefined): string | undefined {
  const { MID, type, dst } = message;
  if (attempt === undefined) return `answered MID "${MID}", which no client ever used`;
  const { request, state } = attempt;
  if (dst !== request.client) return `answered MID "${MID}" to ${dst}, but the request came from ${request.client}`;
  if (state === "redirected" || state === "failed") {
    return `answered MID "${MID}" (${type}) after it had been ${state}; the client has already retried with a new MID`;
  }
  if (state === "waiting" && type === "ok" && request.type === "get" && message.value === undefined) {
    return `answered the get with MID "${MID}" with ok, but without a "value"`;
  }
  return undefined;
}
