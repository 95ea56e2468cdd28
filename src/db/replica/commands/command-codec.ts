// The encoding of commands. A command is encoded once, where the client's request arrives; the same bytes are in the
// log and between peers.
//
//   offset   bytes   field
//   0        1       format version
//   1        1       command type, plus the TIMED flag
//   2        8       id of the proposing member
//   10       4       incarnation of the proposing member
//   14       8       proposal number
//   22       8       cluster time in ms, only with the TIMED flag
//
// The command's fields follow, and finally the principal (the user who issued the command), if there is one.

import {
  type AlarmType,
  ByteReader,
  ByteWriter,
  copyIfShared,
  type MemberAttributes,
  type MemberId,
  setUint64,
  uint64,
  unreachable,
  viewOf,
} from "../../../base/index.ts";
import type { Entry } from "../../../raft/index.ts";
import { readChange, readPrincipal, writeChange, writePrincipal } from "../../auth/index.ts";
import type { LeaseCheckpoint } from "../../mvcc/index.ts";
import { readHistory, writeHistory } from "../cluster/history.ts";
import type { MemberCommand } from "./member-command.ts";
import {
  readDeleteRange,
  readIncrement,
  readPut,
  readTxn,
  writeDeleteRange,
  writeIncrement,
  writePut,
  writeTxn,
} from "./request-codec.ts";

/** The first byte of every command; other formats are rejected. */
const FORMAT_VERSION = 1;
/** The byte range of the origin: the member id and incarnation, which together identify the proposing process. */
const ORIGIN_FROM = 2;
const ORIGIN_TO = 14;
const HEADER_BYTES = 22;
/**
 * A flag in the type byte: the cluster time follows the header. The offset is fixed, so the leader can set the time
 * without decoding the command.
 */
const TIMED = 0x80;

/** A command type is encoded as its position in this list, so new types must be added at the end. */
const TYPES = [
  "put",
  "delete-range",
  "txn",
  "compact",
  "lease-grant",
  "lease-revoke",
  "lease-checkpoint",
  "member-add",
  "member-remove",
  "member-promote",
  "member-update",
  "member-publish",
  "bootstrap",
  "alarm",
  "cluster-version",
  "auth",
  "lease-expire",
  "increment",
  "begin-history",
] as const satisfies readonly MemberCommand["type"][];

const TYPE_NUMBERS: ReadonlyMap<string, number> = new Map(TYPES.map((type, number) => [type, number]));
const ALARM_TYPES = ["nospace", "corrupt"] as const satisfies readonly AlarmType[];
const ALARM_ACTIONS = ["activate", "deactivate"] as const;

/** Identifies a proposal; never used twice. */
export interface ProposalId {
  readonly member: MemberId;
  /** A random number that the member chooses at each startup. */
  readonly incarnation: number;
  /** Counts the member's proposals since its start. */
  readonly number: number;
}

type Origin = Pick<ProposalId, "member" | "incarnation">;

/** Shared by all proposals: copying the result is cheaper than creating a writer each time. */
const scratch = new ByteWriter(4096);

/** Encodes a command for the log. The result has a buffer of its own. */
export function encodeProposal(id: ProposalId, command: MemberCommand): Uint8Array {
  const writer = scratch;
  if (writer.length > 0) writer.take(); // discards the partial output of a call that threw
  writer.uint8(FORMAT_VERSION);
  const timeMs = "timeMs" in command ? command.timeMs : undefined;
  const typeNumber = TYPE_NUMBERS.get(command.type) ?? 0; // TYPES lists every type, so the default is never used
  writer.uint8(timeMs === undefined ? typeNumber : typeNumber | TIMED);
  writeOrigin(writer, id);
  writer.uint64(id.number);
  if (timeMs !== undefined) writer.uint64(timeMs);
  writeCommand(writer, command);
  if (command.by !== undefined) writePrincipal(writer, command.by);
  return copyIfShared(writer.finish());
}

/** Encodes an origin as it appears in the header of a proposal, for use with `hasOrigin`. */
export function encodeOrigin(origin: Origin): Uint8Array {
  const writer = new ByteWriter(ORIGIN_TO - ORIGIN_FROM);
  writeOrigin(writer, origin);
  return writer.finish();
}

/** Whether a proposal has this encoded origin. Unlike `proposalIdOf`, it allocates nothing. */
export function hasOrigin(proposal: Uint8Array, origin: Uint8Array): boolean {
  for (let at = ORIGIN_FROM; at < ORIGIN_TO; at++) if (proposal[at] !== origin[at - ORIGIN_FROM]) return false;
  return true;
}

