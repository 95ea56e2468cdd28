// Tells the calls that wait in one queue on this member when their key has become the oldest, or was deleted.
//
// The store cannot find the oldest key under a prefix without visiting all of them. But a new key is always younger than
// the existing ones, so the result of one search, the "front", stays correct until all of its keys are deleted. With
// keys created at revisions 5, 8 and 9, the deletion of the first makes the second the oldest, whatever was added since.
// So all calls share one search and one watcher, and a call costs the same however long the queue is.
import type { Steps } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { isRefused, type StoredKeyValue, type WatchStream } from "../../mvcc/index.ts";
import type { Member } from "../member.ts";
import type { Scheduler } from "../scheduler.ts";
import { unwrapResult } from "./refusals.ts";

const SLASH = 0x2f;
/** The number of keys that one search keeps. */
const FRONT_KEYS_MAX = 1000;

/** A place in a queue. A key that is deleted and created again has another place. */
export type Place = Pick<StoredKeyValue, "key" | "createRevision">;

export interface Waiter {
  readonly place: Place;
  /** Called once, when no key is older than the waiter's or that key is gone, or with the reason why the wait failed. */
  readonly wake: (error?: unknown) => void;
  /** Set once the waiter is known to be behind another key. */
  hasWaited: boolean;
}

/** The end of the range of all keys that begin with `prefix`, which ends in "/". */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array {
  const end = Uint8Array.from(prefix);
  end[end.length - 1] = SLASH + 1;
  return end;
}

/** A key as a string, for maps. */
export function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}

/** Reads the oldest keys under `prefix`, oldest first. Starts again if a snapshot replaces the store. */
export function* readingOldest(
  { watchable }: Member,
  { prefix, limit, keysOnly }: { readonly prefix: Uint8Array; readonly limit: number; readonly keysOnly: boolean },
): Steps<{ readonly kvs: readonly StoredKeyValue[]; readonly revision: number }> {
  const range = { key: prefix, rangeEnd: prefixRangeEnd(prefix), limit, keysOnly };
  for (;;) {
    const result = yield* watchable.store.ranging({ ...range, sortTarget: "create", sortOrder: "ascend" });
    if (!isRefused(result) || result.refused !== "store-replaced") return unwrapResult(result);
    yield;
  }
}

/** Whether the key still has this place, as far as this member knows. Waits while a snapshot replaces the store. */
export function* checkingPlace({ watchable }: Member, { key, createRevision }: Place): Steps<boolean> {
  while (watchable.store.phase === "replaced") yield;
  return unwrapResult(watchable.store.range({ key, keysOnly: true })).kvs[0]?.createRevision === createRevision;
}

export class QueueFront {
  private readonly member: Member;
  private readonly scheduler: Scheduler;
  private readonly prefix: Uint8Array;
  private readonly onEmpty: () => void;
  /** By `keyText`. Calls with the same lease share a key. */
  private readonly waiters = new Map<string, Set<Waiter>>();
  /** The waiters that have yet to be compared with the store. */
  private readonly arrived = new Set<Waiter>();
  /** The oldest keys as of the last search, oldest first, without the leading ones that were deleted since. */
  private front: Place[] = [];
  /** The deletions in the queue. Undefined until a call must wait. */
  private stream: WatchStream | undefined;
  private stopListening: (() => void) | undefined;
  private isUpdating = false;
  private isOutdated = false;

  /** After `onEmpty`, the instance must not be used again. */
  constructor(
    member: Member,
    { scheduler, prefix, onEmpty }: { scheduler: Scheduler; prefix: Uint8Array; onEmpty: () => void },
  ) {
    this.member = member;
    this.scheduler = scheduler;
    this.prefix = prefix;
    this.onEmpty = onEmpty;
  }

  /** The key that was the oldest at the last check. */
  get oldest(): Place | undefined {
    return this.front[0];
  }

  /** Adds a waiter whose key this member has already applied. */
  add(waiter: Waiter): void {
    this.waiters.getOrInsertComputed(keyText(waiter.place.key), () => new Set()).add(waiter);
    this.arrived.add(waiter);
    this.update();
  }

