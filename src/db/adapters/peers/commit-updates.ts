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
const FOLLOW_UP_WINDOW_MS = 1;
/** The maximum delay of an update. Node's timers may fire up to 1 ms early. */
const HOLD_MS_MAX = 2;
/** Updates are held only after this many in a row were followed by an append. */
const FOLLOW_UP_STREAK_MIN = 3;
/** No update is held for this long after the peer has forwarded a request. It is far longer than a commit takes. */
const NO_HOLD_AFTER_FORWARD_MS = 100;

/** The commit index updates for one peer. */
export class CommitUpdates {
  private readonly send: (message: PeerMessage) => void;
  private readonly clock: Clock;
  private lastAppend: AppendEntries | undefined;
  private heldUpdate: AppendEntries | undefined;
  private timer: Timer | undefined;
  /** When the pending update was produced. Undefined once an append has followed it. */
  private updateProducedAt: number | undefined;
  private followUpStreak = 0;
  private lastForwardedAt = Number.NEGATIVE_INFINITY;

  /** `send` is called with a held update that no append followed. */
  constructor(send: (message: PeerMessage) => void, clock: Clock = systemClock) {
    this.clock = clock;
    this.send = send;
  }

  /** The messages to send now: this one, a held update followed by this one, or none. `now` is in ms. */
  coalesce(message: PeerMessage, now: number): readonly PeerMessage[] {
    const isAppend = message.type === "AppendEntries" && !this.overtakesEntries(message);
    if (isAppend && this.isUpdate(message)) return this.sendOrHoldUpdate(message, now);
    const held = this.takeHeldUpdate();
    if (!isAppend) return held === undefined ? [message] : [held, message];
    this.updateStreak(message, now);
    this.lastAppend = message;
    // An append of the same term supersedes the held update.
    return held === undefined || held.term === message.term ? [message] : [held, message];
  }

  /** The peer has forwarded a proposal or a read. */
  recordForwardedRequest(now: number): void {
    this.lastForwardedAt = now;
  }

  /** Sends the held update, if any. */
  flush(): void {
    this.followUpStreak = 0;
    const update = this.takeHeldUpdate();
    if (update !== undefined) this.send(update);
  }

  /**
   * A heartbeat that refers to an earlier entry than the last append did. It commits less than the held update, so it
   * can't replace it.
   */
  private overtakesEntries({ mayOvertake, term, prevLogIndex }: AppendEntries): boolean {
    const last = this.lastAppend;
    return mayOvertake === true && term === last?.term && prevLogIndex < last.prevLogIndex + last.entries.length;
  }

  /**
   * Whether a message only raises the commit index: it has no entries, starts no read round, and is not a heartbeat. A
   * message that requests no reply does not qualify. Such a message comes from a departing leader or goes to a removed
   * member, so no append will follow it.
   */
  private isUpdate({ entries, term, round, leaderCommit, replyWanted }: AppendEntries): boolean {
    const last = this.lastAppend;
    if (entries.length > 0 || !replyWanted) return false;
    return term === last?.term && round === last.round && leaderCommit > last.leaderCommit;
  }

  private sendOrHoldUpdate(update: AppendEntries, now: number): readonly PeerMessage[] {
    const isFirstAfterEntries = this.lastAppend !== undefined && this.lastAppend.entries.length > 0;
    const message = isFirstAfterEntries ? { ...update, replyWanted: false } : update;
    this.lastAppend = message;
    this.updateProducedAt ??= now;
    if (this.followUpStreak < FOLLOW_UP_STREAK_MIN || now - this.lastForwardedAt < NO_HOLD_AFTER_FORWARD_MS) {
      this.takeHeldUpdate();
      return [message];
    }
    this.heldUpdate = message;
    this.timer ??= this.clock.after(HOLD_MS_MAX, () => this.flush());
    return [];
  }

  private updateStreak({ entries }: AppendEntries, now: number): void {
    if (this.updateProducedAt === undefined) return;
    const isSoon = entries.length > 0 && now - this.updateProducedAt < FOLLOW_UP_WINDOW_MS;
    this.followUpStreak = isSoon ? this.followUpStreak + 1 : 0;
    this.updateProducedAt = undefined;
  }

  private takeHeldUpdate(): AppendEntries | undefined {
    this.timer?.cancel();
    this.timer = undefined;
    const held = this.heldUpdate;
    this.heldUpdate = undefined;
    return held;
  }
}
