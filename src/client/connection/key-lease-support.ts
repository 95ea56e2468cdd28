// A connection's state for puts with a TTL (expiring-put.ts): whether its cluster grants their leases, and their ids.
import { FeatureSupport } from "./feature-support.ts";

const IDS_PER_DRAW = 64;
const RANDOM_BITS = 40;

export class KeyLeaseSupport extends FeatureSupport {
  #ids: bigint[] = [];
  #series: bigint | undefined;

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
