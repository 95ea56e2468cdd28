// From Ready to advance: persists Raft's Readys in groups, and applies them in order.
//
// Problem: a put is durable only after a sync of the disk. With a sync for each put, the disk would limit a member to a
// few thousand puts per second, and often to far fewer.
//
// Idea: group commit. One append is in flight at a time; the Readys that come meanwhile share the next one, and its
// sync. A message that promises something ("I have entry 7") waits for that sync, all others are sent at once. A
// committed entry is applied as soon as it is durable on this member, so the store never holds what the log could lose.
//
// Member 1 leads. While it writes entry 4, its clients send three more puts:
//
//   append 4          entries 5, 6 and 7 are already on their way to members 2 and 3
//   append 5 6 7      one record, one sync
//   commit 7          2 and 3 have acknowledged it. Member 1 applies 5, 6 and 7 when its own append is done
//
// The commit index has no sync of its own, so a restarted member may be behind what it had applied until it hears from
// a leader. That is harmless for keys, but would bring back a revoked permission. So an auth entry (a change to users
// or roles) is applied only when a commit index that covers it is durable, too.

import { assert } from "../../base/index.ts";
import type { Entry, LogIndex, Message, RaftNode, Ready, Snapshot } from "../../raft/index.ts";
import { entryBytes } from "../../raft/index.ts";
import type { Wal, Work } from "../wal/index.ts";
import { isAuthEntry } from "./commands/command-codec.ts";

/** The size of an append that writes only some of the waiting Readys. See store-backlog.ts. */
const PARTIAL_APPEND_BYTES = 2 * 1024 * 1024;

/** A Ready that has not been both persisted and applied yet. */
interface InFlight {
  readonly ready: Ready;
  /** False while the Ready has a snapshot that has yet to be installed. */
  installed: boolean;
  /** How many of its committed entries have been applied. */
  applied: number;
}

/** The consumer of committed entries and snapshots. */
export interface StateMachine {
  install(snapshot: Snapshot): void;
  apply(entry: Entry): void;
  /** Whether the next entry or snapshot must wait, for example because the previous one is still being applied. */
  readonly isBusy: boolean;
}

/**
 * Invariant: the first `persisted` Readys of `queue` are durable, the next `appending` are being written, and the first
 * `fullyApplied` are applied.
 */
export class ReadyPipeline {
  private readonly wal: Wal;
  private readonly queue: InFlight[] = [];
  private persisted = 0;
  private appending = 0;
  private fullyApplied = 0;
  /** The append in flight. */
  private work: Work | undefined;
  private durableIndex: LogIndex;
  private readonly recoveredCommitIndex: LogIndex;
  /** The index of the last committed auth entry. */
  private authIndex: LogIndex = 0;

  constructor(wal: Wal, recovered: Pick<RaftNode, "lastIndex" | "commitIndex">) {
    this.wal = wal;
    this.durableIndex = recovered.lastIndex;
    this.recoveredCommitIndex = recovered.commitIndex;
  }

  get isAppending(): boolean {
    return this.work !== undefined;
  }

  /** The log is on disk up to this index. */
  get lastDurableIndex(): LogIndex {
    return this.durableIndex;
  }

  get isIdle(): boolean {
    return this.queue.length === 0 && this.work === undefined;
  }

  add(ready: Ready): void {
    this.queue.push({ ready, installed: ready.snapshot === undefined, applied: 0 });
    const authEntry = ready.committedEntries.findLast(isAuthEntry);
    if (authEntry !== undefined) this.authIndex = authEntry.index;
    // Entries that this Ready overwrites no longer count as durable.
    this.durableIndex = Math.min(this.durableIndex, lastIndexBefore(ready));
  }

  /**
   * Returns the disk work that persists the waiting Readys, or undefined if an append is in flight or nothing has to be
   * written. Readys that need no write count as durable at once, and their held messages are added to `released`.
   * `flush` forces a write even if only the commit index has changed. If `isTooLarge` returns true for their total
   * size, only the first Readys are written.
   */
  startAppend(
    released: Message[],
    { flush, isTooLarge }: { readonly flush: boolean; readonly isTooLarge: (bytes: number) => boolean },
  ): Work | undefined {
    if (this.work !== undefined) return undefined;
    const areAllPersisted = this.queue.length === this.persisted;
    if (areAllPersisted && !this.wal.isAppendDue && !flush) return undefined;
    assert(this.appending === 0, "only one append is in flight at a time");
    const waiting = leadingReadys(this.queue.slice(this.persisted), isTooLarge);
    const work = this.wal.append(
      waiting.map(({ ready }) => ready),
      { flush: flush || !this.isCommitDurable(this.authIndex) },
    );
    this.appending = waiting.length;
    if (work === undefined) this.markPersisted(released);
    this.work = work;
    return work;
  }

