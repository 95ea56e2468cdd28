// Coalescing of commit index updates: an AppendEntries that only raises the commit index may wait for the next append.
//
// Problem: a put costs each follower two messages, the entry and then the new commit index. A client that puts in a
// loop gets its response in between, so its next entry reaches followers that are still busy with the update.
//
// Idea: while appends follow that quickly, hold the update briefly, and let the next append carry it. Raft needn't
// know: to it the update was lost, and every append repeats the commit index. Member 1 leads, and sends to member 2:
//
//   append 7     2 writes entry 7 and acknowledges it
//   (commit 7)   held, because each of the last three updates was followed by an append within 1 ms
//   append 8     carries commit index 7
//
// Holding would delay the follower's own clients. So a follower that forwards puts or reads gets every update at once.
//
// The first update after entries asks for no reply, because the leader already gets one for the entries. To Raft that
// reply was lost, and the next heartbeat makes up for it. Later updates do ask: they may be heartbeats to a follower
// that the leader considers unresponsive.
import type { Clock, Timer } from "../../../base/index.ts";
import type { PeerMessage } from "../../replica/index.ts";
import { systemClock } from "../system-clock.ts";

type AppendEntries = Extract<PeerMessage, { readonly type: "AppendEntries" }>;

/** An append counts as following an update if it comes within this time. */
const SOON_MS = 1;
/** The maximum delay of an update. Node's timers may fire up to 1 ms early. */
const WAIT_MS = 2;
/** Updates are held only after this many in a row were followed by an append. */
const FOLLOWED_MIN = 3;
/** No update is held for this long after the peer has forwarded a request. It is far longer than a commit takes. */
const ASKED_MS = 100;

/** The commit index updates for one peer. */
export class CommitUpdates {
  private readonly send: (message: PeerMessage) => void;
  private readonly clock: Clock;
  private last: AppendEntries | undefined;
  private held: AppendEntries | undefined;
  private timer: Timer | undefined;
  /** When the pending update was produced. Undefined once an append has followed it. */
  private readyAt: number | undefined;
  private followed = 0;
  private askedAt = Number.NEGATIVE_INFINITY;

  /** `send` is called with a held update that no append followed. */
  constructor(send: (message: PeerMessage) => void, clock: Clock = systemClock) {
    this.clock = clock;
    this.send = send;
  }

  /** The messages to send now: this one, a held update followed by this one, or none. `now` is in ms. */
  pass(message: PeerMessage, now: number): readonly PeerMessage[] {
    const isAppend = message.type === "AppendEntries" && !this.overtakesEntries(message);
    if (isAppend && this.isUpdate(message)) return this.passUpdate(message, now);
    const held = this.take();
    if (!isAppend) return held === undefined ? [message] : [held, message];
    this.noteFollowed(message, now);
    this.last = message;
    // An append of the same term supersedes the held update.
    return held === undefined || held.term === message.term ? [message] : [held, message];
  }

  /** The peer has forwarded a proposal or a read. */
  asked(now: number): void {
    this.askedAt = now;
  }

  /** Sends the held update, if any. */
  flush(): void {
    this.followed = 0;
    const late = this.take();
    if (late !== undefined) this.send(late);
  }

  /**
   * A heartbeat that refers to an earlier entry than the last append did. It commits less than the held update, so it
   * can't replace it.
   */
  private overtakesEntries({ mayOvertake, term, prevLogIndex }: AppendEntries): boolean {
    const last = this.last;
    return mayOvertake === true && term === last?.term && prevLogIndex < last.prevLogIndex + last.entries.length;
  }

  /**
   * Whether a message only raises the commit index: it has no entries, starts no read round, and is not a heartbeat. A
   * message that requests no reply does not qualify. Such a message comes from a departing leader or goes to a removed
   * member, so no append will follow it.
   */
  private isUpdate({ entries, term, round, leaderCommit, replyWanted }: AppendEntries): boolean {
    const last = this.last;
    if (entries.length > 0 || !replyWanted) return false;
    return term === last?.term && round === last.round && leaderCommit > last.leaderCommit;
  }

  private passUpdate(update: AppendEntries, now: number): readonly PeerMessage[] {
    const isFirstAfterEntries = this.last !== undefined && this.last.entries.length > 0;
    const message = isFirstAfterEntries ? { ...update, replyWanted: false } : update;
    this.last = message;
    this.readyAt ??= now;
    if (this.followed < FOLLOWED_MIN || now - this.askedAt < ASKED_MS) {
      this.take();
      return [message];
    }
    this.held = message;
    this.timer ??= this.clock.after(WAIT_MS, () => this.flush());
    return [];
  }

  private noteFollowed({ entries }: AppendEntries, now: number): void {
    if (this.readyAt === undefined) return;
    const isSoon = entries.length > 0 && now - this.readyAt < SOON_MS;
    this.followed = isSoon ? this.followed + 1 : 0;
    this.readyAt = undefined;
  }

  private take(): AppendEntries | undefined {
    this.timer?.cancel();
    this.timer = undefined;
    const held = this.held;
    this.held = undefined;
    return held;
  }
}
