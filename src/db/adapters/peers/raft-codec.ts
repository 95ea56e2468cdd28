// The encoding of Raft's messages. `from` and `to` are omitted, because the connection implies them. Layout:
// docs/internals/peer-protocol.md.
import { assert, type ByteReader, type ByteWriter, unreachable } from "../../../base/index.ts";
import type {
  AppendEntries,
  AppendEntriesResponse,
  Entry,
  InstallSnapshot,
  InstallSnapshotResponse,
  Membership,
  Message,
  NodeId,
} from "../../../raft/index.ts";

/** The fields that all of Raft's messages have. */
export interface RaftEnvelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
}

/** The numbers of Raft's messages, 1 to 63. A number is never reused. */
export const RAFT_MESSAGE_NUMBERS = {
  PreVote: 1,
  PreVoteResponse: 2,
  RequestVote: 3,
  RequestVoteResponse: 4,
  TimeoutNow: 5,
  AppendEntries: 6,
  AppendEntriesResponse: 7,
  InstallSnapshot: 8,
  InstallSnapshotResponse: 9,
  ReadIndexRequest: 10,
  ReadIndexResponse: 11,
} as const satisfies Readonly<Record<Message["type"], number>>;

const COMMAND = 1;
const NO_OP = 2;
const MEMBERSHIP = 3;

/** Writes the fields that follow the type. */
export function writeRaftMessage(writer: ByteWriter, message: Message): void {
  writer.float64(message.term);
  switch (message.type) {
    case "PreVote":
      return writeNumbers(writer, message.lastLogIndex, message.lastLogTerm);
    case "RequestVote":
      writeNumbers(writer, message.lastLogIndex, message.lastLogTerm);
      return writer.boolean(message.leadershipTransfer);
    case "PreVoteResponse":
    case "RequestVoteResponse":
      return writer.boolean(message.voteGranted);
    case "TimeoutNow":
      return;
    case "AppendEntries":
      return writeAppendEntries(writer, message);
    case "AppendEntriesResponse":
      writeNumbers(
        writer,
        message.sentAt,
        message.round,
        message.matchIndex,
        message.conflictIndex,
        message.conflictTerm,
      );
      return writer.boolean(message.success);
    case "InstallSnapshot":
      return writeInstallSnapshot(writer, message);
    case "InstallSnapshotResponse":
      writeNumbers(
        writer,
        message.sentAt,
        message.round,
        message.lastIncludedIndex,
        message.nextOffset,
        message.matchIndex,
      );
      return writer.boolean(message.done);
    case "ReadIndexRequest":
      return writer.text(message.context);
    case "ReadIndexResponse":
      writer.float64(message.readIndex);
      return writer.text(message.context);
    default:
      return unreachable(message);
  }
}

/** Reads the fields that follow the type. If `reader.wrong` is set afterwards, discard the message. */
export function readRaftMessage(
  reader: ByteReader,
  type: Message["type"],
  { from, to }: Omit<RaftEnvelope, "term">,
): Message {
  const envelope = { from, to, term: reader.integer() };
  switch (type) {
    case "PreVote":
      return { type, ...envelope, lastLogIndex: reader.integer(), lastLogTerm: reader.integer() };
    case "RequestVote": {
      const last = { lastLogIndex: reader.integer(), lastLogTerm: reader.integer() };
      return { type, ...envelope, ...last, leadershipTransfer: reader.boolean() };
    }
    case "PreVoteResponse":
    case "RequestVoteResponse":
      return { type, ...envelope, voteGranted: reader.boolean() };
    case "TimeoutNow":
      return { type, ...envelope };
    case "AppendEntries":
      return readAppendEntries(reader, envelope);
    case "AppendEntriesResponse":
      return readAppendEntriesResponse(reader, envelope);
    case "InstallSnapshot":
      return readInstallSnapshot(reader, envelope);
    case "InstallSnapshotResponse":
      return readInstallSnapshotResponse(reader, envelope);
    case "ReadIndexRequest":
      return { type, ...envelope, context: reader.text() };
    case "ReadIndexResponse": {
      const readIndex = reader.integer();
      return { type, ...envelope, context: reader.text(), readIndex };
    }
    default:
      return unreachable(type);
  }
}

function writeNumbers(writer: ByteWriter, ...values: number[]): void {
  for (const value of values) writer.float64(value);
}

function writeAppendEntries(writer: ByteWriter, message: AppendEntries): void {
  const { prevLogIndex, prevLogTerm, leaderCommit, sentAt, round, replyWanted, entries } = message;
  writeNumbers(writer, sentAt, round, prevLogIndex, prevLogTerm, leaderCommit);
  writer.boolean(replyWanted);
  writer.count(entries.length);
  for (const [at, entry] of entries.entries()) {
    assert(entry.index === prevLogIndex + 1 + at, "the entries of a message follow prevLogIndex without a gap");
    writeEntry(writer, entry);
  }
}