  /** Completes the append in flight, and adds the messages that were waiting for it to `released`. */
  appendDone(released: Message[]): void {
    assert(this.work !== undefined, "only an append that is in flight can complete");
    this.work.done();
    this.work = undefined;
    this.markPersisted(released);
  }

  /**
   * Applies the entries that are committed and locally durable, and calls `node.advance` for each finished Ready.
   * Returns whether any Ready was finished.
   */
  process(node: RaftNode, machine: StateMachine): boolean {
    while (this.fullyApplied < this.queue.length) {
      const isApplied = this.applyNext(machine);
      if (!isApplied) break;
      this.fullyApplied++;
    }
    const finishedCount = Math.min(this.persisted, this.fullyApplied);
    if (finishedCount === 0) return false;
    for (const { ready } of this.queue.splice(0, finishedCount)) node.advance(ready);
    this.persisted -= finishedCount;
    this.fullyApplied -= finishedCount;
    return true;
  }

  /** Applies as much of the next Ready as possible. Returns true if all of it is applied. */
  private applyNext(machine: StateMachine): boolean {
    if (machine.isBusy) return false;
    const inFlight = this.queue[this.fullyApplied];
    assert(inFlight !== undefined, "a Ready is queued for applying");
    const { snapshot, committedEntries } = inFlight.ready;
    if (snapshot !== undefined && !inFlight.installed) {
      if (this.fullyApplied >= this.persisted) return false; // the snapshot is not durable yet
      machine.install(snapshot);
      inFlight.installed = true;
      if (machine.isBusy) return false;
    }
    for (let next = committedEntries[inFlight.applied]; next !== undefined; next = committedEntries[inFlight.applied]) {
      if (next.index > this.durableIndex) return false;
      if (isAuthEntry(next) && !this.isCommitDurable(next.index)) return false;
      inFlight.applied++;
      machine.apply(next);
      if (machine.isBusy) return false;
    }
    return true;
  }

  private isCommitDurable(index: LogIndex): boolean {
    return index <= this.recoveredCommitIndex || index <= this.wal.durableCommitIndex;
  }

  private markPersisted(released: Message[]): void {
    assert(this.persisted + this.appending <= this.queue.length, "a Ready stays queued until it is durable");
    const before = this.persisted;
    this.persisted += this.appending;
    this.appending = 0;
    for (const { ready } of this.queue.slice(before, this.persisted)) {
      for (const message of ready.messagesAfterPersist) released.push(message);
      // Undefined for a Ready with neither entries nor a snapshot, which leaves the log unchanged.
      const lastWritten = ready.entries.at(-1)?.index ?? ready.snapshot?.lastIncludedIndex;
      if (lastWritten !== undefined) this.durableIndex = lastWritten;
    }
    // Readys that are already queued may replace the end of what has just become durable.
    for (const { ready } of this.queue.slice(this.persisted)) {
      this.durableIndex = Math.min(this.durableIndex, lastIndexBefore(ready));
    }
  }
}

/** Returns all Readys, or about PARTIAL_APPEND_BYTES of them if all would be too large. */
function leadingReadys(waiting: readonly InFlight[], isTooLarge: (bytes: number) => boolean): readonly InFlight[] {
  let bytes = 0;
  let leadingCount = 0;
  for (const { ready } of waiting) {
    if (bytes < PARTIAL_APPEND_BYTES) leadingCount++;
    for (const entry of ready.entries) bytes += entryBytes(entry);
  }
  return leadingCount < waiting.length && isTooLarge(bytes) ? waiting.slice(0, leadingCount) : waiting;
}

/** Returns the last index of the existing log that a Ready leaves in place; Infinity if the Ready replaces nothing. */
function lastIndexBefore({ snapshot, entries }: Ready): LogIndex {
  if (snapshot !== undefined) return 0; // a snapshot replaces the whole log
  const first = entries[0];
  return first === undefined ? Number.POSITIVE_INFINITY : first.index - 1;
}
