// Checks for peer messages that no correct member sends. They must be rejected before they change the term or the log,
// because neither can be undone.
//
// For example, a message with term 2^53 - 2 would leave no term for the next election. And a committed entry that can't
// be decoded would stop the member when it is applied, and again after every restart.
import type { AppendEntries, LogIndex, Term } from "../../raft/index.ts";
import { decodeProposal } from "./commands/command-codec.ts";
import type { PeerMessage } from "./peer-message.ts";

/** How far a peer's term may be ahead. At one election per second, a cluster needs 136 years for this many terms. */
const TERMS_AHEAD_MAX = 2 ** 32;

interface Receiver {
  readonly term: Term;
  readonly appliedIndex: LogIndex;
}

/** Returns a one-line description of what is wrong with a message, or undefined if the message is acceptable. */
export function peerMessageFault(message: PeerMessage, receiver: Receiver): string | undefined {
  if ("term" in message && message.term > receiver.term + TERMS_AHEAD_MAX)
    return `term ${message.term} is too far ahead of this member's term ${receiver.term}`;
  return message.type === "AppendEntries" ? faultOfEntries(message, receiver) : undefined;
}

/**
 * Checks that every unapplied command can be decoded. The results are discarded: decoding a command again when it is
 * applied is cheaper than retaining it, which makes the garbage collector copy it.
 */
function faultOfEntries({ entries }: AppendEntries, { appliedIndex }: Receiver): string | undefined {
  for (const entry of entries) {
    if (entry.type !== "command" || entry.index <= appliedIndex) continue;
    if (decodeProposal(entry.command) === undefined)
      return `entry ${entry.index} is not a command that this version knows`;
  }
  return undefined;
}
