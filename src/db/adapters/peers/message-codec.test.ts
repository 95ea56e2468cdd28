import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import { ByteWriter, Prng } from "../../../base/index.ts";
import { type Membership, membershipOf } from "../../../raft/index.ts";
import { type PeerMessage, REFUSALS_BY_LEADER } from "../../replica/index.ts";
import { PeerFrameReader, PeerFrameWriter } from "./frames.ts";
import { decodeMessage, encodeMessage } from "./message-codec.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 1);
const RUNS = { seed, numRuns: 400 };
const envelope = { from: "8e9e05c52164694d", to: "91bc3c398fb3c146" };

const count = fc.maxSafeNat();
const clock = fc.double({ noNaN: true, noDefaultInfinity: true });
const lease = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const bytes = fc.oneof(
  { weight: 9, arbitrary: fc.uint8Array({ maxLength: 300 }) },
  { weight: 1, arbitrary: fc.nat(200_000).map((length) => new Uint8Array(length).fill(length)) },
);
const ids = fc.uniqueArray(fc.string({ minLength: 1, maxLength: 16 }), { maxLength: 5 });
const membership: fc.Arbitrary<Membership> = fc
  .tuple(ids, ids, ids, ids)
  .map(([voters, votersOutgoing, learners, learnersNext]) => ({
    voters: membershipOf(voters).voters,
    votersOutgoing: membershipOf(votersOutgoing).voters,
    learners: membershipOf(learners).voters,
    learnersNext: membershipOf(learnersNext).voters,
  }));
const payload = fc.oneof(
  fc.record({ type: fc.constant("command" as const), command: bytes }),
  fc.record({ type: fc.constant("no-op" as const) }),
  fc.record({ type: fc.constant("membership" as const), membership }),
);
const proof = { sentAt: clock, round: count };
const head = { from: fc.constant(envelope.from), to: fc.constant(envelope.to) };
const raft = { ...head, term: count };
const last = { lastLogIndex: count, lastLogTerm: count };

const appendEntries = fc
  .record({
    ...raft,
    ...proof,
    prevLogIndex: fc.nat(2 ** 40),
    leaderCommit: count,
    replyWanted: fc.boolean(),
    payloads: fc.array(payload, { maxLength: 20 }),
    terms: fc.array(count, { minLength: 22, maxLength: 22 }),
  })
  .map(({ payloads, terms, ...message }): PeerMessage => {
    const [prevLogTerm = 0, ...rising] = terms.sort((a, b) => a - b);
    const entries = payloads.map((entry, at) => ({
      index: message.prevLogIndex + 1 + at,
      term: rising[at] ?? 0,
      ...entry,
    }));
    return { type: "AppendEntries", ...message, term: rising.at(-1) ?? 0, prevLogTerm, entries };
  });

