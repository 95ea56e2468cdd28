// Generates the ids of a client's leases. The client chooses them, so that a grant can be retried or be part of a put.

const IDS_PER_BATCH = 64;
const RANDOM_BITS = 40;

export class LeaseIds {
  #ids: bigint[] = [];
  /** A counter that supplies the high bits of the ids. It starts at a random value, and increases with each batch. */
  #batchNumber: bigint | undefined;

  /**
   * Returns a new positive 63-bit lease id. The high bits are sequential, so that members store successive leases in
   * neighbouring rows. The low bits are random, so that another user cannot predict the id and grant it first.
   */
  next(): bigint {
    if (this.#ids.length === 0) {
      const [randomStart = 0n, ...randomParts] = crypto.getRandomValues(new BigUint64Array(IDS_PER_BATCH + 1));
      this.#batchNumber = (this.#batchNumber ?? randomStart) + 1n;
      const high = BigInt.asUintN(63, this.#batchNumber << BigInt(RANDOM_BITS));
      // Setting the lowest bit avoids the id 0, which means "no lease".
      this.#ids = randomParts.map((random) => high | BigInt.asUintN(RANDOM_BITS, random) | 1n);
    }
    return this.#ids.pop() as bigint;
  }
}
