// The keys of a wait queue, and how they differ from other keys under its prefix.
//
// A contender for `name` is a key `name/ID` whose lease has that id. etcd's clients write it in hexadecimal, npm's
// etcd3 in decimal, and languages differ in whether it has a sign. For the name "users":
//     users/1a        lease 0x1a    a contender
//     users/26        lease 0x1a    a contender
//     users/27        lease 0x1a    data
//     users/27/9c     lease 0x9c    a contender for "users/27"
import { type Bytes, type KeyValue, toBytes, toMapKey } from "../kv/key-value.ts";

const ID = /^(-?)([\da-f]+)$/i;
/** Matches the longest beginning of a text that an id can have. */
const ID_START = /^-?[\da-f]*/i;

/** The keys of the queue of one name. */
export class QueueKeys {
  /** All contenders are in the range from `start` to before `rangeEnd`. */
  readonly start: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly #prefix: Uint8Array;

  constructor(name: Bytes) {
    this.#prefix = Buffer.concat([toBytes(name), toBytes("/")]);
    this.start = this.#key("-");
    this.rangeEnd = this.#key("g");
  }

  /** The key with which this client contends. */
  keyOf(lease: bigint): Uint8Array {
    return this.#key(lease.toString(16));
  }

  /** Whether a key of the range is a contender. */
  isContender({ key, lease }: Pick<KeyValue, "key" | "lease">): boolean {
    if (lease === 0n) return false;
    const [, sign, digits] = ID.exec(this.#suffix(key)) ?? [];
    if (digits === undefined) return false;
    const text = sign + digits.replace(/^0+/, "").toLowerCase();
    return [lease, BigInt.asUintN(64, lease)].some((id) => text === id.toString(16) || text === id.toString(10));
  }

  /** Whether a key of the range has the form of a contender's, so that only its lease can show that it is data. */
  endsInId(key: Uint8Array): boolean {
    return ID.test(this.#suffix(key));
  }

  /** Where a search continues after `key`. No id begins with "dat", so after `name/data/1` that is `name/dau`. */
  after(key: Uint8Array): Uint8Array {
    const length = this.#prefix.length + (ID_START.exec(this.#suffix(key))?.[0].length ?? 0);
    const misfit = key[length];
    if (misfit === undefined || misfit === 0xff) return Buffer.concat([key, Uint8Array.of(0)]);
    return Buffer.concat([key.subarray(0, length), Uint8Array.of(misfit + 1)]);
  }

  #key(suffix: string): Uint8Array {
    return Buffer.concat([this.#prefix, toBytes(suffix)]);
  }

  #suffix(key: Uint8Array): string {
    return toMapKey(key.subarray(this.#prefix.length));
  }
}
