// A local copy of a wait queue, kept current by one watch. It tells waiters when they are first, without a read.
//
// The copy starts from a complete listing and applies whole revisions in order, so it always equals the queue at some
// revision. It may lag, which is safe: new contenders join at the tail, so an entry that was first at any revision
// stays first until it is removed. A waiter can arrive before or after the event that creates its key. For example:
//     the copy is at revision 8     a (created at 7)
//     waiter b (created at 9)       is not in the copy yet, and waits
//     revisions 9 and 10 arrive     b is added and a is deleted, so b holds the lock as of revision 10
//
// The watch ends after a compaction, or when application data is written in the queue's range. Each waiter then reads
// its own position. A lost connection also ends the watch, because etcd may have been restored with the same cluster
// id, which would leave the copy stale.
import { onAbort, UNNEEDED } from "../abort.ts";
import { CompactedError } from "../errors.ts";
import { type Header, toMapKey } from "../kv/key-value.ts";
import type { GetResult } from "../kv/results.ts";
import { type WatchedChange, Watcher } from "../watch/watch.ts";
import { type QueueSource, scanQueue } from "./queue-scan.ts";

/** The key of a contender (a holder or waiter of the lock), and the revision that created it. */
interface WatchedEntry {
  readonly key: Uint8Array;
  readonly revision: number;
}

interface Waiter {
  readonly revision: number;
  /** Takes a header if the waiter is first, or undefined if the waiter must read its position itself. */
  readonly resolve: (header: Header | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class QueueWatch {
  /**
   * The cluster that the copy was read from. Revisions of another cluster, such as a restored one, are not comparable.
   */
  readonly clusterId: Header["clusterId"];
  readonly #source: QueueSource;
  readonly #end = new AbortController();
  /** The create revision of each contender's key as of `#header`, oldest first. */
  readonly #contenders = new Map<string, number>();
  readonly #waiters = new Map<string, Waiter>();
  /** The header whose revision the copy reflects. It is undefined until the initial listing is complete. */
  #header: Header | undefined;

  /** Starts the watch. `page` is the first page of the queue's range, and must contain only contenders. */
  constructor({ connection, keys }: QueueSource, page: GetResult) {
    this.clusterId = page.header.clusterId;
    this.#source = { connection, keys, signal: this.#end.signal };
    void this.#run(page);
  }

  get isClosed(): boolean {
    return this.#end.signal.aborted;
  }

  /**
   * Waits until the entry is first in the queue, and resolves with a header for that revision. Resolves with undefined
   * if the signal is aborted, or if the caller must read the entry's position itself. Rejects if the watch fails for
   * any reason other than a compaction.
   */
  async waitUntilFirst(entry: WatchedEntry, signal: AbortSignal): Promise<Header | undefined> {
    const key = toMapKey(entry.key);
    if (this.isClosed || signal.aborted || this.#waiters.has(key)) return undefined;
    const { promise, resolve, reject } = Promise.withResolvers<Header | undefined>();
    const stopListening = onAbort(signal, () => resolve(undefined));
    this.#waiters.set(key, { revision: entry.revision, resolve, reject });
    this.#notify(key);
    try {
      return await promise;
    } finally {
      stopListening();
      this.#waiters.delete(key);
    }
  }

  close(): void {
    this.#end.abort(UNNEEDED);
    for (const waiter of this.#waiters.values()) waiter.resolve(undefined);
  }

  /** Builds the copy and keeps it current. Every return closes the watch, so that waiters read their own positions. */
  async #run(page: GetResult): Promise<void> {
    const { connection, keys, signal } = this.#source;
    try {
      const { contenders, header } = page.more
        ? await scanQueue(this.#source)
        : { contenders: page.kvs, header: page.header };
      for (const kv of contenders.toSorted((one, other) => one.createRevision - other.createRevision))
        this.#contenders.set(toMapKey(kv.key), kv.createRevision);
      const wasRestoredDuringScan = header.clusterId !== this.clusterId;
      if (wasRestoredDuringScan) return;
      this.#header = header;
      for (const key of this.#waiters.keys()) this.#notify(key);

      const options = { rangeEnd: keys.rangeEnd, startRevision: header.revision + 1, signal };
      for await (const change of new Watcher(connection, keys.start, options, { onInterrupted: () => this.close() })) {
        const hasApplicationData = change.events.some(({ type, kv }) => type === "put" && !keys.isContender(kv));
        if (hasApplicationData) return;
        this.#apply(change);
      }
    } catch (error) {
      if (error instanceof CompactedError) return;
      for (const waiter of this.#waiters.values()) waiter.reject(error);
    } finally {
      this.close();
    }
  }

  /**
   * Applies events to the copy. Waiters are notified only after the last event, because one revision can delete both a
   * holder and its successor.
   */
  #apply({ header, events }: WatchedChange): void {
    const deleted: string[] = [];
    for (const { type, kv } of events) {
      const key = toMapKey(kv.key);
      if (type === "put") this.#contenders.set(key, kv.createRevision);
      else if (this.#contenders.delete(key)) deleted.push(key);
      // Use the event's revision, because the header's revision is ahead of the events while a watch catches up.
      this.#header = { ...header, revision: kv.modRevision };
    }
    for (const key of deleted) this.#notify(key);
    const first = this.#firstKey();
    if (first !== undefined) this.#notify(first);
  }

  /** Wakes the key's waiter if its entry is first, or has left the queue. */
  #notify(key: string): void {
    const waiter = this.#waiters.get(key);
    if (waiter === undefined || this.#header === undefined) return;
    const isCopyBehind = this.#header.revision < waiter.revision;
    if (isCopyBehind) return;
    // A missing or different create revision means that the waiter's key was deleted.
    if (this.#contenders.get(key) !== waiter.revision) waiter.resolve(undefined);
    else if (key === this.#firstKey()) waiter.resolve(this.#header);
  }

  #firstKey(): string | undefined {
    return this.#contenders.keys().next().value;
  }
}