/** Reads ProposalId.number from the header of a well-formed proposal. */
export function proposalNumberOf(proposal: Uint8Array): number {
  return uint64(viewOf(proposal), ORIGIN_TO); // the number directly follows the origin
}

/** The id of the proposal in these bytes; undefined if they aren't a proposal. */
export function proposalIdOf(bytes: Uint8Array): ProposalId | undefined {
  if (bytes.length < HEADER_BYTES || bytes[0] !== FORMAT_VERSION) return undefined;
  const reader = new ByteReader(bytes);
  reader.skip(ORIGIN_FROM);
  const id = { member: reader.uint64AsBigInt(), incarnation: reader.uint32(), number: reader.uint64() };
  return reader.wrong === undefined ? id : undefined;
}

/** Returns the type of an entry's command, or undefined for other entries. Reads only the header. */
export function typeOfEntry(entry: Entry): MemberCommand["type"] | undefined {
  return entry.type === "command" ? typeOfProposal(entry.command) : undefined;
}

/** Whether an entry is a change of users, roles, permissions or the token key. */
export function isAuthEntry(entry: Entry): boolean {
  return typeOfEntry(entry) === "auth";
}

/** Returns the cluster time in an entry, in ms, or undefined if it carries none. Does not decode the command. */
export function timeOfEntry(entry: Entry): number | undefined {
  return entry.type === "command" && isTimed(entry.command) ? uint64(viewOf(entry.command), HEADER_BYTES) : undefined;
}

/** Whether an encoded proposal carries the cluster time. */
export function isTimed(proposal: Uint8Array): boolean {
  return (typeByteOf(proposal) & TIMED) !== 0;
}

/**
 * Returns a copy of a timed proposal with its cluster time set. The original must not change, because a message or a
 * log entry of an older term may still refer to it.
 */
export function withTime(proposal: Uint8Array, timeMs: number): Uint8Array {
  const copy = new Uint8Array(proposal);
  setUint64(viewOf(copy), HEADER_BYTES, timeMs);
  return copy;
}

/** Decodes a command; its keys and values are views of `bytes`. Returns undefined if the bytes are malformed. */
export function decodeProposal(bytes: Uint8Array): MemberCommand | undefined {
  if (bytes.length < HEADER_BYTES || bytes[0] !== FORMAT_VERSION) return undefined;
  const type = typeOfProposal(bytes);
  if (type === undefined) return undefined;
  const reader = new ByteReader(bytes);
  reader.skip(HEADER_BYTES);
  const time = isTimed(bytes) ? { timeMs: reader.uint64() } : undefined;
  const command = readCommand(reader, type);
  if (time !== undefined) {
    Object.assign(command, time);
    // A timed revocation has one more field: the time for which puts may not reuse the lease's id.
    if (type === "lease-revoke") Object.assign(command, { barMs: reader.varint() });
  }
  // `isFullyRead` means that all bytes were read without an error. Any remaining bytes must be the principal.
  if (reader.isFullyRead) return command;
  const by = readPrincipal(reader);
  return reader.isFullyRead ? { ...command, by } : undefined;
}

function typeOfProposal(proposal: Uint8Array): MemberCommand["type"] | undefined {
  return TYPES[typeByteOf(proposal) & ~TIMED];
}

function typeByteOf(proposal: Uint8Array): number {
  return proposal[1] ?? 0;
}

function writeOrigin(writer: ByteWriter, { member, incarnation }: Origin): void {
  writer.int64(member);
  writer.uint32(incarnation);
}

function writeCommand(writer: ByteWriter, command: MemberCommand): void {
  switch (command.type) {
    case "put":
      return writePut(writer, command.request);
    case "increment":
      return writeIncrement(writer, command.request);
    case "delete-range":
      return writeDeleteRange(writer, command.request);
    case "txn":
      writeTxn(writer, command.request);
      if (command.visitsMax !== undefined) writer.varint(command.visitsMax);
      return;
    case "compact":
      return writer.float64(command.revision);
    case "lease-grant":
      writer.int64(command.id);
      return writer.float64(command.ttlSeconds);
    case "lease-revoke":
      writer.int64(command.id);
      // `barMs` is present exactly if the TIMED flag is set. The decoder cannot infer that from the remaining length,
      // because a principal may follow.
      if (command.timeMs !== undefined) writer.varint(command.barMs ?? 0);
      return;
    case "lease-checkpoint":
      return writeCheckpoints(writer, command.checkpoints);
    case "member-remove":
    case "member-promote":
      return writer.int64(command.id);
    case "member-add":
      writer.int64(command.id);
      writeTexts(writer, command.peerUrls);
      return writer.boolean(command.isLearner);
    case "member-update":
      writer.int64(command.id);
      return writeTexts(writer, command.peerUrls);
    case "member-publish":
      writer.int64(command.id);
      writer.text(command.name);
      return writeTexts(writer, command.clientUrls);
    case "bootstrap":
      return writeMembers(writer, command.members);
    case "alarm":
      writer.uint8(ALARM_ACTIONS.indexOf(command.action));
      writer.uint8(ALARM_TYPES.indexOf(command.alarm.type));
      return writer.int64(command.alarm.memberId);
    case "cluster-version":
      return writer.varint(command.version);
    case "begin-history":
      writeHistory(writer, command.history);
      writer.optional(command.revision, (revision) => writer.uint64(revision));
      return writer.optional(command.rootPasswordHash, (hash) => writer.text(hash));
    case "auth":
      return writeChange(writer, command.change);
    case "lease-expire":
      writer.varint(command.countMax);
      writer.count(command.orphans.length);
      for (const id of command.orphans) writer.int64(id);
      return;
    default:
      return unreachable(command);
  }
}

