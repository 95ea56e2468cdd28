// Tracks locks that an application builds itself, by creating a key with a TTL if the key is absent (SET NX EX in
// Redis).
//
// This is a heuristic that only guides `chaos`: a deduplication marker looks the same as a lock that is never released.
// The creator counts as the holder until it deletes the key or the TTL expires. Waiting for a marker to expire would
// only prolong the test, so if a TTL exceeds the duration of `chaos`, an outage is extended only after an app has
// deleted such a key.
import type { Incarnation } from "../../lab/engine/index.ts";

/** A write that has been applied. */
export interface KeyWrite {
  readonly key: string;
  /** The write was conditional on the key being absent. */
  readonly isCreation: boolean;
  /** Undefined or 0n if the write has no TTL of its own. */
  readonly ttlSeconds?: bigint | undefined;
  readonly lease?: bigint | undefined;
}

interface CreatedKey {
  readonly sinceMs: number;
  /** 0 until the key gets a TTL, which may take a second write (SETNX followed by EXPIRE). */
  ttlMs: number;
  expiresMs: number;
  lease?: bigint | undefined;
}

export class KeyLocks {
  /** The TTLs of all keys that may be locks. */
  readonly ttlsMs = new Set<number>();
  /** The TTLs of the keys that their creator has also deleted, which is strong evidence of a lock. */
  readonly releasedTtlsMs = new Set<number>();
  readonly #leaseTtlsSeconds = new Map<bigint | undefined, bigint>();
  readonly #renewedLeases = new Set<bigint | undefined>();
  readonly #created = new WeakMap<Incarnation, Map<string, CreatedKey>>();

  heldBy(app: Incarnation): CreatedKey[] {
    return [...this.#keysOf(app).values()].filter(
      ({ expiresMs, lease }) => app.now() < expiresMs || this.#renewedLeases.has(lease),
    );
  }

  noteGrant(lease: bigint, ttlSeconds: bigint): void {
    this.#leaseTtlsSeconds.set(lease, ttlSeconds);
  }

  /** The client renews `lease` until `lost` aborts. */
  noteRenewals(lease: bigint, lost: AbortSignal): void {
    this.#renewedLeases.add(lease);
    lost.addEventListener("abort", () => this.#renewedLeases.delete(lease));
  }

  noteWrite(app: Incarnation, { key, isCreation, ttlSeconds, lease }: KeyWrite): void {
    const keys = this.#keysOf(app);
    if (isCreation) keys.set(key, { sinceMs: app.now(), ttlMs: 0, expiresMs: 0 });
    const created = keys.get(key);
    const seconds = ttlSeconds || this.#leaseTtlsSeconds.get(lease);
    if (created === undefined || seconds === undefined) return;
    created.ttlMs = 1000 * Number(seconds);
    created.expiresMs = app.now() + created.ttlMs;
    created.lease = lease;
    this.ttlsMs.add(created.ttlMs);
  }

  noteDeletion(app: Incarnation, key: string): void {
    const keys = this.#keysOf(app);
    const ttlMs = keys.get(key)?.ttlMs ?? 0;
    if (ttlMs > 0) this.releasedTtlsMs.add(ttlMs);
    keys.delete(key);
  }

  noteRevocation(app: Incarnation, lease: bigint): void {
    for (const [key, created] of this.#keysOf(app)) if (created.lease === lease) this.noteDeletion(app, key);
  }

  #keysOf(app: Incarnation): Map<string, CreatedKey> {
    const keys = this.#created.get(app) ?? new Map<string, CreatedKey>();
    this.#created.set(app, keys);
    return keys;
  }
}
