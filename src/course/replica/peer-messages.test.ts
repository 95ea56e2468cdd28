// The encoding of peer messages: valid ones arrive unchanged, and anything else is rejected without a crash.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { Entry, Message } from "../../raft/index.ts";
import type { JsonObject } from "../protocol.ts";
import {
  type CoursePeerMessage,
  decodeEntry,
  decodePeerMessage,
  encodeEntry,
  encodePeerMessage,
} from "./peer-messages.ts";
import { encodeCommand } from "./store.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20260718);

const [from, to] = ["0003", "0001"];
const count = fc.nat({ max: Number.MAX_SAFE_INTEGER });
const plain = { noNullPrototype: true };
const text = fc.string({ unit: "binary" });
const place = { index: count, term: count };
const command = fc.record({ client: text, MID: text, key: text, value: text }, plain).map(encodeCommand);
const entry: fc.Arbitrary<Entry> = fc.oneof(
  fc.record({ ...place, type: fc.constant("no-op" as const) }, plain),
  fc.record({ ...place, type: fc.constant("command" as const), command }, plain),
);
// Avoid negative zero, which does not survive JSON encoding and is never a clock value.
const clock = fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0);
const proof = { sentAt: clock, round: count };
const vote = { lastLogIndex: count, lastLogTerm: count };
const log = {
  prevLogIndex: count,
  prevLogTerm: count,
  entries: fc.array(entry, { maxLength: 4 }),
  leaderCommit: count,
};
const conflict = { matchIndex: count, conflictIndex: count, conflictTerm: count };

const messages: Readonly<Record<string, Readonly<Record<string, fc.Arbitrary<unknown>>>>> = {
  PreVote: vote,
  PreVoteResponse: { voteGranted: fc.boolean() },
  RequestVote: { ...vote, leadershipTransfer: fc.boolean() },
  RequestVoteResponse: { voteGranted: fc.boolean() },
  AppendEntries: { ...proof, ...log, replyWanted: fc.boolean() },
  AppendEntriesResponse: { ...proof, success: fc.boolean(), ...conflict },
  ReadIndexRequest: { context: text },
  ReadIndexResponse: { context: text, readIndex: count },
};

for (const [type, fields] of Object.entries(messages)) {
  test(`a ${type} peer message round-trips, including its answered field`, async () => {
    const envelope = { type: fc.constant(type), from: fc.constant(from), to: fc.constant(to), term: count };
    const message = fc.record({ ...envelope, ...fields }, plain) as unknown as fc.Arbitrary<Message>;
    const answered = fc.record({ term: count, through: count, doubtful: fc.array(count) }, plain);
    await fc.assert(
      fc.property(message, answered, (raft, word) => {
        const sent = { from, answered: word, raft };
        assert.deepEqual(decodePeerMessage(onTheWire(sent)), sent);
      }),
      { seed },
    );
  });
}

test("a peer message with only the answered field round-trips", () => {
  const sent = { from, answered: { term: 3, through: 9, doubtful: [7] }, raft: undefined };
  assert.deepEqual(decodePeerMessage(onTheWire(sent)), sent);
});

test("decodePeerMessage rejects an unknown type even if the checksum is valid", () => {
  for (const type of ["__proto__", "constructor", "toString", "hello", "InstallSnapshot"]) {
    const raft = { type, from, to, term: 1 } as unknown as Message;
    assert.equal(
      decodePeerMessage(onTheWire({ from, answered: { term: 1, through: 1, doubtful: [] }, raft })),
      undefined,
      type,
    );
  }
});

test("encodeEntry stores a put's strings without extra escaping", () => {
  const value = '"\\\u4e2d\u{1F600}'.repeat(100);
  const put = { client: "0015", MID: "M", key: "K", value };
  const encoded = encodeEntry({ index: 4, term: 2, type: "command", command: encodeCommand(put) });
  assert.deepEqual(encoded, [4, 2, ["0015", "M", "K", value]]);
});

test("decodeEntry rejects malformed entries", () => {
  for (const value of [null, {}, [], [1], [1, 1, "x"], [1, 1, null], [1, 1, ["a", "b"]], [1, 1, [1, 2, 3, 4]]]) {
    assert.equal(decodeEntry(value), undefined, JSON.stringify(value));
  }
});

function onTheWire(message: CoursePeerMessage): JsonObject {
  return JSON.parse(JSON.stringify(encodePeerMessage(message, { to, leader: "FFFF" }))) as JsonObject;
}
