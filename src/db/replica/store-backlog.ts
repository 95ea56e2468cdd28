// Limits how far the log may run ahead of the store on a disk with little free space.
//
// An entry cannot be deleted from the log until the store has it on disk, and it still needs space in the store. Without
// a limit, a follower that catches up could fill its disk with the log, and a member whose disk is full might have no
// space to replay its log.
import type { LogIndex, RaftNode } from "../../raft/index.ts";
import { COMMIT_BYTES, RESERVE_BYTES, type Store } from "../mvcc/index.ts";
import { type Engines, knownFreeBytes } from "./engines.ts";
import type { ReplicaObserver } from "./observer.ts";

/** The share of the free space above the reserve. The log and the store can each need twice the size of an entry. */
const FREE_SHARE = 1 / 4;
/**
 * How long appends wait for one commit. Responses to heartbeats wait for appends, so a member must not wait for a store
 * whose commits are suspended, as during a defragmentation.
 */
const WAIT_MS_MAX = 300;

/** How far the log and the store have advanced. */
export interface BacklogState {
  readonly node: Pick<RaftNode, "logBytesAfter">;
  readonly store: Pick<Store, "unflushedBytes" | "flushedCommits" | "unflushedCommits">;
  readonly appliedIndex: LogIndex;
  /** The log is on disk up to this index. */
  readonly durableIndex: LogIndex;
  /** Whether the apply loop has yielded, and will continue after some maintenance. */
  readonly isApplyPaused: boolean;
  /** The append of a flush is never limited. */
  readonly isFlushDue: boolean;
}

export class StoreBacklog {
  private readonly engines: Pick<Engines, "freeBytes">;
  private readonly commitBytes: number;
  private readonly observer: ReplicaObserver;
  /** When the limit was first exceeded after the store had flushed this many commits. */
  private wait: { readonly flushedCommits: number; readonly since: number } | undefined;

  constructor(engines: Pick<Engines, "freeBytes">, commitBytes = COMMIT_BYTES, observer: ReplicaObserver = {}) {
    this.commitBytes = commitBytes;
    this.observer = observer;
    this.engines = engines;
  }

  /** Decides whether the log may be appended to now. If not, the store may need a commit to make progress. */
  check(state: BacklogState, now: number): "append" | "wait" | "commit" {
    const { store, isFlushDue } = state;
    if (isFlushDue || !this.holdsAppends(backlogBytes(state), store.flushedCommits, now)) return "append";
    this.observer.limitReached?.("store backlog");
    return store.unflushedCommits === 0 ? "commit" : "wait";
  }

  /** Whether an append of this size would exceed the limit, and should be divided. */
  isTooLarge(state: BacklogState, appendBytes: number): boolean {
    return !state.isFlushDue && this.exceedsLimit(backlogBytes(state) + appendBytes);
  }

  /** Whether a backlog of this size is too large. One commit is always allowed. */
  exceedsLimit(bytes: number): boolean {
    return bytes > this.commitBytes && bytes > FREE_SHARE * (knownFreeBytes(this.engines) - RESERVE_BYTES);
  }

  /** Whether appends must wait, because the backlog is too large and the store is making progress. */
  holdsAppends(bytes: number, flushedCommits: number, now: number): boolean {
    if (!this.exceedsLimit(bytes)) return false;
    if (this.wait?.flushedCommits !== flushedCommits) this.wait = { flushedCommits, since: now };
    return now - this.wait.since < WAIT_MS_MAX;
  }
}

/**
 * The size of the entries that are in the log on disk, but not in the store on disk. Appends wait for this backlog, so
 * unapplied entries count only if the apply loop has yielded. Otherwise they might be waiting for an append.
 */
function backlogBytes({ node, store, appliedIndex, durableIndex, isApplyPaused }: BacklogState): number {
  if (!isApplyPaused || durableIndex <= appliedIndex) return store.unflushedBytes;
  return store.unflushedBytes + node.logBytesAfter(appliedIndex) - node.logBytesAfter(durableIndex);
}
