// A flight recorder for a member's last 30 s. It records state changes, Raft messages and request latencies as compact
// tuples, called notes. Frequent messages are sampled by the leader's send timestamp. All members therefore select the
// same messages, so a message that is recorded as sent is also recorded as received.
//
// The recorder is always on, so it must be cheap. Recording a call or a log append takes about 130 ns, and a message 20
// to 330 ns (process CPU time including garbage collection, median of five loops of 200,000 steps).

import { monotonicMs } from "../../db/adapters/index.ts";
import type { Method } from "../../db/api/index.ts";
import type { PeerMessage } from "../../db/replica/index.ts";
import type { ObservedReplica } from "./activity.ts";

/** The older generation of notes is dropped when the newer one reaches this age. */
const GENERATION_MS = 30_000;
const NOTES_MAX = 6000;
/** The approximate number of appends and responses that are kept per second. */
const APPENDS_PER_SECOND = 100;
/**
 * Indexes grow with every write. This many changes per second are noted immediately, further ones every INDEX_EVERY_MS.
 */
const QUICK_CHANGES = 20;
const INDEX_EVERY_MS = 50;
/**
 * The number of fast calls, and separately of slow calls, to record per time slot. Without a quorum every call is slow,
 * and these calls must not evict the events that show the cause.
 */
const CALLS_PER_SLOT = 4;
const SLOT_MS = 100;

export interface RecordedReplica extends ObservedReplica {
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The index of the last log entry, which may be uncommitted. */
  readonly lastIndex: number;
  readonly entryAt: (index: number) => { readonly term: number } | undefined;
}

/** Times are in ms on the member's clock. */
export type Note =
  | readonly [
      type: "state",
      at: number,
      role: string,
      term: number,
      leader: string,
      commit: number,
      applied: number,
      lastIndex: number,
      lastTerm: number,
    ]
  /** `key` is the same on both sides. */
  | readonly [
      type: "send" | "deliver",
      at: number,
      peer: string,
      message: string,
      term: number,
      key: string,
      text: string,
    ]
  | readonly [type: "call", at: number, name: string, status: number, ms: number];

/** A recording, as it is sent to another member. */
export interface MemberRecording {
  readonly now: number;
  /** When this run of the member began. */
  readonly begin: number;
  readonly notes: readonly Note[];
}

export class Recorder {
  readonly #begin = monotonicMs();
  #older: Note[] = [];
  #newer: Note[] = [];
  #rotatedAt = monotonicMs();
  #last: (Pick<RecordedReplica, "role" | "term" | "leader" | "commitIndex" | "lastIndex"> & { at: number }) | undefined;
  /** Counts the index changes in the current second. */
  readonly #changes = { since: 0, count: 0 };
  /** The state before the oldest note: a cluster without writes doesn't change for hours. */
  #baseState: Note | undefined;
  /**
   * The sampling state for the current second on the leader's clock. An append is recorded if the `mask` bits of its
   * send timestamp are all zero.
   */
  readonly #appends = { since: 0, count: 0, kept: 0, mask: 0 };
  readonly #calls = { slot: 0, quick: 0, slow: 0 };

  /** Records any change of the Raft state. Call it after every event loop iteration. */
  observe(replica: RecordedReplica): void {
    const { role, term, leader, commitIndex, appliedIndex, lastIndex } = replica;
    const last = this.#last;
    const isSame = last !== undefined && last.role === role && last.term === term && last.leader === leader;
    if (isSame && last.commitIndex === commitIndex && last.lastIndex === lastIndex) return;
    const at = monotonicMs();
    const changes = this.#changes;
    if (at - changes.since >= 1000) Object.assign(changes, { since: at, count: 0 });
    if (isSame && ++changes.count > QUICK_CHANGES && at - last.at < INDEX_EVERY_MS) return;
    this.#last = { role, term, leader, commitIndex, lastIndex, at };
    const lastTerm = replica.entryAt(lastIndex)?.term ?? 0;
    this.#add(["state", at, role, term, leader ?? "", commitIndex, appliedIndex, lastIndex, lastTerm]);
  }

  sent(messages: readonly PeerMessage[]): void {
    for (const message of messages) this.#recordMessage("send", message.to, message);
  }

