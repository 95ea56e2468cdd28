// A reader of an etcd member's write-ahead log and newest snapshot: the member's id, the membership, and the entries
// that its store may lack.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { crc32c, MessageReader } from "../../base/index.ts";

/** An entry of Raft's log. */
export interface EtcdEntry {
  readonly term: number;
  readonly index: number;
  readonly type: "request" | "membership";
  readonly data: Uint8Array;
}

export interface EtcdLog {
  readonly memberId: bigint;
  /** Returns the entries in log order. The start of the log may have been compacted. */
  entries(): Iterable<EtcdEntry>;
  /** The index of the first entry, or undefined if the log is empty. */
  readonly firstIndex: number | undefined;
  /** The membership in the newest snapshot record. Only etcd 3.5 and later store it there. */
  readonly membership: EtcdMembership | undefined;
  /** The last entry of its newest snapshot; zeros if there is none. */
  readonly snapshot: { readonly term: number; readonly index: number };
  /** The commit index, which may be stale unless `wasClosed` is true. */
  readonly commitIndex: number;
  /** Whether etcd shut down cleanly, in which case it has deleted its preallocated next segment. */
  readonly wasClosed: boolean;
}

/** The types of records. */
const [METADATA, ENTRY, STATE, CHECKSUM, SNAPSHOT] = [1, 2, 3, 4, 5];
const SEGMENT = /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/;
const NEXT_SEGMENTS = ["0.tmp", "1.tmp"];

/** Whether a file belongs to etcd's WAL. etcd's segment names contain two numbers, and Keelson's contain one. */
export function isEtcdWalFile(name: string): boolean {
  return SEGMENT.test(name) || NEXT_SEGMENTS.includes(name);
}

/** The paths of the files of etcd's log in `directory`, oldest first. */
export function etcdSegments(directory: string): readonly string[] {
  const files = existsSync(directory) ? readdirSync(directory).filter((name) => SEGMENT.test(name)) : [];
  return files.sort().map((name) => path.join(directory, name));
}

/** Reads etcd's WAL, or returns undefined if there is none. Throws AssertionError if a record is corrupt. */
export function readEtcdLog(directory: string): EtcdLog | undefined {
  const segments = etcdSegments(directory);
  let memberId: bigint | undefined;
  let firstIndex: number | undefined;
  let membership: EtcdMembership | undefined;
  let [snapshot, commitIndex] = [{ term: 0, index: 0 }, 0];
  for (const { type, data } of recordsOf(segments)) {
    if (type === METADATA) memberId ??= BigInt.asUintN(64, readInt64Field(data, 1));
    else if (type === ENTRY) firstIndex ??= decodeEntry(data).index;
    else if (type === STATE) commitIndex = Number(readInt64Field(data, 3));
    else if (type === SNAPSHOT) {
      membership = newerOf(membership, decodeMembership(data));
      const index = Number(readInt64Field(data, 1));
      if (index > snapshot.index) snapshot = { term: Number(readInt64Field(data, 2)), index };
    }
  }
  if (memberId === undefined) return undefined;
  const wasClosed = !NEXT_SEGMENTS.some((name) => existsSync(path.join(directory, name)));
  return { memberId, firstIndex, membership, snapshot, commitIndex, wasClosed, entries: () => entriesOf(segments) };
}

/** A field of a message that is a 64-bit integer; 0 if it is missing. */
export function readInt64Field(message: Uint8Array, number: number): bigint {
  const fields = new MessageReader(message);
  for (let field = fields.next(); field !== 0; field = fields.next()) {
    if (field === number) return fields.int64();
    fields.skip();
  }
  return 0n;
}

function* entriesOf(segments: readonly string[]): Generator<EtcdEntry, void, undefined> {
  for (const { type, data } of recordsOf(segments)) if (type === ENTRY) yield decodeEntry(data);
}

