// Detects heartbeat messages, so that trace viewers can collapse them.
import type { SendEvent } from "./message-events.ts";

const HEARTBEAT = /^heart[-_]?beat/i;
const APPEND = /^append/i;
const ANSWER = /(?:response|reply|result|ack|resp)$/i;

/**
 * Classifies heartbeats and their responses. The producer's `heartbeat` field takes precedence. Without it, a heartbeat
 * is named Heartbeat... or is an append with empty `entries`; its response is named ...Response or ...Reply and follows
 * on the same link. Pass it every send of a run, in order.
 */
export class Heartbeats {
  /** The links, as "from/to", whose last request was a heartbeat. */
  readonly #heartbeatLinks = new Set<string>();

  /** Whether the run's next message is a heartbeat, or the response to one. */
  isQuiet(send: SendEvent): boolean {
    const { from, to, message, heartbeat } = send;
    if (ANSWER.test(message)) return heartbeat ?? this.#heartbeatLinks.has(`${to}/${from}`);
    const isQuiet = heartbeat ?? isHeartbeat(send);
    if (isQuiet) this.#heartbeatLinks.add(`${from}/${to}`);
    else this.#heartbeatLinks.delete(`${from}/${to}`);
    return isQuiet;
  }
}

function isHeartbeat({ message, body }: SendEvent): boolean {
  if (HEARTBEAT.test(message)) return true;
  if (!APPEND.test(message) || typeof body !== "object" || body === null || !("entries" in body)) return false;
  return Array.isArray(body.entries) && body.entries.length === 0;
}
