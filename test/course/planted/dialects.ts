// The message formats (dialects) of the test replica. The course leaves the format between replicas to each student.
import assert from "node:assert/strict";
import { unreachable } from "../../../src/base/index.ts";
import type { Entry, Rpc } from "./rpcs.ts";

/** A replica's message format, and the design choices that affect its traffic. */
export interface Dialect {
  /** Vote requests and appends go to FFFF, not to each peer. */
  readonly broadcasts: boolean;
  /** New entries wait for the next heartbeat. */
  readonly batches: boolean;
  /** Gets become entries of the log. Otherwise a round of heartbeats confirms them. */
  readonly logsGets: boolean;
  /** Returns the message's type and fields, or undefined if this dialect does not send the message. */
  encode(rpc: Rpc): object | undefined;
}

export const DIALECTS = {
  paper: { broadcasts: false, batches: false, logsGets: true, encode: paper },
  terse: { broadcasts: true, batches: false, logsGets: false, encode: terse },
  nested: { broadcasts: false, batches: true, logsGets: false, encode: nested },
  wordy: { broadcasts: true, batches: true, logsGets: true, encode: wordy },
  clientlike: { broadcasts: false, batches: false, logsGets: false, encode: clientlike },
  opaque: { broadcasts: false, batches: false, logsGets: true, encode: opaque },
} as const satisfies Record<string, Dialect>;

export type DialectName = keyof typeof DIALECTS;

/**
 * Encodes the messages of one run, and decodes them by lookup, so that a dialect needs no parser. Two messages with the
 * same encoding must be equal: the receiver learns nothing that the trace lacks.
 */
export class Codec {
  readonly dialect: Dialect;
  readonly #sent = new Map<string, Rpc>();

  constructor(dialect: Dialect) {
    this.dialect = dialect;
  }

  encode(rpc: Rpc): object | undefined {
    const fields = this.dialect.encode(rpc);
    if (fields === undefined) return undefined;
    const text = JSON.stringify(fields);
    const earlier = this.#sent.get(text);
    if (earlier === undefined) this.#sent.set(text, rpc);
    else assert.equal(JSON.stringify(rpc), JSON.stringify(earlier), `${text} is ambiguous`);
    return fields;
  }

  decode(fields: object): Rpc {
    const text = JSON.stringify(fields);
    return this.#sent.get(text) ?? assert.fail(`${text} was never sent`);
  }
}

/** The names of the paper's Figure 2. */
function paper(rpc: Rpc): object {
  const { term } = rpc;
  switch (rpc.type) {
    case "RequestVote":
      return rpc;
    case "Vote":
      return { type: "RequestVoteResponse", term, voteGranted: rpc.granted };
    case "Append": {
      const { prevLogIndex, prevLogTerm, leaderCommit } = rpc;
      const entries = rpc.entries.map(({ term, request }) => ({ term, ...request }));
      return { type: "AppendEntries", term, prevLogIndex, prevLogTerm, entries, leaderCommit };
    }
    case "Appended":
      return { type: "AppendEntriesResponse", term, success: rpc.success, matchIndex: rpc.index };
    default:
      return unreachable(rpc);
  }
}

/** Abbreviations, 0 and 1 for booleans, entries as tuples, and indexes that count from 0. */
function terse(rpc: Rpc): object {
  const t = rpc.term;
  switch (rpc.type) {
    case "RequestVote":
      return { type: "rv", t, li: rpc.lastLogIndex - 1, lt: rpc.lastLogTerm };
    case "Vote":
      return { type: "rvr", t, r: Number(rpc.granted) };
    case "Append": {
      const { prevLogIndex, prevLogTerm: pt, entries, leaderCommit, round: n } = rpc;
      return { type: "ae", t, pi: prevLogIndex - 1, pt, e: entries.map(tuple), c: leaderCommit - 1, n };
    }
    case "Appended":
      return { type: "aer", t, r: Number(rpc.success), i: rpc.index - 1, n: rpc.round };
    default:
      return unreachable(rpc);
  }
}

/** One type for all messages, with the method and its arguments in nested objects. */
function nested(rpc: Rpc): object {
  const call = (method: string, body: object) => ({ type: "raft", header: { method, currentTerm: rpc.term }, body });
  switch (rpc.type) {
    case "RequestVote":
      return call("elect", { last: { index: rpc.lastLogIndex, term: rpc.lastLogTerm } });
    case "Vote":
      return call("elect.reply", { accepted: rpc.granted });
    case "Append": {
      const { prevLogIndex: index, prevLogTerm: term, entries: records, leaderCommit: committed, round } = rpc;
      return call("replicate", { after: { index, term }, records, committed, round });
    }
    case "Appended":
      return call("replicate.reply", { accepted: rpc.success, index: rpc.index, round: rpc.round });
    default:
      return unreachable(rpc);
  }
}

/** No boolean and no field named `term`. A refused vote gets no reply, and a heartbeat has a type of its own. */
function wordy(rpc: Rpc): object | undefined {
  const epoch = rpc.term;
  switch (rpc.type) {
    case "RequestVote":
      return { type: "nominate", epoch, length: rpc.lastLogIndex + 1, newest: rpc.lastLogTerm };
    case "Vote":
      return rpc.granted ? { type: "support", epoch } : undefined;
    case "Append": {
      const position = { epoch, anchor: [rpc.prevLogIndex, rpc.prevLogTerm], safe: rpc.leaderCommit };
      const changes = rpc.entries.map(({ term, request }) => ({ epoch: term, change: request }));
      return changes.length === 0 ? { type: "pulse", ...position } : { type: "sync", ...position, changes };
    }
    case "Appended":
      return { type: rpc.success ? "stored" : "behind", epoch, value: rpc.index };
    default:
      return unreachable(rpc);
  }
}

/**
 * Misleading names: `vote` is the request, all replies are `ok` or `fail` as to clients, and every message has a MID.
 */
function clientlike(rpc: Rpc): object {
  const { term } = rpc;
  switch (rpc.type) {
    case "RequestVote":
      return { type: "vote", MID: "election", term, log_size: rpc.lastLogIndex, log_term: rpc.lastLogTerm };
    case "Vote":
      return { type: rpc.granted ? "ok" : "fail", MID: "election", term };
    case "Append": {
      const { prevLogIndex: prev_index, prevLogTerm: prev_term, entries, leaderCommit: commit, round } = rpc;
      return { type: "update", MID: `round-${round}`, term, prev_index, prev_term, log: entries.map(tuple), commit };
    }
    case "Appended":
      return { type: rpc.success ? "ok" : "fail", MID: `round-${rpc.round}`, term, next_index: rpc.index + 1 };
    default:
      return unreachable(rpc);
  }
}

/** A serialized object in Base64: only the envelope is readable. */
function opaque(rpc: Rpc): object {
  return { type: "peer", payload: btoa(JSON.stringify(rpc)) };
}

function tuple({ term, request }: Entry): readonly unknown[] {
  return request === undefined ? [term] : [term, request.key, request.value, request.src, request.MID];
}
