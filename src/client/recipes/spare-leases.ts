// The leases of released locks, kept briefly for the next lock. That saves one of a lock's three writes.
//
// A lease serves one lock at a time. With one lease for all locks, a failed release would block its lock for as long as
// the client lives.
import { Lease } from "../../protocol/etcd/proto/index.ts";
import type { Connection } from "../connection/connection.ts";
import { KeptLease, revokeLease } from "../lease.ts";
import { clearTimeout, performance, RealDate, setTimeout } from "../real-time.ts";

/** An unused lease is revoked after this time. */
const IDLE_MS = 250;
/** A client keeps leases once it has released this many locks, each within IDLE_MS of the last. */
const STREAK_MIN = 4;
/** An older lease isn't used again: a new holder may count on nearly the whole TTL. */
const AGE_SHARE_MAX = 0.1;

/** A lease as of its grant. */
export interface Grant {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The TTL that the program asked for, which may be shorter. */
  readonly wantedSeconds: number;
  /** When it was requested, on both clocks: `performance.now` stops while the machine sleeps. */
  readonly askedMs: number;
  readonly askedWallMs: number;
}

export class SpareLeases {
  readonly #connection: Connection;
  /** With the function that takes each out of this map. */
  readonly #spares = new Map<Grant, () => void>();
  #streak = 0;
  #releasedMs = Number.NEGATIVE_INFINITY;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Notes a release, and returns whether its lease is worth keeping. */
  wants(grant: Grant): boolean {
    const nowMs = performance.now();
    this.#streak = nowMs - this.#releasedMs < IDLE_MS ? this.#streak + 1 : 1;
    this.#releasedMs = nowMs;
    return this.#streak >= STREAK_MIN && isFresh(grant);
  }

  /** Takes over a lease without keys, which nothing renews. */
  keep(grant: Grant): void {
    const cancelCleanup = this.#connection.atClose(Lease.method.leaseRevoke, { ID: grant.id });
    const forget = (): void => {
      clearTimeout(timer);
      cancelCleanup();
      this.#spares.delete(grant);
    };
    const timer = setTimeout(() => {
      forget();
      revokeLease(this.#connection, grant.id, {}).catch(() => undefined); // it expires in any case
    }, IDLE_MS).unref();
    this.#spares.set(grant, forget);
  }

  /** A spare lease with this TTL, if there is one. It is renewed from now on. */
  take(wantedSeconds: number): { readonly grant: Grant; readonly lease: KeptLease } | undefined {
    for (const [grant, forget] of this.#spares) {
      if (grant.wantedSeconds !== wantedSeconds || !isFresh(grant)) continue;
      forget();
      const askedMs = performance.now() - ageMsOf(grant);
      return { grant, lease: new KeptLease(this.#connection, { id: grant.id, ttlSeconds: grant.ttlSeconds, askedMs }) };
    }
    return undefined;
  }
}

function isFresh(grant: Grant): boolean {
  return ageMsOf(grant) < 1000 * grant.ttlSeconds * AGE_SHARE_MAX;
}

function ageMsOf({ askedMs, askedWallMs }: Grant): number {
  return Math.max(performance.now() - askedMs, RealDate.now() - askedWallMs);
}
