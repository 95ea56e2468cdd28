// The operations of a differential sequence, and their generator. It uses few keys, so that operations conflict.
import { Prng } from "../../../src/base/index.ts";
import type { Message } from "../../support/wire/messages.ts";
import type { RequestOf, Rpc } from "../../support/wire/rpcs.ts";

/** The user whose token is sent with a request. */
export interface Caller {
  readonly user: string;
  /** Which token to send: the user's latest or first token in this sequence, or one that no server issued. */
  readonly token: "latest" | "first" | "forged";
}

/** A unary call and its request. If `by` is omitted, no token is sent. */
export type Call = {
  [R in Rpc]: { readonly kind: "call"; readonly rpc: R; readonly request: RequestOf<R>; readonly by?: Caller };
}[Rpc];

/**
 * One step of a sequence. In requests, revisions from 1 to 999,999 are relative to a point just before the start of the
 * sequence (see `Side.revisionOf`), and lease IDs from AUTO_LEASE upwards stand for server-assigned IDs.
 */
export type Operation =
  | Call
  /** Raw, possibly malformed bytes, sent to an arbitrary gRPC path. */
  | { readonly kind: "raw"; readonly path: string; readonly bytes: string }
  /** A message on the sequence's watch stream. */
  | { readonly kind: "watch"; readonly request: Message<"WatchRequest">; readonly by?: Caller };

/** AUTO_LEASE + n stands for the nth server-assigned lease ID of a sequence. */
export const AUTO_LEASE = 900_000_000;

export const KEYS = ["a", "a\0", "aa", "ab", "b", "b\xff", "c", "\xff"];
/**
 * Range ends. The empty string is omitted: no client encodes it explicitly, and etcd would treat it as "to the end".
 */