const anyMessage: fc.Arbitrary<PeerMessage> = fc.oneof(
  appendEntries,
  fc.record({ type: fc.constantFrom("PreVote" as const), ...raft, ...last }),
  fc.record({ type: fc.constant("RequestVote" as const), ...raft, ...last, leadershipTransfer: fc.boolean() }),
  fc.record({
    type: fc.constantFrom("PreVoteResponse" as const, "RequestVoteResponse" as const),
    ...raft,
    voteGranted: fc.boolean(),
  }),
  fc.record({ type: fc.constant("TimeoutNow" as const), ...raft }),
  fc.record({
    type: fc.constant("AppendEntriesResponse" as const),
    ...raft,
    ...proof,
    success: fc.boolean(),
    matchIndex: count,
    conflictIndex: count,
    conflictTerm: count,
  }),
  fc
    .record({
      ...raft,
      ...proof,
      lastIncludedIndex: count,
      lastIncludedTerm: count,
      membership,
      offset: fc.nat(),
      chunk: bytes,
      more: fc.nat(),
    })
    .map(
      ({ more, ...message }): PeerMessage => ({
        type: "InstallSnapshot",
        ...message,
        totalBytes: message.offset + message.chunk.length + more,
      }),
    ),
  fc.record({
    type: fc.constant("InstallSnapshotResponse" as const),
    ...raft,
    ...proof,
    lastIncludedIndex: count,
    nextOffset: count,
    done: fc.boolean(),
    matchIndex: count,
  }),
  fc.record({ type: fc.constant("ReadIndexRequest" as const), ...raft, context: fc.string({ unit: "grapheme" }) }),
  fc.record({ type: fc.constant("ReadIndexResponse" as const), ...raft, context: fc.string(), readIndex: count }),
  fc.record({
    type: fc.constant("ProposalsForwarded" as const),
    ...raft,
    incarnation: count,
    batch: count,
    proposals: fc.array(bytes),
  }),
  fc.record({
    type: fc.constant("ProposalsRefused" as const),
    ...raft,
    incarnation: count,
    batch: count,
    refusals: fc.array(fc.record({ id: count, reason: fc.constantFrom(...REFUSALS_BY_LEADER) })),
  }),
  fc.record({
    type: fc.constant("LeasesAsked" as const),
    ...head,
    incarnation: count,
    requests: fc.array(
      fc.record({ id: count, action: fc.constantFrom("keep-alive" as const, "time-to-live" as const), lease }),
    ),
  }),
  fc.record({ type: fc.constant("ClockReported" as const), ...head, term: count, timeMs: count }),
  fc.record({
    type: fc.constant("ClocksSampled" as const),
    ...head,
    term: count,
    timeMs: count,
    wallMs: count,
    isSynchronized: fc.boolean(),
  }),
  fc.record({
    type: fc.constant("LeasesAnswered" as const),
    ...head,
    incarnation: count,
    answers: fc.array(
      fc.record({
        id: count,
        time: fc.option(fc.record({ id: lease, remainingSeconds: count, grantedSeconds: count }), { nil: undefined }),
      }),
    ),
  }),
  fc.record({
    type: fc.constant("StoreChunk" as const),
    ...raft,
    stream: count,
    sequence: count,
    chunk: bytes,
    appliedIndex: count,
    isLast: fc.boolean(),
  }),
  fc.record({
    type: fc.constant("StoreChunkResponse" as const),
    ...raft,
    stream: count,
    nextSequence: count,
    state: fc.constantFrom("receiving" as const, "durable" as const, "failed" as const),
  }),
);

function encoded(message: PeerMessage): Buffer {
  const writer = new ByteWriter(64, "uint32");
  encodeMessage(writer, message);
  const { length } = writer;
  const all = Buffer.concat(writer.take());
  assert.equal(all.length, length);
  return all;
}

/** Normalizes a message, so that Buffers and Uint8Arrays with the same bytes compare equal. */
function plain(message: PeerMessage): unknown {
  return JSON.parse(
    JSON.stringify(message, (_, value: unknown) => (typeof value === "bigint" ? `${value}n` : plainValue(value))),
  );
}

function plainValue(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (
    typeof value === "object" &&
    value !== null &&
    "type" in value &&
    value.type === "Buffer" &&
    "data" in value &&
    Array.isArray(value.data)
  ) {
    return Buffer.from(value.data).toString("hex");
  }
  return Object.is(value, -0) ? 0 : value;
}

test(`every peer message type survives an encoding round trip (KEELSON_SEED=${seed})`, async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(anyMessage, (message) => {
      const decoded = decodeMessage(encoded(message), envelope);
      assert.ok("message" in decoded, "wrong" in decoded ? decoded.wrong : "");
      assert.deepEqual(plain(decoded.message), plain(message));
      seen.add(message.type);
    }),
    RUNS,
  );
  assert.equal(seen.size, 19, "every type was tried");
});

test(`decodeMessage rejects truncated messages and trailing bytes without throwing (KEELSON_SEED=${seed})`, async () => {
  await fc.assert(
    fc.property(anyMessage, fc.nat(), (message, random) => {
      const whole = encoded(message);
      const cut = decodeMessage(whole.subarray(0, random % whole.length), envelope);
      assert.ok("wrong" in cut);
      assert.ok("wrong" in decodeMessage(Buffer.concat([whole, Buffer.from([0])]), envelope));
    }),
    RUNS,
  );
});

