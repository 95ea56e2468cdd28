// The validation of incoming messages. It rejects those caused by a wrong address, a duplicate id or a foreign cluster,
// so that no input can trip the handlers' assertions.
import type { AppendEntries, InstallSnapshot, Message } from "./messages.ts";
import type { Raft } from "./raft.ts";

/** The reason to reject the message; undefined if it is valid. */
export function faultOf({ node, voting }: Raft, message: Message): string | undefined {
  const { from, term, type } = message;
  if (from === node.id) return "it comes from this node's own id";
  if (type !== "AppendEntries" && type !== "InstallSnapshot") return undefined;
  // §5.2: at most one leader can be elected in a term.
  const hasOtherLeader = term === voting.currentTerm && voting.leader !== undefined && voting.leader !== from;
  if (hasOtherLeader) return `term ${term} is led by ${voting.leader}`;
  return type === "AppendEntries" ? faultOfEntries(message) : faultOfChunk(message);
}

function faultOfEntries({ prevLogIndex, prevLogTerm, entries, term }: AppendEntries): string | undefined {
  let last = { index: prevLogIndex, term: prevLogTerm };
  for (const entry of entries) {
    if (entry.index !== last.index + 1) return `entry ${entry.index} follows entry ${last.index}`;
    if (entry.term < last.term) return `the term decreases at entry ${entry.index}`;
    last = entry;
  }
  return last.term > term ? `entry ${last.index} has a higher term than the message` : undefined;
}

function faultOfChunk({ lastIncludedTerm, term, offset, chunk, totalBytes }: InstallSnapshot): string | undefined {
  if (lastIncludedTerm > term) return "the snapshot has a higher term than the message";
  return offset + chunk.byteLength > totalBytes ? "the chunk ends after the snapshot" : undefined;
}
