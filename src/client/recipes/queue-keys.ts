// Identifies the keys of a wait queue (see wait-queue.ts) among application data under the same prefix.
// base/contender.ts defines which keys are contenders.
import { isContenderSuffix, looksLikeLeaseId } from "../../base/index.ts";
import { type Bytes, type KeyValue, toBytes, toMapKey } from "../kv/key-value.ts";

/** Matches the longest prefix of a string that could be the start of an id. */
const ID_START = /^-?[\da-f]*/i;

/** The key layout of the wait queue for one lock or election. */
export class QueueKeys {
  /** All contenders are in the range [start, rangeEnd). */
  readonly start: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly #prefix: Uint8Array;

  constructor(name: Bytes) {
    this.#prefix = Buffer.concat([toBytes(name), toBytes("/")]);
    // An id starts with "-" or a hexadecimal digit. In ASCII, "-" sorts before all digits, and "g" after them.
    this.start = this.#key("-");
    this.rangeEnd = this.#key("g");
  }

  /** Returns the queue key for a contender with this lease. */
  keyOf(lease: bigint): Uint8Array {
    return this.#key(lease.toString(16));
  }

  /** Whether a key of the range is a contender. */
  isContender({ key, lease }: Pick<KeyValue, "key" | "lease">): boolean {
    return isContenderSuffix(this.#suffix(key), lease);
  }

  /** Whether the part after `name/` looks like an id. If so, only the key's lease shows whether it is a contender. */
  endsInId(key: Uint8Array): boolean {
    return looksLikeLeaseId(this.#suffix(key));
  }

  /**
   * Returns the key at which a scan continues after `key`, skipping keys that cannot be contenders. For example, no id
   * starts with "dat", so after `name/data/1` the scan continues at `name/dau`.
   */
  after(key: Uint8Array): Uint8Array {
    const idStart = ID_START.exec(this.#suffix(key))?.[0] ?? "";
    const length = this.#prefix.length + idStart.length;
    const firstNonIdByte = key[length];
    // Without a byte that can be incremented, nothing is skipped: appending 0 gives the smallest key after `key`.
    if (firstNonIdByte === undefined || firstNonIdByte === 0xff) return Buffer.concat([key, Uint8Array.of(0)]);
    return Buffer.concat([key.subarray(0, length), Uint8Array.of(firstNonIdByte + 1)]);
  }

  #key(suffix: string): Uint8Array {
    return Buffer.concat([this.#prefix, toBytes(suffix)]);
  }

  /** Returns the part after `name/` with one character per byte, so that string offsets are also byte offsets. */
  #suffix(key: Uint8Array): string {
    return toMapKey(key.subarray(this.#prefix.length));
  }
}
