// The ledger: the changes of every revision, as reported by the first member that had it. All other members must report
// the same, and reads of past revisions must agree with it.
import { countWhile, decodeText, type Prng } from "../../../base/index.ts";
import type { KeyEvent, RangeRequest, Store, StoredKeyValue } from "../../../db/mvcc/index.ts";
import type { RuleName } from "../../rules/index.ts";
import { FIRST_KEY_OF_CALLS } from "../calls/call.ts";
import { RuleBroken } from "../violation.ts";

/** All keys, as a range. */
export const ALL_KEYS = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) } as const;

interface Version {
  readonly revision: number;
  /** Undefined if the key was deleted. */
  readonly kv: StoredKeyValue | undefined;
}

/**
 * The revision history of one run. Stores must not be compacted beyond `nextRevision`, or revisions would go
 * unrecorded.
 */
export class Ledger {
  readonly #events = new Map<number, readonly KeyEvent[]>();
  readonly #versions = new Map<string, Version[]>();
  /** The values of #versions in the order of their keys, unless keys were added since. */
  #ordered: readonly (readonly Version[])[] = [];
  #nextRevision = 2;
  /** How far the history of a store has been compared. */
  readonly #compared = new WeakMap<Store, number>();

  /** The first revision that has not been recorded yet. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /** The changes of a known revision, in order. */
  at(revision: number): readonly KeyEvent[] {
    return this.#events.get(revision) ?? [];
  }

  /** The version of a key that a reader at `revision` sees. */
  versionOf(key: string, revision: number): StoredKeyValue | undefined {
    return versionAt(this.#versions.get(key) ?? [], revision)?.kv;
  }

  /** Like `versionOf`, but returns only the value, as text. */
  valueOf(key: string, revision: number): string | undefined {
    const kv = this.versionOf(key, revision);
    return kv && decodeText(kv.value);
  }

  /** Whether a revision put or deleted a key. */
  changesKey(key: string, revision: number): boolean {
    return this.at(revision).some(({ kv }) => decodeText(kv.key) === key);
  }

  /**
   * Returns every value that was ever put, except by the random calls in calls/. These values are unique, so a
   * duplicate means that a proposal was applied twice. Throws RuleBroken in that case.
   */
  values(): ReadonlySet<string> {
    const seen = new Set<string>();
    for (const [revision, events] of this.#events) {
      for (const { type, kv } of events) {
        if (decodeText(kv.key) >= FIRST_KEY_OF_CALLS) continue;
        const value = decodeText(kv.value);
        if (type === "put" && seen.has(value))
          throwViolation("no put happens twice", `${value} was put again at revision ${revision}`);
        if (type === "put") seen.add(value);
      }
    }
    return seen;
  }

  /**
   * Reads a member's new revisions, or all of them. Records unknown revisions and compares known ones. Throws
   * RuleBroken.
   */
  recordHistory(store: Store, { isWhole = false } = {}): void {
    let expected = Math.max(2, store.compactRevision, isWhole ? 0 : (this.#compared.get(store) ?? 0));
    this.#compared.set(store, store.revision + 1);
    for (const { revision, events } of store.history({ from: expected, to: store.revision })) {
      if (revision !== expected)
        throwViolation("revisions have no gaps", `expected revision ${expected}, got ${revision}`);
      expected++;
      if (revision < this.#nextRevision) this.#compare(revision, events);
      else this.#recordRevision(revision, events);
    }
    if (expected <= store.revision)
      throwViolation("revisions have no gaps", `the revisions from ${expected} on are missing`);
  }

  /**
   * Checks reads of the current revision and of past ones, and that compacted and future ones are rejected. Throws
   * RuleBroken.
   */
  requireReads(store: Store, prng: Prng): void {
    const { revision, compactRevision } = store;
    const oldest = Math.max(1, compactRevision);
    for (const at of [oldest, prng.integer({ from: oldest, to: revision }), revision]) this.#requireState(store, at);
    requireRefused(store, { at: revision + 1, reason: "future-revision" });
    if (compactRevision > 1) requireRefused(store, { at: compactRevision - 1, reason: "compacted" });
  }

  #requireState(store: Store, at: number): void {
    const expected: StoredKeyValue[] = [];
    for (const versions of this.#inOrderOfKeys()) {
      const kv = versionAt(versions, at)?.kv;
      if (kv !== undefined) expected.push(kv);
    }
    const found = store.range({ ...ALL_KEYS, revision: at });
    if (!("kvs" in found)) throwViolation("what was not compacted can be read", `revision ${at}: ${found.refused}`);
    const difference = firstDifference(expected, found.kvs, { isSame: isSameKv, lineOf: formatKv });
    if (difference !== undefined) throwViolation("reads of the past see the past", `at revision ${at}: ${difference}`);
    requireCount(store, { ...ALL_KEYS, revision: at, countOnly: true }, expected.length);
    // The store derives the count of a page from that of the previous page.
    for (const position of [0, expected.length >> 1]) {
      const key = expected[position]?.key;
      if (key !== undefined)
        requireCount(store, { ...ALL_KEYS, key, revision: at, limit: 1 }, expected.length - position);
    }
  }

  #inOrderOfKeys(): readonly (readonly Version[])[] {
    if (this.#ordered.length < this.#versions.size)
      this.#ordered = [...this.#versions].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, versions]) => versions);
    return this.#ordered;
  }

  #compare(revision: number, events: readonly KeyEvent[]): void {
    const difference = firstDifference(this.at(revision), events, { isSame: isSameEvent, lineOf: formatEvent });
    if (difference !== undefined)
      throwViolation("a revision is the same everywhere", `revision ${revision}: ${difference}`);
  }

  #recordRevision(revision: number, events: readonly KeyEvent[]): void {
    for (const event of events) this.#recordEvent(revision, event);
    this.#events.set(revision, events);
    this.#nextRevision = revision + 1;
  }

  #recordEvent(revision: number, { type, kv }: KeyEvent): void {
    const key = decodeText(kv.key);
    const before = this.versionOf(key, revision);
    if (type === "delete" && before === undefined)
      throwViolation("generations", `revision ${revision} deletes ${key}, which does not exist`);
    const version = 1 + (before?.version ?? 0);
    const createRevision = before?.createRevision ?? revision;
    const isRight = kv.modRevision === revision && kv.version === version && kv.createRevision === createRevision;
    if (type === "put" && !isRight)
      throwViolation(
        "generations",
        `${formatKv(kv)} should have version ${version} and create revision ${createRevision}`,
      );
    const versions = this.#versions.get(key) ?? [];
    versions.push({ revision, kv: type === "put" ? kv : undefined });
    this.#versions.set(key, versions);
  }
}

