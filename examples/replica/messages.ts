// Message types. The course specifies the client messages. Replicas exchange the two RPCs of Figure 2.

/** The address of a replica or a client, such as "0003". */
export type Id = string;

/** A message as it arrives: `src` is its sender. */
export type Received<Message> = Readonly<Message & { src: Id }>;

/** `MID` identifies a request, and is repeated in the response. */
export type ClientRequest = Received<
  { type: "get"; MID: string; key: string } | { type: "put"; MID: string; key: string; value: string }
>;

interface Answer {
  type: "ok" | "redirect" | "fail";
  MID: string;
  value?: string;
}

/** An entry of the log. The first entry of each leader has no request. */
export interface Entry {
  /** The term of the leader that created the entry. */
  readonly term: number;
  readonly request?: ClientRequest;
}

export interface RequestVote {
  type: "RequestVote";
  term: number;
  lastLogIndex: number;
  lastLogTerm: number;
}

export interface RequestVoteReply {
  type: "RequestVoteReply";
  term: number;
  granted: boolean;
}

/** An "append". One without entries is a heartbeat. */
export interface AppendEntries {
  type: "AppendEntries";
  term: number;
  /** The index and the term of the entry just before `entries` in the leader's log. */
  prevLogIndex: number;
  prevLogTerm: number;
  entries: readonly Entry[];
  leaderCommit: number;
}

/**
 * In the paper, the leader knows which call a reply belongs to. A datagram doesn't show that, so the reply carries an
 * index: the last entry that it confirms, or the entry from which the leader should retry.
 */
export type AppendEntriesReply =
  | { type: "AppendEntriesReply"; term: number; success: true; matchIndex: number }
  | { type: "AppendEntriesReply"; term: number; success: false; retryIndex: number };

type PeerMessage = RequestVote | RequestVoteReply | AppendEntries | AppendEntriesReply;

export type Incoming = ClientRequest | Received<PeerMessage>;

export type Outgoing = { type: "hello" } | Answer | PeerMessage;
