import assert from "node:assert/strict";
import test from "node:test";
import { membershipOf, type RaftNode } from "../../../raft/index.ts";
import { ViewAbortedError } from "../../mvcc/index.ts";
import { ReplicaOutbox } from "../effects.ts";
import { SnapshotSender } from "./snapshot-sender.ts";

const NEEDS_SNAPSHOT = {
  ...({ type: "InstallSnapshot", from: "a", to: "b", term: 1, sentAt: 0, round: 0 } as const),
  ...{ lastIncludedIndex: 9, lastIncludedTerm: 1, membership: membershipOf(["a", "b"]) },
  ...{ offset: 0, totalBytes: 1, chunk: Uint8Array.of(1) },
};
const LEADER = {
  ...{ role: "leader", term: 1, lastApplied: 9, followerPositions: [] as RaftNode["followerPositions"] },
  snapshotAt: (_) => ({ lastIncludedIndex: 9 }),
} as RaftNode;
const isArchived = (): boolean => false;
const RECEIVING = { type: "StoreChunkResponse", from: "b", to: "a", term: 1, state: "receiving" } as const;

function* threeChunks(): Generator<Uint8Array, void, undefined> {
  for (const byte of [1, 2, 3]) yield Uint8Array.of(byte);
}

test("a snapshot transfer restarts if the follower loses chunks that it had acknowledged", () => {
  const outbox = new ReplicaOutbox();
  const node = LEADER;
  const openStore = () => ({ appliedIndex: 9, chunks: threeChunks() });
  const sender = new SnapshotSender("a", { node, outbox, openStore, isArchived }, { chunksInFlightMax: 1 });
  const needsSnapshot = () => void sender.pass(NEEDS_SNAPSHOT);
  const answer = (stream: number, nextSequence: number) => sender.receive({ ...RECEIVING, stream, nextSequence });
  const streams = () => outbox.take().messages.flatMap((sent) => (sent.type === "StoreChunk" ? sent.stream : []));

  needsSnapshot();
  answer(1, 2);
  assert.deepEqual(new Set(streams()), new Set([1]));
  for (let tick = 0; tick < 100; tick++) {
    sender.tick();
    answer(1, 1);
  }
  streams();
  needsSnapshot();
  assert.deepEqual(streams(), [2]);
});

/**
 * Creates a sender on a stream transport that has sent chunks 0 and 1. `sent` returns the chunks sent since its last
 * call, with "?" for a probe.
 */
function onStream({ isHeard = true } = {}) {
  const outbox = new ReplicaOutbox();
  const node = { ...LEADER, transport: "stream", hasJustHeardFrom: (_) => isHeard } as RaftNode;
  const openStore = () => ({ appliedIndex: 9, chunks: threeChunks() });
  const sender = new SnapshotSender("a", { node, outbox, openStore, isArchived }, { chunksInFlightMax: 2 });
  sender.pass(NEEDS_SNAPSHOT);
  outbox.take();
  return {
    answer: (nextSequence: number) => sender.receive({ ...RECEIVING, stream: 1, nextSequence }),
    needsSnapshot: () => void sender.pass(NEEDS_SNAPSHOT),
    wait(ticks: number): void {
      for (let tick = 0; tick < ticks; tick++) sender.tick();
    },
    sent: () =>
      outbox
        .take()
        .messages.flatMap((sent) => (sent.type === "StoreChunk" ? [sent.chunk.length > 0 ? sent.sequence : "?"] : [])),
  };
}

test("snapshot chunks that are still queued on a slow connection are not retransmitted", () => {
  const { answer, wait, sent } = onStream();
  wait(10);
  assert.deepEqual(sent(), ["?", "?"]);
  // Both chunks arrive, then both probes. Chunk 2 is in flight by then.
  for (const nextSequence of [1, 2, 2, 2]) answer(nextSequence);
  assert.deepEqual(sent(), [2]);
});

test("lost snapshot chunks are retransmitted exactly once on a stream transport", () => {
  const { answer, wait, sent } = onStream();
  answer(1);
  wait(10);
  assert.deepEqual(sent(), [2, "?", "?"]);
  answer(1);
  answer(1);
  assert.deepEqual(sent(), [1, 2]);
});

