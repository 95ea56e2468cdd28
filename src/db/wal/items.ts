// The body of a record: a list of items, in the order in which they take effect.
import { decodeText, encodeText, Slab, setUint64, uint64, viewOf } from "../../base/index.ts";
import type { Entry, HardState, LogIndex, Membership, Term } from "../../raft/index.ts";

/** The index and term of the last entry that a snapshot covers. */
export interface SnapshotPlace {
  readonly index: LogIndex;
  readonly term: Term;
}

/** One change to the persistent state. Recovery replays the items in order. */
export type Item =
  /** Appends an entry, after discarding any existing entries from its index on. */
  | { readonly type: "entry"; readonly entry: Entry }
  | { readonly type: "hard state"; readonly hardState: HardState }
  /** A snapshot of this log is durable; the entries before it may be forgotten. */
  | ({ readonly type: "compacted" } & SnapshotPlace)
  /** A snapshot from the leader is durable and replaces the whole log. */
  | ({ readonly type: "installed" } & SnapshotPlace)
  /** At the head of a segment: the state of the log so far, because earlier segments may be deleted. */
  | { readonly type: "position"; readonly lastIndex: LogIndex; readonly snapshots: readonly SnapshotPlace[] };

/** The item header: kind (u8), three zero bytes, payload length (u32), and the fields `first` and `second` (u64). */
const ITEM_HEADER_BYTES = 24;
const KIND = { command: 1, "no-op": 2, membership: 3, hardState: 4, compacted: 5, installed: 6, position: 7 } as const;
/** An encoded SnapshotPlace: index (u64) and term (u64). */
const PLACE_BYTES = 16;
const EMPTY = new Uint8Array(0);
/** Allocates record buffers from shared blocks. That is cheap, because records are dropped once they are written. */
const recordSlab = new Slab();

/** An item as it is stored. `first` and `second` depend on the kind, and are usually an index and a term. */
interface Encoded {
  readonly kind: number;
  readonly first: number;
  readonly second: number;
  readonly payload: Uint8Array;
}

/**
 * Encodes the items into a new buffer, leaving `headerBytes` at the start for the caller. The buffer is padded to a
 * multiple of `paddedTo`. The returned `length` excludes that padding.
 */
export function encodeItems(
  items: readonly Item[],
  headerBytes: number,
  paddedTo: number,
): { bytes: Uint8Array; length: number } {
  const encoded = items.map(encodeItem);
  let length = headerBytes;
  for (const { payload } of encoded) length += ITEM_HEADER_BYTES + payload.length;
  const bytes = recordSlab.allocate(Math.ceil(length / paddedTo) * paddedTo);
  const view = viewOf(bytes);
  let at = headerBytes;
  for (const { kind, first, second, payload } of encoded) {
    bytes[at] = kind;
    view.setUint32(at + 4, payload.length, true);
    setUint64(view, at + 8, first);
    setUint64(view, at + 16, second);
    bytes.set(payload, at + ITEM_HEADER_BYTES);
    at += ITEM_HEADER_BYTES + payload.length;
  }
  return { bytes, length };
}

/** Decodes items, or returns undefined if they are malformed. Commands are views of `bytes`, not copies. */
export function decodeItems(
  bytes: Uint8Array,
  { from, to }: { readonly from: number; readonly to: number },
): Item[] | undefined {
  const view = viewOf(bytes);
  const items: Item[] = [];
  let at = from;
  while (at < to) {
    if (at + ITEM_HEADER_BYTES > to) return undefined;
    const start = at + ITEM_HEADER_BYTES;
    const end = start + view.getUint32(at + 4, true);
    if (end > to) return undefined;
    const payload = start === end ? EMPTY : bytes.subarray(start, end);
    const item = decodeItem(bytes[at] ?? 0, uint64(view, at + 8), uint64(view, at + 16), payload);
    if (item === undefined) return undefined;
    items.push(item);
    at = end;
  }
  return items;
}

function encodeItem(item: Item): Encoded {
  switch (item.type) {
    case "entry":
      return encodeEntry(item.entry);
    case "hard state": {
      const { currentTerm, votedFor, commitIndex } = item.hardState;
      const payload = votedFor === undefined ? EMPTY : encodeText(votedFor);
      return { kind: KIND.hardState, first: currentTerm, second: commitIndex, payload };
    }
    case "compacted":
    case "installed":
      return { kind: KIND[item.type], first: item.index, second: item.term, payload: EMPTY };
    case "position":
      return { kind: KIND.position, first: item.lastIndex, second: 0, payload: encodePlaces(item.snapshots) };
  }
}

function encodeEntry(entry: Entry): Encoded {
  const { type, index: first, term: second } = entry;
  const kind = KIND[type];
  if (type === "command") return { kind, first, second, payload: entry.command };
  if (type === "no-op") return { kind, first, second, payload: EMPTY };
  return { kind, first, second, payload: encodeText(JSON.stringify(entry.membership)) };
}

function decodeItem(kind: number, first: number, second: number, payload: Uint8Array): Item | undefined {
  switch (kind) {
    case KIND.command:
      return { type: "entry", entry: { type: "command", index: first, term: second, command: payload } };
    case KIND["no-op"]:
      return { type: "entry", entry: { type: "no-op", index: first, term: second } };
    case KIND.membership: {
      const membership = decodeMembership(payload);
      if (membership === undefined) return undefined;
      return { type: "entry", entry: { type: "membership", index: first, term: second, membership } };
    }
    case KIND.hardState: {
      const votedFor = payload.length === 0 ? undefined : decodeText(payload);
      return { type: "hard state", hardState: { currentTerm: first, votedFor, commitIndex: second } };
    }
    case KIND.compacted:
      return { type: "compacted", index: first, term: second };
    case KIND.installed:
      return { type: "installed", index: first, term: second };
    case KIND.position:
      return { type: "position", lastIndex: first, snapshots: decodePlaces(payload) };
    default:
      return undefined;
  }
}

function encodePlaces(places: readonly SnapshotPlace[]): Uint8Array {
  const bytes = new Uint8Array(places.length * PLACE_BYTES);
  const view = viewOf(bytes);
  for (const [number, { index, term }] of places.entries()) {
    setUint64(view, number * PLACE_BYTES, index);
    setUint64(view, number * PLACE_BYTES + 8, term);
  }
  return bytes;
}

function decodePlaces(bytes: Uint8Array): SnapshotPlace[] {
  const view = viewOf(bytes);
  const places: SnapshotPlace[] = [];
  for (let at = 0; at + PLACE_BYTES <= bytes.length; at += PLACE_BYTES) {
    places.push({ index: uint64(view, at), term: uint64(view, at + 8) });
  }
  return places;
}

/** The membership in these bytes; undefined if they are malformed. */
export function decodeMembership(bytes: Uint8Array): Membership | undefined {
  try {
    const value: unknown = JSON.parse(decodeText(bytes));
    return isMembership(value) ? value : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function isMembership(value: unknown): value is Membership {
  if (typeof value !== "object" || value === null) return false;
  const lists = ["voters", "votersOutgoing", "learners", "learnersNext"] as const;
  const fields = new Map(Object.entries(value));
  return lists.every((name) => {
    const list: unknown = fields.get(name);
    return Array.isArray(list) && list.every((id) => typeof id === "string");
  });
}
