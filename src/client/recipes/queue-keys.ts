// Identifies the keys of a wait queue (see wait-queue.ts) among application data under the same prefix.
//
// A contender, meaning a holder or waiter of the lock or election `name`, is a key `name/ID` that is attached to the
// lease with that id. etcd's clients write the id in hexadecimal, and npm's etcd3 in decimal. It is signed in some
// languages, and unsigned in others. For the name "users":
//     users/1a        lease 0x1a    a contender
//     users/26        lease 0x1a    a contender
//     users/27        lease 0x1a    data
//     users/27/9c     lease 0x9c    a contender for "users/27"
import { type Bytes, type KeyValue, toBytes, toMapKey } from "../kv/key-value.ts";

const ID = /^(-?)([\da-f]+)$/i;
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
    if (lease === 0n) return false;
    const match = ID.exec(this.#suffix(key));
    if (match === null) return false;
    const [, sign, digits = ""] = match;
    const normalizedId = sign + digits.replace(/^0+/, "").toLowerCase();
    const unsignedLease = BigInt.asUintN(64, lease);
    return [lease, unsignedLease].some((id) => normalizedId === id.toString(16) || normalizedId === id.toString(10));
  }

  /** Whether the part after `name/` looks like an id. If so, only the key's lease shows whether it is a contender. */
  endsInId(key: Uint8Array): boolean {
    return ID.test(this.#suffix(key));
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
