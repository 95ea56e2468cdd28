// Formats messages, node states and log entries for scenario traces.
import type { Entry, Membership, Message, RaftStatus } from "../../../src/raft/index.ts";

/** Formats an entry as index, term and payload, for example `3@2 x`. */
export function textOfEntry(entry: Entry): string {
  return `${entry.index}@${entry.term} ${textOfPayload(entry)}`;
}

/** Formats a list of entries. A long list shows only its first and last entries. */
export function textOfEntries(entries: readonly Entry[]): string {
  const texts = entries.map(textOfEntry);
  return texts.length > 4 ? `${texts[0]} .. ${texts.at(-1)}` : texts.join(", ");
}

function textOfPayload(entry: Entry): string {
  switch (entry.type) {
    case "command":
      return new TextDecoder().decode(entry.command);
    case "membership":
      return textOfMembership(entry.membership);
    case "no-op":
      return "no-op";
  }
}

/** Formats voters as `{1 2 3}`, a joint configuration as `{new}&{old}`, and a learner as `+learner 4`. */
export function textOfMembership({ voters, votersOutgoing, learners, learnersNext }: Membership): string {
  const outgoing = votersOutgoing.length > 0 ? `&{${votersOutgoing.join(" ")}}` : "";
  const learning = learners.map((id) => ` +learner ${id}`).join("");
  return `{${voters.join(" ")}}${outgoing}${learning}${learnersNext.map((id) => ` +learner ${id} later`).join("")}`;
}

/** Formats a node's state, for example `follower term=2 vote=1 leader=1`. */
export function textOfRole({ role, term, votedFor, leader }: RaftStatus): string {
  return `${role} term=${term} vote=${votedFor ?? "-"} leader=${leader ?? "-"}`;
}

/** Formats a message without its addresses and timestamp, for example `PreVote term=3 last=7@2`. */
export function textOfMessage(message: Message): string {
  return `${message.type} term=${message.term}${detailsOf(message)}`;
}

/** Whether the message is a heartbeat or an acknowledgement. The trace omits identical repeats of these. */
export function isHeartbeat(message: Message): boolean {
  if (message.type === "AppendEntries") return message.entries.length === 0;
  return message.type === "AppendEntriesResponse" && message.success;
}

function detailsOf(message: Message): string {
  switch (message.type) {
    case "PreVote":
      return ` last=${message.lastLogIndex}@${message.lastLogTerm}`;
    case "RequestVote":
      return ` last=${message.lastLogIndex}@${message.lastLogTerm}${message.leadershipTransfer ? " (transfer)" : ""}`;
    case "PreVoteResponse":
    case "RequestVoteResponse":
      return message.voteGranted ? " yes" : " no";
    case "TimeoutNow":
      return "";
    case "AppendEntries": {
      const { prevLogIndex, prevLogTerm, leaderCommit, entries, round } = message;
      return ` prev=${prevLogIndex}@${prevLogTerm} commit=${leaderCommit}${roundOf(round)} [${textOfEntries(entries)}]`;
    }
    case "AppendEntriesResponse": {
      const { success, matchIndex, conflictIndex, conflictTerm, round } = message;
      if (success) return ` match=${matchIndex}${roundOf(round)}`;
      if (matchIndex === 0) return " (older term)";
      return ` refused=${matchIndex} try=${conflictIndex}@${conflictTerm}`;
    }
    case "InstallSnapshot": {
      const { lastIncludedIndex, lastIncludedTerm, offset, chunk, totalBytes } = message;
      return ` last=${lastIncludedIndex}@${lastIncludedTerm} bytes=${offset}..${offset + chunk.byteLength}/${totalBytes}`;
    }
    case "InstallSnapshotResponse":
      return message.done ? ` match=${message.matchIndex}` : ` wants byte ${message.nextOffset}`;
    case "ReadIndexRequest":
      return ` ${nameOfRead(message.context)}`;
    case "ReadIndexResponse":
      return ` ${nameOfRead(message.context)} index=${message.readIndex}`;
  }
}

/** Returns the caller's name for a read, without the suffix that makes forwarded requests unique. */
function nameOfRead(context: string): string {
  return context.slice(0, context.lastIndexOf("#"));
}

function roundOf(round: number): string {
  return round > 0 ? ` round=${round}` : "";
}
