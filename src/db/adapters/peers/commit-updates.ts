// News of a commit, which may wait for the next append.
//
// Problem: a put costs each follower two messages: the entry, and then the news that it is committed. A client that makes one put after the
// other has its answer meanwhile, so the next entry is ready before the followers are done with the news.
//
// Idea: while appends follow so soon, the news waits a moment, and the next append carries it. Raft need not know: to it, the news was lost,
// and every append repeats it.
//
//   append 7        the follower writes entry 7 to its log, and says so
//   (commit 7)      waits: the last three were each followed by an append within a ms
//   append 8        says that 7 is committed, too
//
// A client that waits at the follower for a put or a read would wait longer, so a follower that forwards any gets all news at once.
//
// The leader needs no reply to news while the entries before it are answered. So the first news after entries asks for none; to Raft, that reply
// was lost, and the next heartbeat makes up for it. Later news does ask: it may be a heartbeat to a follower that the leader has given up.
import type { PeerMessage } from "../../replica/index.ts";

type AppendEntries = Extract<PeerMessage, { readonly type: "AppendEntries" }>;

/** How soon an append must follow the news. */
const SOON_MS = 1;
/** How long news may wait. Node's timers are up to a ms early. */
const WAIT_MS = 2;
/** So many times in a row an append must have followed soon. */
const FOLLOWED_MIN = 3;
/** For so long after the peer has forwarded a request, no news waits: far longer than a commit takes. */
const ASKED_MS = 100;

/** The news of commits for one peer. */
export class CommitUpdates {
  private readonly send: (message: PeerMessage) => void;
  private last: AppendEntries | undefined;
  private held: AppendEntries | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** When the last news was ready; undefined: an append has followed. */
  private readyAt: number | undefined;
  private followed = 0;
  private askedAt = Number.NEGATIVE_INFINITY;

  /** `send` is called with news that has waited in vain. */
  constructor(send: (message: PeerMessage) => void) {
    this.send = send;
  }

  /** Returns what is to be sent now that this message is ready: it, what waited before it, or nothing. `now`: ms. */
  pass(message: PeerMessage, now: number): readonly PeerMessage[] {
    const isAppend = message.type === "AppendEntries" && !this.overtakesEntries(message);
    if (isAppend && this.isUpdate(message)) return this.passUpdate(message, now);
    const held = this.take();
    if (!isAppend) return held === undefined ? [message] : [held, message];
    this.noteFollowed(message, now);
    this.last = message;
    // It says all that the news says, unless it is of another term.
    return held === undefined || held.term === message.term ? [message] : [held, message];
  }

  /** The peer has asked for something that its clients wait for. */
  asked(now: number): void {
    this.askedAt = now;
  }

  /** Sends what waits. */
  flush(): void {
    this.followed = 0;
    const late = this.take();
    if (late !== undefined) this.send(late);
  }

  /** A heartbeat that refers to an earlier entry than the last append did. It commits less than the news, so it can't replace it. */
  private overtakesEntries({ mayOvertake, term, prevLogIndex }: AppendEntries): boolean {
    const last = this.last;
    return mayOvertake === true && term === last?.term && prevLogIndex < last.prevLogIndex + last.entries.length;
  }

  /**
   * Nothing but a higher commit index: no entries, no new round of reads, no heartbeat. A message that wants no reply is the last one of a
   * leader that leaves, or to a member that was removed: no append follows it.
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
    this.timer ??= setTimeout(() => this.flush(), WAIT_MS);
    return [];
  }

  private noteFollowed({ entries }: AppendEntries, now: number): void {
    if (this.readyAt === undefined) return;
    const isSoon = entries.length > 0 && now - this.readyAt < SOON_MS;
    this.followed = isSoon ? this.followed + 1 : 0;
    this.readyAt = undefined;
  }

  private take(): AppendEntries | undefined {
    clearTimeout(this.timer);
    this.timer = undefined;
    const held = this.held;
    this.held = undefined;
    return held;
  }
}