function decodeEntry(record: Uint8Array): EtcdEntry {
  const fields = new MessageReader(record);
  let [term, index, kind, data] = [0, 0, 0, new Uint8Array(0) as Uint8Array];
  for (let field = fields.next(); field !== 0; field = fields.next()) {
    if (field === 1) kind = fields.number();
    else if (field === 2) term = fields.number();
    else if (field === 3) index = fields.number();
    else if (field === 4) data = fields.bytes();
    else fields.skip();
  }
  return { term, index, type: kind === 0 ? "request" : "membership", data };
}

interface EtcdRecord {
  readonly type: number;
  readonly data: Uint8Array;
}

/** Yields the complete records of all segments. A segment ends at unwritten space or at a torn record. */
function* recordsOf(segments: readonly string[]): Generator<EtcdRecord, void, undefined> {
  let checksum = 0;
  for (const segment of segments) {
    const bytes = readFileSync(segment);
    for (let at = 0; at + 8 <= bytes.length;) {
      // The highest byte of the length field gives the padding that aligns the record to 8 bytes.
      const length = bytes.readUIntLE(at, 6);
      const padding = (bytes[at + 7] ?? 0) & 7;
      const start = at + 8;
      if (length === 0 || start + length > bytes.length) break;
      const record = decodeRecord(bytes.subarray(start, start + length));
      if (record.type === CHECKSUM) checksum = record.checksum;
      else checksum = crc32c(record.data, { before: checksum });
      if (checksum !== record.checksum) break;
      yield record;
      at = start + length + padding;
    }
  }
}

function decodeRecord(bytes: Uint8Array): EtcdRecord & { readonly checksum: number } {
  const fields = new MessageReader(bytes);
  let [type, checksum, data] = [0, 0, new Uint8Array(0) as Uint8Array];
  for (let field = fields.next(); field !== 0; field = fields.next()) {
    if (field === 1) type = fields.number();
    else if (field === 2) checksum = fields.number();
    else if (field === 3) data = fields.bytes();
    else fields.skip();
  }
  return { type, checksum, data };
}

/** The members at an index of the log. */
export interface EtcdMembership {
  readonly index: number;
  readonly members: readonly bigint[];
}

/**
 * The newest membership in the log's snapshot records and the .snap files of `directory`; undefined if there is none.
 */
export function readEtcdMembership(directory: string, log: EtcdLog): EtcdMembership | undefined {
  return newerOf(readSnapFile(directory), log.membership);
}

function newerOf(one: EtcdMembership | undefined, other: EtcdMembership | undefined): EtcdMembership | undefined {
  return (other?.index ?? -1) > (one?.index ?? -1) ? other : one;
}

function decodeMembership(snapshotRecord: Uint8Array): EtcdMembership | undefined {
  const members = decodeMembers(readBytesField(snapshotRecord, 3));
  return members.length === 0 ? undefined : { index: Number(readInt64Field(snapshotRecord, 1)), members };
}

function readSnapFile(directory: string): EtcdMembership | undefined {
  const newest = readdirSync(directory)
    .filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.snap$/.test(name))
    .sort()
    .at(-1);
  if (newest === undefined) return undefined;
  const snapshot = readBytesField(readFileSync(path.join(directory, newest)), 2);
  const metadata = new MessageReader(readBytesField(snapshot, 2));
  let [index, members] = [0, [] as readonly bigint[]];
  for (let field = metadata.next(); field !== 0; field = metadata.next()) {
    if (field === 1) members = decodeMembers(metadata.bytes());
    else if (field === 2) index = metadata.number();
    else metadata.skip();
  }
  return { index, members };
}

/** Returns the voters and learners, including both halves of a joint configuration. */
function decodeMembers(configuration: Uint8Array): readonly bigint[] {
  const fields = new MessageReader(configuration);
  const members = new Set<bigint>();
  for (let field = fields.next(); field !== 0; field = fields.next()) {
    if (field <= 4) members.add(BigInt.asUintN(64, fields.int64()));
    else fields.skip();
  }
  return [...members];
}

/** A field that is a byte string; empty if it is missing. */
function readBytesField(message: Uint8Array, number: number): Uint8Array {
  const fields = new MessageReader(message);
  for (let field = fields.next(); field !== 0; field = fields.next()) {
    if (field === number) return fields.bytes();
    fields.skip();
  }
  return new Uint8Array(0);
}
