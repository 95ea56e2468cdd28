import assert from "node:assert/strict";
import test from "node:test";
import type { RaftNode } from "../../raft/index.ts";
import type { ReplicaContext } from "./context.ts";
import { ReplicaOutbox } from "./effects.ts";
import { Reads } from "./reads.ts";

const RETRY_MS = 100;

/** Reads of a node that accepts one round at a time. */
function readsOfBusyNode() {
  const asked: string[] = [];
  let isBusy = false;
  const readIndex = (context: string) => {
    if (isBusy) return { accepted: false };
    asked.push(context);
    isBusy = true;
    return { accepted: true };
  };
  const outbox = new ReplicaOutbox();
  const node = { term: 1, readIndex } as unknown as RaftNode;
  const reads = new Reads({ node, outbox, retryMs: RETRY_MS } as unknown as ReplicaContext);
  const answer = (context: string) => {
    isBusy = false;
    reads.confirm({ context, readIndex: 5 });
    reads.serve(5);
  };
  return { reads, asked, answer, served: () => outbox.take().reads.map(({ id }) => id) };
}

test("if Raft rejects the second of two ReadIndex batches, only the second batch is retried", () => {
  const { reads, asked, answer, served } = readsOfBusyNode();
  const first = reads.join(0);
  const second = reads.join(RETRY_MS);
  assert.notEqual(first, second);

  reads.askLeader(RETRY_MS);
  answer(String(first));
  reads.askLeader(RETRY_MS);
  answer(String(second));
  reads.askLeader(RETRY_MS);

  assert.deepEqual(asked, [first, second].map(String));
  assert.deepEqual(served(), [first, second]);
});

test("timed-out read batches share one ReadIndex retry, whose response does not confirm a newer batch", () => {
  const asked: string[] = [];
  const outbox = new ReplicaOutbox();
  const node = { term: 1, readIndex: (context: string) => ({ accepted: asked.push(context) > 0 }) };
  const reads = new Reads({ node, outbox, retryMs: RETRY_MS } as unknown as ReplicaContext);
  const read = (now: number) => {
    const id = reads.join(now);
    reads.askLeader(now);
    return id;
  };
  const late = [0, 30, 60].map(read);
  reads.askLeader(60 + RETRY_MS);
  assert.deepEqual(asked, [...late, late[2]].map(String));

  read(100 + RETRY_MS);
  reads.confirm({ context: "of the leases", readIndex: 4 });
  reads.confirm({ context: String(late[2]), readIndex: 5 });
  reads.serve(5);
  assert.deepEqual(
    outbox.take().reads.map(({ id }) => id),
    late,
  );
});
