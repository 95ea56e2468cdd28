// Checks that no lease expires before the TTL that was acknowledged to its holder.
import type { CoverageCounter } from "../coverage.ts";
import { violated } from "./ground-truth.ts";
import type { LiveMember } from "./store-rules.ts";

interface LeaseGuarantee {
  /** The time of the first acknowledgement. */
  readonly since: number;
  /** The earliest allowed expiry in virtual ms, counted from when the holder sent its request. */
  until: number;
  /** The processes whose store has contained the lease. If one of them lacks it now, the lease was revoked. */
  readonly seenAt: WeakSet<object>;
}

/** The expiry times that lease holders may rely on. */
export class LeaseGuarantees {
  readonly #guarantees = new Map<number, LeaseGuarantee>();
  readonly #revoked = new Set<number>();
  /** The maximum drift of a member's clock, which a holder must allow for. */
  readonly #clockDriftMax: number;
  readonly #coverage: CoverageCounter;

  constructor({ clockDriftMax, coverage }: { readonly clockDriftMax: number; readonly coverage: CoverageCounter }) {
    this.#clockDriftMax = clockDriftMax;
    this.#coverage = coverage;
  }

  /** Records a grant or renewal of `seconds`, requested at `askedAt`. */
  recordAcknowledged(
    lease: number,
    { askedAt, seconds, now }: { readonly askedAt: number; readonly seconds: number; readonly now: number },
  ): void {
    if (this.#revoked.has(lease)) return;
    const until = askedAt + (1000 * seconds) / (1 + this.#clockDriftMax);
    const known = this.#guarantees.get(lease);
    if (known === undefined) this.#guarantees.set(lease, { since: now, until, seenAt: new WeakSet() });
    else known.until = Math.max(known.until, until);
  }

  /** Returns the earliest allowed expiry of a lease, or 0 if there is no such guarantee. */
  until(lease: number): number {
    return this.#guarantees.get(lease)?.until ?? 0;
  }

  /** Records that the holder is revoking the lease, which may then disappear at any time. */
  recordRevocation(lease: number): void {
    this.#guarantees.delete(lease);
    this.#revoked.add(lease);
  }

  /** Checks a "lease not found" response to a renewal that was sent at `askedAt`. */
  checkNotFound(lease: number, { askedAt, now }: { readonly askedAt: number; readonly now: number }): void {
    const guarantee = this.#guarantees.get(lease);
    if (guarantee !== undefined && guarantee.since <= askedAt && now < guarantee.until) {
      violated("no lease ends early", `lease ${lease} could not be renewed`);
    }
  }

  /** Checks that no member has expired a lease too early. */
  checkNoEarlyExpiry(members: readonly LiveMember[], now: number): void {
    for (const [lease, { until, seenAt }] of this.#guarantees) {
      for (const { id, running } of members) {
        const exists = running.replica.watchable.store.lease(BigInt(lease)) !== undefined;
        if (exists) seenAt.add(running);
        else if (seenAt.has(running)) {
          if (now < until)
            violated("no lease ends early", `lease ${lease} expired ${until - now} ms too early on ${id}`);
          this.#coverage.increment("lease ended in time");
          this.#guarantees.delete(lease);
          break;
        }
      }
    }
  }
}