test(`decodeMessage returns a well-formed message or an error for corrupt input (KEELSON_SEED=${seed})`, async () => {
  const random = new Prng(`${seed}/codec`);
  let refused = 0;
  await fc.assert(
    fc.property(anyMessage, (message) => {
      const whole = encoded(message);
      for (let flip = 0; flip < 20; flip++) {
        const damaged = Buffer.from(whole);
        const at = random.integer({ from: 0, to: Math.min(damaged.length, 400) - 1 });
        damaged[at] = (damaged[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
        const decoded = decodeMessage(damaged, envelope);
        if ("wrong" in decoded) refused++;
        // An accepted message must be well-formed enough to be encoded again.
        else assert.deepEqual(encoded(decoded.message).length, damaged.length);
      }
    }),
    { seed, numRuns: 300 },
  );
  assert.ok(refused > 100, String(refused));
  for (let run = 0; run < 20_000; run++) {
    const noise = Buffer.from(
      Array.from({ length: random.integer({ from: 0, to: 80 }) }, () => random.integer({ from: 0, to: 255 })),
    );
    if (noise.length > 0) noise[0] = random.pick([0, 1, 6, 7, 8, 9, 10, 64, 65, 66, 67, 68, 69, 255]);
    decodeMessage(noise, envelope);
  }
});

test("decodeMessage rejects an AppendEntries with invalid terms, numbers or membership", () => {
  const entries = [{ index: 6, term: 3, type: "no-op" as const }];
  const append = {
    ...envelope,
    term: 4,
    sentAt: 1,
    round: 1,
    prevLogIndex: 5,
    prevLogTerm: 3,
    leaderCommit: 5,
    replyWanted: true,
  };
  const good: PeerMessage = { type: "AppendEntries", ...append, entries };
  assert.ok("message" in decodeMessage(encoded(good), envelope));
  const bad: PeerMessage[] = [
    { ...good, entries: [{ index: 6, term: 5, type: "no-op" }] },
    { ...good, prevLogTerm: 4 },
    { ...good, term: -1 },
    { ...good, leaderCommit: 0.5 },
    { ...good, sentAt: Number.NaN },
    { ...good, round: 2 ** 60 },
    {
      ...good,
      entries: [
        { index: 6, term: 3, type: "membership", membership: { ...membershipOf(["b"]), learners: ["b", "a"] } },
      ],
    },
  ];
  for (const message of bad) assert.ok("wrong" in decodeMessage(encoded(message), envelope), message.type);
});

test(`PeerFrameReader handles any chunk boundaries and detects a flipped bit (KEELSON_SEED=${seed})`, () => {
  const random = new Prng(`${seed}/frames`);
  for (let run = 0; run < 200; run++) {
    const writer = new PeerFrameWriter();
    const bodies = Array.from({ length: random.integer({ from: 1, to: 12 }) }, () => {
      const body = Buffer.alloc(
        random.chance(0.1) ? random.integer({ from: 8000, to: 90_000 }) : random.integer({ from: 4, to: 200 }),
        run,
      );
      writer.add((bytes) => bytes.sharedBytes(body));
      return body;
    });
    const { length } = writer;
    const stream = Buffer.concat(writer.take());
    assert.equal(stream.length, length);
    const isDamaged = random.chance(0.5);
    const at = random.integer({ from: 0, to: stream.length - 1 });
    if (isDamaged) stream[at] = (stream[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
    const reader = new PeerFrameReader();
    const found: Uint8Array[] = [];
    for (let from = 0; from < stream.length;) {
      const to = from + random.integer({ from: 1, to: random.chance(0.5) ? 10 : 70_000 });
      found.push(...reader.push(stream.subarray(from, to)));
      from = to;
    }
    // A corrupt length may exceed the remaining input. The reader then keeps waiting and never delivers the frame.
    if (isDamaged) assert.ok(found.length < bodies.length);
    else assert.equal(reader.wrong, undefined);
    for (const [number, body] of found.entries())
      assert.ok(
        Buffer.from(body)
          .subarray(4)
          .equals(bodies[number] ?? Buffer.alloc(0)),
      );
    if (!isDamaged) assert.equal(found.length, bodies.length);
  }
});

test("PeerFrameReader rejects an oversized frame without waiting for its body", () => {
  const reader = new PeerFrameReader({ bodyBytesMax: 100 });
  assert.deepEqual(reader.push(Buffer.from([101, 0, 0, 0, 1, 2, 3, 4])), []);
  assert.match(reader.wrong ?? "", /a frame of 101 bytes; at most 100/);
});