function writeEntry(writer: ByteWriter, entry: Entry): void {
  switch (entry.type) {
    case "command":
      writer.uint8(COMMAND);
      writer.float64(entry.term);
      return writer.sharedBytes(entry.command);
    case "no-op":
      writer.uint8(NO_OP);
      return writer.float64(entry.term);
    case "membership":
      writer.uint8(MEMBERSHIP);
      writer.float64(entry.term);
      return writeMembership(writer, entry.membership);
    default:
      return unreachable(entry);
  }
}

// AppendEntries and its response are frequent, so they avoid object spreads, which cost more than the decoding.
function readAppendEntries(reader: ByteReader, { from, to, term }: RaftEnvelope): AppendEntries {
  const sentAt = reader.finite();
  const round = reader.integer();
  const prevLogIndex = reader.integer();
  const prevLogTerm = reader.integer();
  const leaderCommit = reader.integer();
  const replyWanted = reader.boolean();
  let lastTerm = prevLogTerm;
  const entries = reader.list((at): Entry => {
    const entry = readEntry(reader, prevLogIndex + 1 + at);
    if (entry.term < lastTerm || entry.term > term) reader.fail("entry terms decrease or exceed the leader's term");
    lastTerm = entry.term;
    return entry;
  });
  const type = "AppendEntries";
  return { type, from, to, term, prevLogIndex, prevLogTerm, entries, leaderCommit, replyWanted, sentAt, round };
}

function readEntry(reader: ByteReader, index: number): Entry {
  const kind = reader.uint8();
  const term = reader.integer();
  if (kind === COMMAND) return { type: "command", command: reader.bytes(), index, term };
  if (kind === MEMBERSHIP) return { type: "membership", membership: readMembership(reader), index, term };
  if (kind !== NO_OP) reader.fail(`unknown entry type ${kind}`);
  return { type: "no-op", index, term };
}

function readAppendEntriesResponse(reader: ByteReader, { from, to, term }: RaftEnvelope): AppendEntriesResponse {
  return {
    type: "AppendEntriesResponse",
    from,
    to,
    term,
    sentAt: reader.finite(),
    round: reader.integer(),
    matchIndex: reader.integer(),
    conflictIndex: reader.integer(),
    conflictTerm: reader.integer(),
    success: reader.boolean(),
  };
}

function writeInstallSnapshot(writer: ByteWriter, message: InstallSnapshot): void {
  const { sentAt, round, lastIncludedIndex, lastIncludedTerm, membership, offset, totalBytes, chunk } = message;
  writeNumbers(writer, sentAt, round, lastIncludedIndex, lastIncludedTerm, offset, totalBytes);
  writeMembership(writer, membership);
  writer.sharedBytes(chunk);
}

function readInstallSnapshot(reader: ByteReader, envelope: RaftEnvelope): InstallSnapshot {
  const heartbeatFields = { sentAt: reader.finite(), round: reader.integer() };
  const lastIncluded = { lastIncludedIndex: reader.integer(), lastIncludedTerm: reader.integer() };
  const span = { offset: reader.integer(), totalBytes: reader.integer() };
  const membership = readMembership(reader);
  const chunk = reader.bytes();
  if (span.offset + chunk.length > span.totalBytes) reader.fail("a chunk extends past the end of its snapshot");
  return { type: "InstallSnapshot", ...envelope, ...heartbeatFields, ...lastIncluded, membership, ...span, chunk };
}

function readInstallSnapshotResponse(reader: ByteReader, envelope: RaftEnvelope): InstallSnapshotResponse {
  const heartbeatFields = { sentAt: reader.finite(), round: reader.integer() };
  const progress = { lastIncludedIndex: reader.integer(), nextOffset: reader.integer() };
  const matchIndex = reader.integer();
  return {
    type: "InstallSnapshotResponse",
    ...envelope,
    ...heartbeatFields,
    ...progress,
    done: reader.boolean(),
    matchIndex,
  };
}

function writeMembership(writer: ByteWriter, membership: Membership): void {
  const { voters, votersOutgoing, learners, learnersNext } = membership;
  for (const list of [voters, votersOutgoing, learners, learnersNext]) {
    writer.count(list.length);
    for (const id of list) writer.text(id);
  }
}

function readMembership(reader: ByteReader): Membership {
  return {
    voters: readIds(reader),
    votersOutgoing: readIds(reader),
    learners: readIds(reader),
    learnersNext: readIds(reader),
  };
}

function readIds(reader: ByteReader): readonly NodeId[] {
  const ids = reader.list(() => reader.text());
  const isSorted = ids.every((id, at) => at === 0 || (ids[at - 1] ?? "") < id);
  if (!isSorted) reader.fail("a member list is unsorted or has duplicates");
  return ids;
}
