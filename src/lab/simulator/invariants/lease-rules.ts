// Checks that no lease expires before the TTL that was acknowledged to its holder.
import type { CoverageCounter } from "../coverage.ts";
import { violated } from "./ground-truth.ts";
import type { LiveMember } from "./store-rules.ts";

interface Promised {
  /** The time of the first acknowledgement. */
  readonly since: number;
  /** The earliest allowed expiry in virtual ms, counted from when the holder sent its request. */
  until: number;
  /** The processes whose store has contained the lease. If one of them lacks it now, the lease was revoked. */
  readonly seenAt: WeakSet<object>;
}

/** The expiry times that lease holders may rely on. */
export class LeasePromises {
  readonly #promises = new Map<number, Promised>();
  readonly #revoked = new Set<number>();
  /** The maximum drift of a member's clock, which a holder must allow for. */
  readonly #clockDriftMax: number;
  readonly #coverage: CoverageCounter;

  constructor({ clockDriftMax, coverage }: { readonly clockDriftMax: number; readonly coverage: CoverageCounter }) {
    this.#clockDriftMax = clockDriftMax;
    this.#coverage = coverage;
  }

  /** Records a grant or renewal of `seconds`, requested at `askedAt`. */
  promised(
    lease: number,
    { askedAt, seconds, now }: { readonly askedAt: number; readonly seconds: number; readonly now: number },
  ): void {
    if (this.#revoked.has(lease)) return;
    const until = askedAt + (1000 * seconds) / (1 + this.#clockDriftMax);
    const known = this.#promises.get(lease);
    if (known === undefined) this.#promises.set(lease, { since: now, until, seenAt: new WeakSet() });
    else known.until = Math.max(known.until, until);
  }

  /** Returns the earliest allowed expiry of a lease, or 0 if there is no such guarantee. */
  until(lease: number): number {
    return this.#promises.get(lease)?.until ?? 0;
  }

  /** Records that the holder is revoking the lease, which may then disappear at any time. */
  revoked(lease: number): void {
    this.#promises.delete(lease);
    this.#revoked.add(lease);
  }

  /** Checks a "lease not found" response to a renewal that was sent at `askedAt`. */
  missing(lease: number, { askedAt, now }: { readonly askedAt: number; readonly now: number }): void {
    const promise = this.#promises.get(lease);
    if (promise !== undefined && promise.since <= askedAt && now < promise.until) {
      violated("no lease ends early", `lease ${lease} could not be renewed`);
    }
  }

  /** Checks that no member has expired a lease too early. */
  requireKept(members: readonly LiveMember[], now: number): void {
    for (const [lease, { until, seenAt }] of this.#promises) {
      for (const { id, running } of members) {
        const isThere = running.replica.watchable.store.lease(BigInt(lease)) !== undefined;
        if (isThere) seenAt.add(running);
        else if (seenAt.has(running)) {
          if (now < until)
            violated("no lease ends early", `lease ${lease} expired ${until - now} ms too early on ${id}`);
          this.#coverage.note("lease ended in time");
          this.#promises.delete(lease);
          break;
        }
      }
    }
  }
}