/** Returns the newest version at or before `revision`. `versions` must be sorted by revision. */
function versionAt(versions: readonly Version[], revision: number): Version | undefined {
  return versions[countWhile(versions, (version) => version.revision <= revision) - 1];
}

/** Every key's lease exists and lists that key. Throws RuleBroken. */
export function requireLeasesOfKeys(store: Store): void {
  const found = store.range(ALL_KEYS);
  const attached = new Map<bigint, string[]>();
  for (const { key, lease } of "kvs" in found ? found.kvs : []) {
    if (lease === 0n) continue;
    if (store.lease(lease) === undefined)
      throwViolation("the keys of a lease end with it", `${decodeText(key)} outlived lease ${lease}`);
    attached.set(lease, [...(attached.get(lease) ?? []), decodeText(key)]);
  }
  for (const { id } of store.leases()) {
    const known = store.leaseKeys(id).map(decodeText);
    const difference = firstDifference((attached.get(id) ?? []).sort(), known.sort(), {
      isSame: Object.is,
      lineOf: String,
    });
    if (difference !== undefined) throwViolation("a lease knows its keys", `lease ${id}: ${difference}`);
  }
}

/** Formats a key-value pair with all its metadata as one line. */
export function formatKv({ key, value, createRevision, modRevision, version, lease }: StoredKeyValue): string {
  return `${decodeText(key)}=${decodeText(value)} create ${createRevision} mod ${modRevision} version ${version} lease ${lease}`;
}

function formatEvent({ type, kv }: KeyEvent): string {
  return `${type} ${formatKv(kv)}`;
}

export function isSameKv(one: StoredKeyValue, other: StoredKeyValue): boolean {
  return (
    one.modRevision === other.modRevision &&
    one.createRevision === other.createRevision &&
    one.version === other.version &&
    one.lease === other.lease &&
    haveSameBytes(one.key, other.key) &&
    haveSameBytes(one.value, other.value)
  );
}

/** Not shared with the code under test, so that a bug there can't hide a difference. */
export function haveSameBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}

function isSameEvent(one: KeyEvent, other: KeyEvent): boolean {
  return one.type === other.type && isSameKv(one.kv, other.kv);
}

/** Describes the first difference between two lists, or returns undefined if they are equal. */
function firstDifference<Item>(
  expected: readonly Item[],
  found: readonly Item[],
  { isSame, lineOf }: { readonly isSame: (a: Item, b: Item) => boolean; readonly lineOf: (item: Item) => string },
): string | undefined {
  for (const [at, wanted] of expected.entries()) {
    const other = found[at];
    if (other === undefined) return `expected "${lineOf(wanted)}", got nothing`;
    if (!isSame(wanted, other)) return `expected "${lineOf(wanted)}", got "${lineOf(other)}"`;
  }
  const extra = found[expected.length];
  return extra === undefined ? undefined : `unexpected "${lineOf(extra)}"`;
}

function requireCount(store: Store, request: RangeRequest, expected: number): void {
  const found = store.range(request);
  if ("count" in found && found.count === expected) return;
  const detail = `at revision ${request.revision} the count of keys from "${decodeText(request.key)}" is not ${expected}`;
  throwViolation("reads of the past see the past", detail);
}

function requireRefused(store: Store, { at, reason }: { readonly at: number; readonly reason: string }): void {
  const found = store.range({ ...ALL_KEYS, revision: at });
  if ("refused" in found && found.refused === reason) return;
  throwViolation("reads outside of the history are refused", `a read at revision ${at} did not fail with ${reason}`);
}

function throwViolation(rule: RuleName, detail: string): never {
  throw new RuleBroken("ghost", rule, detail);
}
