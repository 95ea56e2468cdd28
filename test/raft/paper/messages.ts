// Helpers that build Raft messages and logs with default values, and that select messages from a node's output.
import assert from "node:assert/strict";
import type {
  AppendEntries,
  AppendEntriesResponse,
  Entry,
  HardState,
  InitialState,
  InstallSnapshot,
  Message,
  NodeId,
  PreVote,
  RequestVote,
} from "../../../src/raft/index.ts";

export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Returns one command entry for each term in `terms`, starting at index `from`. */
export function log(terms: readonly number[], from = 1): Entry[] {
  return terms.map((term, at) => ({ type: "command", command: bytes(`${from + at}@${term}`), index: from + at, term }));
}

/** Returns the persistent state of a node with this log. The current term defaults to the last entry's term. */
export function pastOf(terms: readonly number[], hardState: Partial<HardState> = {}): Omit<InitialState, "membership"> {
  const currentTerm = terms.at(-1) ?? 0;
  return { entries: log(terms), hardState: { currentTerm, votedFor: undefined, commitIndex: 0, ...hardState } };
}

/** Builds an AppendEntries. By default, it is an empty message from B to A. */
export function append(fields: Partial<AppendEntries> & { term: number }): AppendEntries {
  const proof = { leaderCommit: 0, replyWanted: true, sentAt: 0, round: 0 };
  return {
    type: "AppendEntries",
    from: "B",
    to: "A",
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries: [],
    ...proof,
    ...fields,
  };
}

export function requestVote(fields: Partial<RequestVote> & { term: number }): RequestVote {
  const lastLog = { lastLogIndex: 0, lastLogTerm: 0 };
  return { type: "RequestVote", from: "B", to: "A", leadershipTransfer: false, ...lastLog, ...fields };
}

export function preVote(fields: Partial<PreVote> & { term: number }): PreVote {
  return { type: "PreVote", from: "B", to: "A", lastLogIndex: 0, lastLogTerm: 0, ...fields };
}

/** Builds a successful response to an AppendEntries. */
export function accepted(message: AppendEntries, fields: Partial<AppendEntriesResponse> = {}): AppendEntriesResponse {
  const { from, to, term, sentAt, round, prevLogIndex, entries } = message;
  const envelope = { type: "AppendEntriesResponse", from: to, to: from, term, sentAt, round } as const;
  const matchIndex = prevLogIndex + entries.length;
  return { ...envelope, success: true, matchIndex, conflictIndex: 0, conflictTerm: 0, ...fields };
}

/** Builds the rejection from a follower whose log ends at `lastIndex` and `lastTerm`. */
export function refused(message: AppendEntries, end: { lastIndex: number; lastTerm: number }): AppendEntriesResponse {
  const conflict = { conflictIndex: end.lastIndex, conflictTerm: end.lastTerm };
  return accepted(message, { success: false, matchIndex: message.prevLogIndex, ...conflict });
}

/** Returns the response of a peer that accepts every request, or undefined if the message needs no response. */
export function successResponse(message: Message): Message | undefined {
  const envelope = { from: message.to, to: message.from, term: message.term };
  switch (message.type) {
    case "PreVote":
      return { type: "PreVoteResponse", ...envelope, voteGranted: true };
    case "RequestVote":
      return { type: "RequestVoteResponse", ...envelope, voteGranted: true };
    case "AppendEntries":
      return message.replyWanted ? accepted(message) : undefined;
    case "InstallSnapshot":
      return chunkTaken(message);
    default:
      return undefined;
  }
}

/** Returns the messages of the given type. */
export function only<Type extends Message["type"]>(messages: readonly Message[], type: Type) {
  return messages.filter((message): message is Extract<Message, { type: Type }> => message.type === type);
}

/** Asserts that there is exactly one message of this type (to `to`, if given), and returns it. */
export function one<Type extends Message["type"]>(messages: readonly Message[], type: Type, to?: NodeId) {
  const found = only(messages, type).filter((message) => to === undefined || message.to === to);
  const [message] = found;
  assert.ok(message !== undefined && found.length === 1, `expected one ${type}, found ${found.length}`);
  return message;
}

function chunkTaken(message: InstallSnapshot): Message {
  const { from, to, term, sentAt, round, lastIncludedIndex, offset, chunk, totalBytes } = message;
  const envelope = {
    type: "InstallSnapshotResponse",
    from: to,
    to: from,
    term,
    sentAt,
    round,
    lastIncludedIndex,
  } as const;
  const nextOffset = offset + chunk.byteLength;
  const done = nextOffset >= totalBytes;
  return { ...envelope, nextOffset, done, matchIndex: done ? lastIncludedIndex : 0 };
}