  /** Wakes and removes a waiter, unless that has already happened. */
  wake(waiter: Waiter, error?: unknown): void {
    const key = keyText(waiter.place.key);
    const sharing = this.waiters.get(key);
    if (sharing?.delete(waiter) !== true) return;
    if (sharing.size === 0) this.waiters.delete(key);
    this.arrived.delete(waiter);
    waiter.wake(error);
    if (this.waiters.size > 0) return;
    this.stream?.close();
    this.stopListening?.();
    this.onEmpty();
  }

  private update(): void {
    this.isOutdated = true;
    if (this.isUpdating) return;
    this.isUpdating = true;
    // A watch stream calls this in the middle of a change, when the store must not be read.
    void Promise.resolve().then(() => this.scheduler.runTimeSliced(this.updating()));
  }

  private *updating(): Steps<void> {
    while (this.isOutdated && this.waiters.size > 0) {
      this.isOutdated = false;
      try {
        yield* this.wakingDeleted();
        yield* this.wakingOldest();
        yield* this.checkingArrived();
        // This member would never see the deletions, and its waiters would block the queue.
        const reason = this.member.availability.outage?.reason;
        if (reason !== undefined) throw new RpcError("unavailable", `etcdserver: ${reason}`);
      } catch (error) {
        for (const waiter of this.allWaiters()) {
          this.wake(waiter, error);
          yield;
        }
      }
    }
    this.isUpdating = false;
  }

  private *wakingDeleted(): Steps<void> {
    for (const response of this.stream?.take() ?? []) {
      if (response.type === "compacted") {
        this.watch();
        for (const waiter of this.allWaiters()) yield* this.wakingIfDeleted(waiter);
      } else if (response.type === "events") {
        for (const [at, { kv }] of response.events.entries()) {
          for (const waiter of this.waiters.get(keyText(kv.key)) ?? []) yield* this.wakingIfDeleted(waiter);
          if (at % FRONT_KEYS_MAX === FRONT_KEYS_MAX - 1) yield;
        }
      }
    }
  }

  private *wakingIfDeleted(waiter: Waiter): Steps<void> {
    if (!(yield* checkingPlace(this.member, waiter.place))) this.wake(waiter);
    yield;
  }

  private *wakingOldest(): Steps<void> {
    while (this.oldest === undefined || !(yield* checkingPlace(this.member, this.oldest))) {
      this.front.shift();
      if (this.front.length > 0) continue;
      if (this.waiters.size === 0) return;
      const { kvs } = yield* readingOldest(this.member, { prefix: this.prefix, limit: FRONT_KEYS_MAX, keysOnly: true });
      this.front = kvs.map(({ key, createRevision }) => ({ key, createRevision }));
      if (kvs.length === 0) return;
    }
    // One transaction can create several keys, of which none is older than another.
    for (const { key, createRevision } of this.front) {
      if (createRevision !== this.oldest.createRevision) break;
      for (const waiter of this.waiters.get(keyText(key)) ?? [])
        if (waiter.place.createRevision <= createRevision) this.wake(waiter);
    }
  }

  /** Ensures that no waiter misses a deletion that happened before it arrived, or before the watcher was created. */
  private *checkingArrived(): Steps<void> {
    if (this.waiters.size === 0) return;
    if (this.stream === undefined) {
      this.stream = this.member.watchable.openStream({ onResponses: () => this.update() });
      this.stopListening = this.member.availability.onChange(() => this.update());
      this.watch();
    }
    for (const waiter of this.arrived.values().take(FRONT_KEYS_MAX)) {
      this.arrived.delete(waiter);
      waiter.hasWaited = true;
      yield* this.wakingIfDeleted(waiter);
    }
    if (this.arrived.size > 0) this.isOutdated = true;
  }

  private watch(): void {
    if (this.waiters.size === 0) return;
    this.stream?.watch({ key: this.prefix, rangeEnd: prefixRangeEnd(this.prefix), noPut: true });
    this.isOutdated = true; // the oldest key may have been deleted just before
  }

  private *allWaiters(): Generator<Waiter, void, undefined> {
    for (const sharing of this.waiters.values()) yield* sharing;
  }
}
