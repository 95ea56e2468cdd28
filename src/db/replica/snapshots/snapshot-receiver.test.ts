import assert from "node:assert/strict";
import test from "node:test";
import { runAllSteps } from "../../../base/index.ts";
import { membershipOf } from "../../../raft/index.ts";
import { MemoryEngine, Store } from "../../mvcc/index.ts";
import { ReplicaOutbox } from "../effects.ts";
import type { StoreChunk, StoreChunkResponse } from "../peer-message.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { decodeSnapshotRef } from "./snapshot-ref.ts";

const KEYS = 40;
/** Large enough that the snapshot loader commits after every few keys. */
const VALUE = new Uint8Array(1024 * 1024);

function chunksOfStore(value = VALUE): readonly Uint8Array[] {
  const source = new Store(new MemoryEngine());
  for (let at = 0; at < KEYS; at++) source.apply({ type: "put", request: { key: Uint8Array.of(at), value } });
  source.commit(KEYS);
  return [...source.snapshot()];
}

/** Creates a receiver whose engine flushes only when the test calls `flush`. */
function received() {
  const engine = new MemoryEngine();
  /** The engines of further stores. */
  const others: MemoryEngine[] = [];
  const outbox = new ReplicaOutbox();
  const node = { term: 1, leader: "b" };
  const engines = {
    list: () => [],
    open: () => others.shift() ?? engine,
    remove: () => undefined,
    freeBytes: () => Number.POSITIVE_INFINITY,
  };
  const commits: number[] = [];
  const own = { engine: "store-1", appliedIndex: 0, durableIndex: 0, spareBytes: Number.POSITIVE_INFINITY };
  const receiver = new SnapshotReceiver("a", {
    node,
    outbox,
    engines,
    ownStore: () => own,
    commitOwnStore: () => commits.push(1),
  });
  const answers = (): readonly StoreChunkResponse[] =>
    outbox.take().messages.filter((message) => message.type === "StoreChunkResponse");
  return { engine, engines, others, receiver, answers, own, commits };
}

/** Passes all chunks of a small store. */
function receiveStore(receiver: SnapshotReceiver, stream = 1, appliedIndex = KEYS): void {
  const head = { type: "StoreChunk", from: "b", to: "a", term: 1, stream, appliedIndex } as const;
  const chunks = chunksOfStore(Uint8Array.of(1));
  for (const [sequence, chunk] of chunks.entries()) {
    receiver.receive({ ...head, sequence, chunk, isLast: sequence === chunks.length - 1 });
  }
}

function load(receiver: SnapshotReceiver): void {
  receiver.tick();
  while (receiver.isLoading) receiver.load();
}

test("SnapshotReceiver withholds acknowledgements while the disk is behind, and finally reports 'durable'", () => {
  const { engine, receiver, answers } = received();
  const chunks = chunksOfStore();
  const acknowledged: number[] = [];
  let unflushed = 0;
  for (let sequence = 0; sequence < chunks.length;) {
    const head = { type: "StoreChunk", from: "b", to: "a", term: 1, stream: 1, appliedIndex: KEYS } as const;
    const chunk = chunks[sequence] ?? new Uint8Array(0);
    const message: StoreChunk = { ...head, sequence, chunk, isLast: sequence === chunks.length - 1 };
    receiver.receive(message);
    const [answer] = answers();
    assert.equal(answer?.state, "receiving");
    unflushed = Math.max(unflushed, engine.commits - engine.flushedCommits);
    if (answer.nextSequence > sequence) {
      acknowledged.push(answer.nextSequence);
      sequence++;
      continue;
    }
    receiver.receive(message); // a retransmitted chunk must not be loaded twice
    assert.equal(answers()[0]?.nextSequence, acknowledged.at(-1));
    engine.flush();
    receiver.tick();
    assert.equal(answers()[0]?.nextSequence, sequence + 1);
    sequence++;
  }
  assert(unflushed > 4 && unflushed < 7, `${unflushed} commits waited`);
  engine.flush();
  receiver.tick();
  assert(receiver.isLoading);
  while (receiver.isLoading) receiver.load();
  assert.deepEqual(
    answers().map(({ state }) => state),
    ["durable"],
  );
  receiver.reserve("store-2");
  assert.equal(runAllSteps(receiver.take("store-2", () => assert.fail("it fits"))).liveKeys, KEYS);
});

