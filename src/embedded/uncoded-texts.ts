// The meaning of texts that come without a code: those of members before version 0.4.0, and those that Node itself
// writes to a member's standard error. No other file of this layer decides anything by a member's sentences.
import type { LogReport, Refusal } from "./protocol.ts";

/** The member's own lines, V8's when the heap is full, and an uncaught error. */
const EXIT_LINE = /^(\S+ )?FATAL |^\{"level":"fatal"|^\w*Error\b|removed from the cluster; shutting down/;
const PEER_GONE_LINE =
  /^\S+ WARN +(lost the connection to peer|cannot connect to peer|cannot transfer leadership|no leader)/;
const IN_USE_REASON = /the data directory .* is in use by /;

export function topicOf({ topic, line }: LogReport): NonNullable<LogReport["topic"]> {
  if (topic !== undefined) return topic;
  if (PEER_GONE_LINE.test(line)) return "peer-gone";
  return EXIT_LINE.test(line) ? "exit" : "other";
}

export function codeOf({ code, reason }: Refusal): NonNullable<Refusal["code"]> {
  return code ?? (IN_USE_REASON.test(reason) ? "in-use" : "other");
}
