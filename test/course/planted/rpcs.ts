// The test replica's messages to its peers, before a dialect encodes them.

/** A client's request. */
export interface Request {
  readonly type: "get" | "put";
  readonly src: string;
  readonly MID: string;
  readonly key: string;
  readonly value?: string;
}

/** An entry of the log; without a request it is a no-op. */
export interface Entry {
  readonly term: number;
  readonly request?: Request;
}

export type Rpc = RequestVote | Vote | Append | Appended;

export interface RequestVote {
  readonly type: "RequestVote";
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
}

export interface Vote {
  readonly type: "Vote";
  readonly term: number;
  readonly granted: boolean;
}

export interface Append {
  readonly type: "Append";
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly Entry[];
  readonly leaderCommit: number;
  /** Numbers the heartbeats that confirm reads (§8). Always 0 where gets go through the log. */
  readonly round: number;
}

export interface Appended {
  readonly type: "Appended";
  readonly term: number;
  readonly success: boolean;
  /** On success the last index that matches the leader's log, otherwise the follower's commit index. */
  readonly index: number;
  /** The round of the append. */
  readonly round: number;
}