function readCommand(reader: ByteReader, type: MemberCommand["type"]): MemberCommand {
  switch (type) {
    case "put":
      return { type, request: readPut(reader) };
    case "increment":
      return { type, request: readIncrement(reader) };
    case "delete-range":
      return { type, request: readDeleteRange(reader) };
    case "txn": {
      const request = readTxn(reader);
      // Cluster version 1 writes neither `visitsMax` nor a principal, so its commands end here. Later versions always
      // write `visitsMax`, so a principal cannot be mistaken for it.
      return reader.isFullyRead ? { type, request } : { type, request, visitsMax: reader.varint() };
    }
    case "compact":
      return { type, revision: reader.float64() };
    case "lease-grant":
      return { type, id: reader.int64(), ttlSeconds: reader.float64() };
    case "lease-revoke":
      return { type, id: reader.int64() };
    case "lease-checkpoint":
      return { type, checkpoints: reader.list(() => readCheckpoint(reader)) };
    case "member-remove":
    case "member-promote":
      return { type, id: reader.uint64AsBigInt() };
    case "member-add":
      return { type, id: reader.uint64AsBigInt(), peerUrls: readTexts(reader), isLearner: reader.boolean() };
    case "member-update":
      return { type, id: reader.uint64AsBigInt(), peerUrls: readTexts(reader) };
    case "member-publish":
      return { type, id: reader.uint64AsBigInt(), name: reader.text(), clientUrls: readTexts(reader) };
    case "bootstrap":
      return { type, members: readMembers(reader) };
    case "alarm": {
      const action = reader.oneOf(ALARM_ACTIONS);
      const alarmType = reader.oneOf(ALARM_TYPES);
      return { type, action, alarm: { type: alarmType, memberId: reader.uint64AsBigInt() } };
    }
    case "cluster-version":
      return { type, version: reader.varint() };
    case "begin-history":
      return {
        type,
        history: readHistory(reader),
        revision: reader.optional(() => reader.uint64()),
        rootPasswordHash: reader.optional(() => reader.text()),
      };
    case "auth":
      return { type, change: readChange(reader) };
    case "lease-expire":
      // `decodeProposal` replaces `timeMs` with the time that follows the header.
      return { type, timeMs: 0, countMax: reader.varint(), orphans: reader.list(() => reader.int64()) };
    default:
      return unreachable(type);
  }
}

function writeCheckpoints(writer: ByteWriter, checkpoints: readonly LeaseCheckpoint[]): void {
  writer.count(checkpoints.length);
  for (const { id, remainingSeconds } of checkpoints) {
    writer.int64(id);
    writer.float64(remainingSeconds);
  }
}

function readCheckpoint(reader: ByteReader): LeaseCheckpoint {
  return { id: reader.int64(), remainingSeconds: reader.float64() };
}

/** Encodes a member list, for the "bootstrap" command and for the cluster state in the store. */
export function writeMembers(writer: ByteWriter, members: readonly MemberAttributes[]): void {
  writer.count(members.length);
  for (const { id, name, peerUrls, clientUrls } of members) {
    writer.int64(id);
    writer.text(name);
    writeTexts(writer, peerUrls);
    writeTexts(writer, clientUrls);
  }
}

export function readMembers(reader: ByteReader): MemberAttributes[] {
  return reader.list(() => ({
    id: reader.uint64AsBigInt(),
    name: reader.text(),
    peerUrls: readTexts(reader),
    clientUrls: readTexts(reader),
  }));
}

export function writeTexts(writer: ByteWriter, texts: readonly string[]): void {
  writer.count(texts.length);
  for (const text of texts) writer.text(text);
}

export function readTexts(reader: ByteReader): string[] {
  return reader.list(() => reader.text());
}