export const ENDS = [...KEYS, "\0", "ac", "d"];
const VALUES = ["", "1", "2", "10", "\0\xff", "x".repeat(300)];
const LEASES = [1, 2, 3, 0x7fffffffffffffffn];
/** The TTLs are far apart, so that both servers order the deadlines alike, and too long to expire during a test. */
const TTLS = [1000, 5000, 100_000, 9_000_000_000];
const MALFORMED = ["\x08", "\x0a\xff", "\x0a\x05ab", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", "\0\0"];

/** Generates a random sequence, which is deterministic for a given seed. */
export function randomSequence(seed: number | string, { length = 60 } = {}): readonly Operation[] {
  const prng = new Prng(`differential/${seed}`);
  const make = new OperationGenerator(prng);
  return Array.from({ length: prng.integer({ from: 5, to: length }) }, () => make.operation());
}

/** Generates random KV, lease and watch requests that refer to the revisions and leases of earlier requests. */
export class OperationGenerator {
  readonly #prng: Prng;
  #autoLeases = 0;
  /** The client-chosen lease IDs that have been granted so far. */
  readonly #granted = new Set<number | bigint>();
  /** The approximate number of revisions that the sequence has created so far. */
  #writes = 4;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  operation(): Operation {
    const dice = this.#prng.integer({ from: 0, to: 99 });
    if (dice < 32) return { kind: "call", rpc: "Put", request: this.#put() };
    if (dice < 50) return { kind: "call", rpc: "Range", request: this.#range() };
    if (dice < 56) return { kind: "call", rpc: "DeleteRange", request: this.#deleteRange() };
    if (dice < 58) return { kind: "call", rpc: "Txn", request: this.#overlapping() };
    if (dice < 73) return { kind: "call", rpc: "Txn", request: survivable(this.#txn(0)) };
    if (dice < 75) return { kind: "call", rpc: "Compact", request: this.#compact() };
    if (dice < 88) return this.#leaseOperation();
    if (dice < 98) return { kind: "watch", request: this.#watch() };
    return this.#raw();
  }

  #range(): Message<"RangeRequest"> {
    return {
      ...this.#keys(),
      ...this.#maybe(0.4, "limit", () => this.#prng.integer({ from: -1, to: 3 })),
      ...this.#maybe(0.3, "revision", () => this.#revision()),
      ...this.#maybe(0.3, "sort_order", () => this.#prng.integer({ from: 0, to: 2 })),
      ...this.#maybe(0.3, "sort_target", () => this.#prng.integer({ from: 0, to: 4 })),
      ...this.#maybe(0.15, "serializable", () => true),
      ...this.#maybe(0.15, "keys_only", () => true),
      ...this.#maybe(0.15, "count_only", () => true),
      ...this.#maybe(0.1, "min_mod_revision", () => this.#revision()),
      ...this.#maybe(0.1, "max_mod_revision", () => this.#revision()),
      ...this.#maybe(0.1, "min_create_revision", () => this.#revision()),
      ...this.#maybe(0.1, "max_create_revision", () => this.#revision()),
    };
  }

  #put(): Message<"PutRequest"> {
    this.#writes++;
    return {
      key: this.#key(),
      ...this.#maybe(0.9, "value", () => this.#prng.pick(VALUES)),
      ...this.#maybe(0.3, "lease", () => this.#lease()),
      ...this.#maybe(0.3, "prev_kv", () => true),
      ...this.#maybe(0.06, "ignore_value", () => true),
      ...this.#maybe(0.06, "ignore_lease", () => true),
    };
  }

  #deleteRange(): Message<"DeleteRangeRequest"> {
    return { ...this.#keys(0.3), ...this.#maybe(0.6, "prev_kv", () => true) };
  }

  #txn(depth: number): Message<"TxnRequest"> {
    return {
      ...this.#maybe(0.7, "compare", () => this.#list(2, () => this.#compare())),
      ...this.#maybe(0.8, "success", () => this.#list(3, () => this.#requestOp(depth))),
      ...this.#maybe(0.6, "failure", () => this.#list(3, () => this.#requestOp(depth))),
    };
  }

  /** A deletion, and puts of one of its keys in both branches of a nested transaction, in either order. */
  #overlapping(): Message<"TxnRequest"> {
    this.#writes++;
    const key = this.#prng.pick(KEYS);
    const put = () => [
      { request_put: { key, ...this.#prng.pick([{}, { ignore_value: true }, { ignore_lease: true }]) } },
    ];
    const puts = { request_txn: { compare: [this.#compare()], success: put(), failure: put() } };
    const direct = { request_delete_range: { key, range_end: this.#prng.pick(["\0", this.#prng.pick(ENDS)]) } };
    const deletion = this.#prng.chance(0.5) ? direct : { request_txn: { success: [direct] } };
    return this.#prng.chance(0.5) ? { success: [puts, deletion] } : survivable({ success: [deletion, puts] });
  }

  #requestOp(depth: number): Message<"RequestOp"> {
    const dice = this.#prng.integer({ from: 0, to: 99 });
    if (dice < 2) return {};
    if (dice < 35) return { request_put: this.#put() };
    if (dice < 65) return { request_range: this.#range() };
    if (dice < 85 || depth === 2) return { request_delete_range: this.#deleteRange() };
    return { request_txn: this.#txn(depth + 1) };
  }

  #compare(): Message<"Compare"> {
    const target = this.#prng.integer({ from: 0, to: 4 });
    return {
      ...this.#keys(),
      result: this.#prng.integer({ from: 0, to: 3 }),
      target,
      ...this.#maybe(0.95, ...this.#operand(target)),
    };
  }

  #operand(target: number): [string, () => number | bigint | string] {
    switch (target) {
      case 0:
        return ["version", () => this.#prng.integer({ from: 0, to: 4 })];
      case 1:
        return ["create_revision", () => this.#revision()];
      case 2:
        return ["mod_revision", () => this.#revision()];
      case 3:
        return ["value", () => this.#prng.pick(VALUES)];
      default:
        return ["lease", () => this.#lease()];
    }
  }

  #compact(): Message<"CompactionRequest"> {
    return { revision: this.#revision(), ...this.#maybe(0.5, "physical", () => true) };
  }

  #leaseOperation(): Operation {
    const dice = this.#prng.integer({ from: 0, to: 99 });
    if (dice < 40) return { kind: "call", rpc: "LeaseGrant", request: this.#grant() };
    if (dice < 50) return { kind: "call", rpc: "LeaseRevoke", request: { ID: this.#lease() } };
    if (dice < 60) return { kind: "call", rpc: "LeaseKeepAlive", request: { ID: this.#lease() } };
    if (dice < 90) {
      const request = { ID: this.#lease(), ...this.#maybe(0.7, "keys", () => true) };
      return { kind: "call", rpc: "LeaseTimeToLive", request };
    }
    return { kind: "call", rpc: "LeaseLeases", request: {} };
  }

  #grant(): Message<"LeaseGrantRequest"> {
    const tooLong = this.#prng.chance(0.05);
    const TTL = tooLong ? 9_000_000_001 : this.#prng.pick(TTLS);
    if (this.#prng.chance(0.3)) {
      if (!tooLong) this.#autoLeases++;
      return { TTL };
    }
    const ID = this.#prng.chance(0.05) ? -1 : this.#prng.pick(LEASES);
    if (!tooLong) this.#granted.add(ID);
    return { ID, TTL };
  }

  #watch(): Message<"WatchRequest"> {
    const dice = this.#prng.integer({ from: 0, to: 99 });
    if (dice < 20) return { cancel_request: { watch_id: this.#prng.integer({ from: 0, to: 4 }) } };
    if (dice < 30) return { progress_request: {} };
    return {
      create_request: {
        ...this.#keys(0.7),
        ...this.#maybe(0.4, "start_revision", () => this.#startRevision()),
        ...this.#maybe(0.1, "progress_notify", () => true),
        ...this.#maybe(0.2, "filters", () => this.#list(2, () => this.#prng.integer({ from: 0, to: 1 }))),
        ...this.#maybe(0.4, "prev_kv", () => true),
        ...this.#maybe(0.15, "watch_id", () => this.#prng.integer({ from: 0, to: 6 })),
        ...this.#maybe(0.15, "fragment", () => true),
      },
    };
  }

  /** Usually returns an available revision. Revision 2 is always compacted. */
  #startRevision(): number {
    return this.#prng.chance(0.1) ? 2 : this.#prng.integer({ from: 3, to: this.#writes + 5 });
  }

  #raw(): Operation {
    const bytes = this.#prng.pick(MALFORMED);
    const paths = ["KV/Range", "KV/Put", "KV/Txn", "KV/DeleteRange", "Lease/LeaseGrant", "KV/Nothing", "Nothing/Range"];
    return { kind: "raw", path: `/etcdserverpb.${this.#prng.pick(paths)}`, bytes };
  }

  /**
   * Returns a single key or, with a probability of about `ranges`, a range. About half of the ranges are open-ended.
   */
  #keys(ranges = 0.6): { readonly key: string; readonly range_end?: string } {
    if (this.#prng.chance(ranges / 2)) return { key: this.#prng.pick(["a", "\0"]), range_end: "\0" };
    return { key: this.#key(), ...this.#maybe(ranges / 2, "range_end", () => this.#prng.pick(ENDS)) };
  }

  #key(): string {
    const dice = this.#prng.integer({ from: 0, to: 99 });
    return dice === 0 ? "" : dice < 5 ? "\0" : this.#prng.pick(KEYS);
  }

  #revision(): number {
    const dice = this.#prng.integer({ from: 0, to: 19 });
    const inReach = this.#prng.integer({ from: 2, to: this.#writes + 1 });
    return dice === 0 ? -1 : dice === 1 ? 0 : dice === 2 ? 10_000_000 : inReach;
  }

  #lease(): number | bigint {
    if (this.#prng.chance(0.05)) return 4;
    if (this.#autoLeases > 0 && this.#prng.chance(0.25)) {
      return AUTO_LEASE + this.#prng.integer({ from: 0, to: this.#autoLeases - 1 });
    }
    if (this.#granted.size > 0 && this.#prng.chance(0.8)) return this.#prng.pick([...this.#granted]);
    return this.#prng.pick(LEASES);
  }

  #list<T>(longest: number, make: () => T): readonly T[] {
    return Array.from({ length: this.#prng.integer({ from: 1, to: longest }) }, make);
  }

  #maybe<Name extends string, T>(probability: number, name: Name, make: () => T): { readonly [N in Name]?: T } {
    return this.#prng.chance(probability) ? ({ [name]: make() } as { readonly [N in Name]?: T }) : {};
  }
}

/**
 * Removes `ignore_value` and `ignore_lease` from a transaction that contains an open-ended deletion. etcd 3.4.23
 * crashes if such a put refers to a key that the transaction has deleted.
 */
function survivable(txn: Message<"TxnRequest">): Message<"TxnRequest"> {
  return operations(txn).some(({ request_delete_range }) => request_delete_range?.range_end === "\0")
    ? keepsNothing(txn)
    : txn;
}

/** Whether the transaction has a deletion, and later a put of one of its keys, in any of its branches. */
export function mayRecreateKey(txn: Message<"TxnRequest">): boolean {
  return operations(txn).some(({ request_delete_range: deletion }, at, all) => {
    if (deletion === undefined) return false;
    const { key: from = "", range_end: end = `${from}\0` } = deletion;
    const keysPut = all.slice(at).flatMap(({ request_put }) => request_put?.key ?? []);
    return keysPut.some((key) => key >= from && (end === "\0" || key < end));
  });
}

function operations({ success = [], failure = [] }: Message<"TxnRequest">): readonly Message<"RequestOp">[] {
  return [...success, ...failure].flatMap((op) => [
    op,
    ...(op.request_txn === undefined ? [] : operations(op.request_txn)),
  ]);
}

function keepsNothing({ success, failure, ...rest }: Message<"TxnRequest">): Message<"TxnRequest"> {
  const without = (op: Message<"RequestOp">): Message<"RequestOp"> => {
    if (op.request_txn !== undefined) return { request_txn: keepsNothing(op.request_txn) };
    if (op.request_put === undefined) return op;
    const { ignore_lease: _lease, ignore_value: _value, ...put } = op.request_put;
    return { request_put: put };
  };
  return {
    ...rest,
    ...(success && { success: success.map(without) }),
    ...(failure && { failure: failure.map(without) }),
  };
}