test("a follower keeps its own store if that is newer than the leader's snapshot", () => {
  const { receiver, answers, own, commits } = received();
  const head = { type: "StoreChunk", from: "b", to: "a", term: 1, stream: 1, appliedIndex: 75, sequence: 0 } as const;
  const message: StoreChunk = { ...head, chunk: new Uint8Array(9), isLast: true };
  const refFor = (lastIncludedIndex: number) => {
    const snapshot = {
      lastIncludedIndex,
      lastIncludedTerm: 2,
      membership: membershipOf(["a", "b"]),
    };
    const place = {
      type: "InstallSnapshot",
      from: "b",
      to: "a",
      term: 2,
      round: 0,
      offset: 0,
      totalBytes: 1,
      sentAt: 0,
    } as const;
    return decodeSnapshotRef(receiver.adapt({ ...place, ...snapshot, chunk: Uint8Array.of(1) }).chunk);
  };
  Object.assign(own, { appliedIndex: 76, durableIndex: 70 });
  receiver.receive(message);
  assert.equal(answers()[0]?.state, "receiving");
  assert.equal(commits.length, 1);
  assert.equal(refFor(75), undefined);
  own.durableIndex = 76;
  receiver.receive(message);
  assert.equal(answers()[0]?.state, "durable");
  assert.deepEqual(refFor(75), { engine: "store-1", appliedIndex: 76 });
});

test("a received store satisfies InstallSnapshot only up to the store's applied index", () => {
  const { engine, receiver } = received();
  receiveStore(receiver);
  engine.flush();
  load(receiver);
  const snapshot = { lastIncludedIndex: KEYS, lastIncludedTerm: 1, membership: membershipOf(["a", "b"]) };
  const place = { offset: 0, chunk: Uint8Array.of(1), totalBytes: 1, sentAt: 0, round: 0 };
  const message = { type: "InstallSnapshot", from: "b", to: "a", term: 1, ...snapshot, ...place } as const;
  assert.equal(receiver.adapt({ ...message, lastIncludedIndex: KEYS + 1 }).chunk.length, 0);
  assert(receiver.adapt(message).chunk.length > 0);
});

test("a received snapshot is reported as durable only after its engine has flushed it", () => {
  const { engine, receiver, answers } = received();
  receiveStore(receiver);
  load(receiver);
  assert.equal(answers().at(-1)?.state, "receiving");
  engine.flush();
  load(receiver);
  assert.equal(answers().at(-1)?.state, "durable");
});

test("a snapshot that Raft has accepted is kept while the leader sends another", () => {
  const { others, receiver } = received();
  const names = ["store-2", "store-3"];
  for (const [stream, name] of names.entries()) {
    const engine = new MemoryEngine();
    others.push(engine);
    receiveStore(receiver, stream);
    engine.flush();
    load(receiver);
    receiver.reserve(name);
  }
  for (const name of names) assert.equal(runAllSteps(receiver.take(name, () => assert.fail("it fits"))).liveKeys, KEYS);
});

test("a received snapshot is not used if it is older than an accepted snapshot or the member's own store", () => {
  const { engine, others, receiver, own } = received();
  const snapshot = { lastIncludedIndex: KEYS, lastIncludedTerm: 1, membership: membershipOf(["a", "b"]) };
  const place = { offset: 0, chunk: Uint8Array.of(1), totalBytes: 1, sentAt: 0, round: 0 };
  const message = { type: "InstallSnapshot", from: "b", to: "a", term: 1, ...snapshot, ...place } as const;
  const isUsed = () => receiver.adapt(message).chunk.length > 0;
  const first = new MemoryEngine();
  others.push(first);
  receiveStore(receiver, 1, KEYS + 10);
  first.flush();
  load(receiver);
  receiver.reserve("store-2");
  receiveStore(receiver, 2);
  engine.flush();
  load(receiver);
  assert.equal(isUsed(), false);
  runAllSteps(receiver.take("store-2", () => assert.fail("it fits")));
  assert.equal(isUsed(), true, "no newer store exists");
  own.appliedIndex = KEYS + 10;
  assert.equal(isUsed(), false);
});

test("a snapshot that does not fit on disk is deleted, and the next transfer waits for more free space", (t) => {
  const { engines, others, receiver, answers } = received();
  const remove = t.mock.method(engines, "remove");
  const open = t.mock.method(engines, "open");
  engines.freeBytes = () => 24 * 1024 * 1024;
  const head = { type: "StoreChunk", from: "b", to: "a", term: 1, stream: 1, appliedIndex: KEYS } as const;
  for (const [sequence, chunk] of chunksOfStore().slice(0, 2).entries())
    receiver.receive({ ...head, sequence, chunk, isLast: false });
  assert.equal(answers().at(-1)?.state, "failed");
  assert.equal(remove.mock.callCount(), 1);

  for (const stream of [2, 3, 4]) receiveStore(receiver, stream);
  assert.equal(answers().length, 1, "rejections are rate-limited");
  assert.equal(open.mock.callCount(), 1);

  assert.equal(receiver.lacksSpace, true);
  engines.freeBytes = () => 1e9;
  others.push(new MemoryEngine());
  receiveStore(receiver, 5);
  assert.equal(receiver.lacksSpace, false);
  assert.equal(answers().at(-1)?.state, "receiving");
});
