// Finds messages that no member sends. They must not reach the log or the term, because that can't be undone.
//
//   A program that is no member sends the term 2^53 - 2: the next election has no term left. Or it sends an entry that is no command, as
//   committed: the member stops when it applies the entry, at every start.
import type { AppendEntries, LogIndex, Term } from "../../raft/index.ts";
import { decodeProposal } from "./commands/command-codec.ts";
import type { PeerMessage } from "./peer-message.ts";

/** At one election per second, a cluster needs 136 years for so many terms. */
const TERMS_AHEAD_MAX = 2 ** 32;

interface Receiver {
  readonly term: Term;
  readonly appliedIndex: LogIndex;
}

/** What is wrong, in one line; undefined if nothing is. */
export function peerMessageFault(message: PeerMessage, receiver: Receiver): string | undefined {
  if ("term" in message && message.term > receiver.term + TERMS_AHEAD_MAX)
    return `term ${message.term} cannot be, this member is in term ${receiver.term}`;
  return message.type === "AppendEntries" ? faultOfEntries(message, receiver) : undefined;
}

/** The commands are decoded again when they are applied. That is cheaper than keeping them, which makes the garbage collector copy them. */
function faultOfEntries({ entries }: AppendEntries, { appliedIndex }: Receiver): string | undefined {
  for (const entry of entries) {
    if (entry.type !== "command" || entry.index <= appliedIndex) continue;
    if (decodeProposal(entry.command) === undefined)
      return `entry ${entry.index} is no command that this version knows`;
  }
  return undefined;
}
