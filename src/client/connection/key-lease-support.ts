// A connection's state for puts with a TTL (expiring-put.ts): whether its cluster grants their leases, and their ids.
import { performance } from "../real-time.ts";

/** After a refusal, the cluster is tried again after this time, which doubles: it may be new, or being upgraded. */
const RETRY_MS = { first: 1000, last: 60_000 };
const IDS_PER_DRAW = 64;
const RANDOM_BITS = 40;

export class KeyLeaseSupport {
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #retryMs = RETRY_MS.first;
  #ids: bigint[] = [];
  #series: bigint | undefined;

  /** Whether a put should be sent before its lease exists. */
  get isLikely(): boolean {
    return performance.now() >= this.#retryAtMs;
  }

  /** A put succeeded only after its lease was granted. */
  refused(): void {
    if (!this.isLikely) return;
    this.#retryAtMs = performance.now() + this.#retryMs;
    this.#retryMs = Math.min(RETRY_MS.last, 2 * this.#retryMs);
  }

  /**
   * A positive id. Its high bits count up, so that the members write neighbouring rows. The low ones are random, so
   * that no other user can grant the lease first.
   */
  newLeaseId(): bigint {
    if (this.#ids.length === 0) {
      const [first = 0n, ...others] = crypto.getRandomValues(new BigUint64Array(IDS_PER_DRAW + 1));
      this.#series = (this.#series ?? first) + 1n;
      const high = BigInt.asUintN(63, this.#series << BigInt(RANDOM_BITS));
      this.#ids = others.map((random) => high | BigInt.asUintN(RANDOM_BITS, random) | 1n);
    }
    return this.#ids.pop() as bigint;
  }
}