test("delayed responses to snapshot chunks after a gap do not cause a second retransmission", () => {
  const { answer, wait, sent } = onStream();
  // Chunk 0 is lost. The responses to chunk 1 and to the first probe are five ticks apart.
  for (let answers = 0; answers < 2; answers++) {
    wait(5);
    answer(0);
  }
  assert.deepEqual(sent(), ["?", 0, 1, "?"]);
  // The retransmission is lost, too.
  wait(5);
  answer(0);
  assert.deepEqual(sent(), ["?", 0, 1]);
});

test("a snapshot transfer is not restarted while its chunks may be queued for a responsive follower", () => {
  const beginsAgain = ({ wait, sent, needsSnapshot }: ReturnType<typeof onStream>, ticks: number): boolean => {
    wait(ticks);
    needsSnapshot();
    return sent().includes(0);
  };
  assert.equal(beginsAgain(onStream(), 5000), false);
  assert.equal(beginsAgain(onStream(), 7000), true);
  assert.equal(beginsAgain(onStream({ isHeard: false }), 100), true);
  const astray = onStream();
  astray.answer(2);
  astray.answer(1);
  assert.equal(beginsAgain(astray, 100), true);
});

test("an aborted snapshot transfer is retried with exponential backoff, until the follower installs a snapshot", () => {
  function* abortedChunks(): Generator<Uint8Array, void, undefined> {
    yield* [Uint8Array.of(1), Uint8Array.of(2)];
    throw new ViewAbortedError("the disk is filling up");
  }
  let stream = 0;
  const openStore = () => {
    stream++;
    return { appliedIndex: 9, chunks: abortedChunks() };
  };
  const node = LEADER;
  const sender = new SnapshotSender(
    "a",
    { node, outbox: new ReplicaOutbox(), openStore, isArchived },
    { chunksInFlightMax: 1 },
  );
  const ticksUntilRetry = (): number => {
    sender.pass(NEEDS_SNAPSHOT);
    const aborted = stream;
    sender.receive({ ...RECEIVING, stream, nextSequence: 1 });
    let ticks = 0;
    for (; stream === aborted && ticks < 1000; ticks++) {
      sender.tick();
      assert.equal(sender.pass(NEEDS_SNAPSHOT).chunk.length, 0);
    }
    return ticks;
  };
  assert.deepEqual(Array.from({ length: 7 }, ticksUntilRetry), [10, 20, 40, 80, 160, 300, 300]);
  sender.installed("b");
  assert.equal(ticksUntilRetry(), 10);
});

test("a newer snapshot replaces a complete transfer only if the follower may have restarted since", () => {
  let transfers = 0;
  const openStore = () => {
    transfers++;
    return { appliedIndex: 9, chunks: threeChunks() };
  };
  const parts = { node: LEADER, outbox: new ReplicaOutbox(), openStore, isArchived: () => true };
  const sender = new SnapshotSender("a", parts, { chunksInFlightMax: 3 });
  const newer = { ...NEEDS_SNAPSHOT, lastIncludedIndex: 20 };
  sender.pass(NEEDS_SNAPSHOT);
  sender.peerConnected("b");
  sender.receive({ ...RECEIVING, stream: 1, nextSequence: 3, state: "durable" });
  sender.pass(newer);
  assert.equal(transfers, 1);
  sender.peerConnected("b");
  sender.pass(newer);
  assert.equal(transfers, 2);
});

test("no snapshot transfer starts while the follower is silent", () => {
  const follower = { id: "b", index: 9, needsSnapshot: true, silentTimeouts: 1.5 };
  const node = { ...LEADER, followerPositions: [follower] as RaftNode["followerPositions"] } as RaftNode;
  const openStore = () => ({ appliedIndex: 9, chunks: threeChunks() });
  const parts = { node, outbox: new ReplicaOutbox(), openStore, isArchived };
  const sender = new SnapshotSender("a", parts, { chunksInFlightMax: 1 });
  sender.pass(NEEDS_SNAPSHOT);
  assert.equal(sender.resumeIndexOf("b"), undefined);
  follower.silentTimeouts = 0;
  sender.pass(NEEDS_SNAPSHOT);
  assert.equal(sender.resumeIndexOf("b"), 9);
});
