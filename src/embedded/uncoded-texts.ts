// Classifies reports that have no `topic` or `code` field by matching their text. Such reports come from members older
// than version 0.4.0, and from Node itself writing to standard error. No other file in this layer depends on the
// wording of a member's messages.
import type { LogReport, Refusal } from "./protocol.ts";

/**
 * Matches lines that explain an exit: a fatal log line, V8's out-of-memory message, an uncaught error, or a removal.
 */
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