  received(message: PeerMessage): void {
    this.#recordMessage("deliver", message.from, message);
  }

  /** Records a completed client call. */
  called({ name, service }: Pick<Method, "name" | "service">, status: number, ms: number): void {
    if (service !== "etcdserverpb.KV" && service !== "keelsonpb.Counters") return;
    const at = monotonicMs();
    const slot = Math.floor(at / SLOT_MS);
    if (slot !== this.#calls.slot) Object.assign(this.#calls, { slot, quick: 0, slow: 0 });
    const kind = ms > SLOT_MS ? "slow" : "quick";
    if (++this.#calls[kind] <= CALLS_PER_SLOT) this.#add(["call", at, name, status, round(ms)]);
  }

  /** The last 30 s, and the state before them. */
  recording(): MemberRecording {
    const now = monotonicMs();
    const notes = [...(this.#baseState === undefined ? [] : [this.#baseState]), ...this.#older, ...this.#newer];
    const isOld = ([, at]: Note): boolean => at < now - GENERATION_MS;
    const before = notes.findLast((note) => isState(note) && isOld(note));
    return { now, begin: this.#begin, notes: notes.filter((note) => note === before || !isOld(note)) };
  }

  #recordMessage(type: "send" | "deliver", peer: string, message: PeerMessage): void {
    switch (message.type) {
      case "AppendEntries": {
        if (!this.#sampleAppend(message.sentAt)) return;
        const { entries, prevLogIndex, sentAt, leaderCommit } = message;
        const text =
          entries.length === 0 ? "" : `${prevLogIndex + 1} to ${prevLogIndex + entries.length}, commit ${leaderCommit}`;
        return this.#add([type, monotonicMs(), peer, message.type, message.term, `${sentAt} ${prevLogIndex}`, text]);
      }
      case "AppendEntriesResponse": {
        if (!this.#sampleAppend(message.sentAt)) return;
        const { success, matchIndex, sentAt } = message;
        const text = success ? `has ${matchIndex}` : `rejects ${matchIndex}`;
        return this.#add([type, monotonicMs(), peer, message.type, message.term, `${sentAt} ${matchIndex}`, text]);
      }
      case "PreVoteResponse":
      case "RequestVoteResponse":
        return this.#add([
          type,
          monotonicMs(),
          peer,
          message.type,
          message.term,
          "",
          message.voteGranted ? "yes" : "no",
        ]);
      case "PreVote":
      case "RequestVote":
        return this.#add([
          type,
          monotonicMs(),
          peer,
          message.type,
          message.term,
          "",
          `last ${message.lastLogTerm}/${message.lastLogIndex}`,
        ]);
      case "TimeoutNow":
        return this.#add([type, monotonicMs(), peer, message.type, message.term, "", ""]);
      default:
        return;
    }
  }

  #sampleAppend(sentAt: number): boolean {
    const appends = this.#appends;
    const elapsedMs = Math.abs(sentAt - appends.since); // another leader has another clock
    if (elapsedMs >= 1000) {
      const perSecond = (appends.count * 1000) / elapsedMs;
      const mask = perSecond <= APPENDS_PER_SECOND ? 0 : 2 ** Math.ceil(Math.log2(perSecond / APPENDS_PER_SECOND)) - 1;
      Object.assign(appends, { since: sentAt, count: 0, kept: 0, mask });
    }
    appends.count++;
    if ((Math.floor(sentAt) & appends.mask) !== 0) return false;
    // The rate is far higher than in the previous second, so halve the sampling rate immediately.
    if (++appends.kept > 2 * APPENDS_PER_SECOND)
      Object.assign(appends, { kept: APPENDS_PER_SECOND, mask: 2 * appends.mask + 1 });
    return true;
  }

  #add(note: Note): void {
    const [, at] = note;
    if (at - this.#rotatedAt > GENERATION_MS || this.#newer.length >= NOTES_MAX) {
      this.#baseState = this.#older.findLast(isState) ?? this.#baseState;
      this.#older = this.#newer;
      this.#newer = [];
      this.#rotatedAt = at;
    }
    this.#newer.push(note);
  }
}

function isState([type]: Note): boolean {
  return type === "state";
}

function round(ms: number): number {
  return Math.round(ms * 100) / 100;
}
