// Limits how far the log may run ahead of the store on a disk with little free space.
//
// An entry cannot be deleted from the log until the store has it on disk, and it still needs space in the store. Without
// a limit, a follower that catches up could fill its disk with the log, and a member whose disk is full might have no
// space to replay its log.
import { COMMIT_BYTES, RESERVE_BYTES } from "../mvcc/index.ts";
import { type Engines, knownFreeBytes } from "./engines.ts";

/** The share of the free space above the reserve. The log and the store can each need twice the size of an entry. */
const FREE_SHARE = 1 / 4;
/**
 * How long appends wait for one commit. Responses to heartbeats wait for appends, so a member must not wait for a store
 * whose commits are suspended, as during a defragmentation.
 */
const WAIT_MS_MAX = 300;

export class StoreBacklog {
  private readonly engines: Pick<Engines, "freeBytes">;
  /** When the limit was first exceeded after the store had flushed this many commits. */
  private wait: { readonly flushedCommits: number; readonly since: number } | undefined;

  constructor(engines: Pick<Engines, "freeBytes">) {
    this.engines = engines;
  }

  /** Whether a backlog of this size is too large. The disk is queried only for a backlog of more than one commit. */
  exceedsLimit(bytes: number): boolean {
    return bytes > COMMIT_BYTES && bytes > FREE_SHARE * (knownFreeBytes(this.engines) - RESERVE_BYTES);
  }

  /** Whether appends must wait, because the backlog is too large and the store is making progress. */
  holdsAppends(bytes: number, flushedCommits: number, now: number): boolean {
    if (!this.exceedsLimit(bytes)) return false;
    if (this.wait?.flushedCommits !== flushedCommits) this.wait = { flushedCommits, since: now };
    return now - this.wait.since < WAIT_MS_MAX;
  }
}
