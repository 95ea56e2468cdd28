import assert from "node:assert/strict";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import test from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ManualClock } from "../../../../test/db/api/manual-clock.ts";
import { CallMemory, ClientMemory } from "./index.ts";

const MB = 1_000_000;

function budget() {
  const clock = new ManualClock();
  const closed: number[] = [];
  const limits = { sharedBytes: 100 * MB, bytesMax: 200 * MB, responseBytesMax: 100 * MB };
  const memory = new ClientMemory(clock, limits, (_client, bytes) => closed.push(bytes));
  const call = (socket = new PassThrough()) => new CallMemory(memory, socket);
  const unread = (bytes: number) => {
    const account = memory.accountOf(new PassThrough());
    account.add("unread", bytes);
    return account;
  };
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 100) clock.pass(100);
  };
  return { pass, memory, closed, call, unread };
}

/** Starts to wait, and returns a function that tells whether the wait has ended. */
function waiting(call: CallMemory, bytes: number): () => boolean {
  void call.waitFor(bytes).catch(() => undefined);
  return () => call.account.usage.reserved >= bytes || call.admitResponse(bytes);
}

test("a call may take half of the free memory, one call any amount, and the rest wait in turn", async () => {
  const { memory, call } = budget();
  const [half, huge, next, last, small] = [call(), call(), call(), call(), call()];
  assert.ok(half.reserve(50 * MB) && huge.reserve(900 * MB));
  assert.equal(next.reserve(30 * MB), false);
  const [hasNext, hasLast] = [waiting(next, 70 * MB), waiting(last, 70 * MB)];
  assert.ok(small.reserve(20 * MB), "a smaller call passes the waiters");
  huge.close();
  await nextTurn();
  assert.deepEqual([hasNext(), hasLast()], [true, false]);
  for (const one of [half, next, last, small]) one.close();
  assert.deepEqual([memory.bytes, memory.waiters.size, memory.overdraft], [0, 0, undefined]);
});

test("a waiter holds nothing, and is rejected when its call or connection ends", async () => {
  const { memory, call } = budget();
  call().reserve(900 * MB);
  const socket = new PassThrough();
  const [cancelled, lost] = [call(), call(socket)];
  cancelled.reserve(10 * MB);
  const waits = [cancelled, lost].map((one) => assert.rejects(one.waitFor(90 * MB), { code: "cancelled" }));
  assert.equal(memory.bytes, 0);
  cancelled.close();
  await once(socket.destroy(), "close");
  await nextTurn();
  await Promise.all(waits);
});

test("small responses and requests pass however full the budget is, unless their own client doesn't read", () => {
  const { call, unread } = budget();
  const { socket } = unread(210 * MB);
  const other = call();
  assert.ok(other.admitResponse(60_000) && other.reserveUrgently(60_000) && other.admitRequest(60_000));
  assert.deepEqual([other.reserve(MB), other.admitRequest(MB)], [false, true]);
  assert.equal(call(socket as PassThrough).admitResponse(10), false);
});

test("the response to a write may use what reads may not, and is refused beyond that", () => {
  const { call } = budget();
  assert.ok(call().reserve(50 * MB) && call().reserve(30 * MB));
  assert.equal(call().reserve(100 * MB), false);
  assert.deepEqual([call().reserveUrgently(100 * MB), call().reserveUrgently(100 * MB)], [true, false]);
});

test("clients that don't read are disconnected only when another one waits for their memory", async () => {
  const { pass, closed, call, unread } = budget();
  unread(160 * MB);
  const [smaller, slow] = [unread(4 * MB), unread(45 * MB)];
  const read = (ms: number): void => {
    for (let left = ms; left > 0; left -= 500) {
      slow.add("unread", -1000);
      pass(500);
    }
  };
  read(10_000);
  assert.deepEqual(closed, []);
  const isServed = waiting(call(), MB);
  read(1500);
  await nextTurn();
  assert.deepEqual([closed, smaller.isClosed, slow.isClosed, isServed()], [[160 * MB], false, false, true]);
});

test("a client that reads only some of its streams is disconnected in the end", () => {
  const { pass, closed, call, unread } = budget();
  const polling = unread(210 * MB);
  waiting(call(), MB);
  for (let seconds = 0; seconds < 11; seconds++) {
    assert.equal(closed.length, seconds < 10 ? 0 : 1);
    polling.add("unread", -1);
    pass(1000);
  }
});

test("the events for a paused client never get the overdraft, and give way to other calls", async () => {
  const { memory, call } = budget();
  const paused = call();
  paused.useAsCache(() => paused.shrinkTo(0));
  assert.deepEqual([paused.reserve(50 * MB), paused.reserve(51 * MB)], [true, false]);
  assert.ok(call().reserve(900 * MB));
  await call().waitFor(40 * MB);
  assert.deepEqual([paused.reservedBytes, Math.round(memory.total.reserved / MB)], [0, 40]);
});

test("a call that works with the overdraft is not mistaken for a stalled client", () => {
  const { pass, closed, call, unread } = budget();
  const working = call(unread(1000).socket as PassThrough);
  working.reserve(900 * MB);
  waiting(call(), 900 * MB);
  for (let step = 0; step < 10; step++) {
    working.reserve(900 * MB);
    pass(1000);
  }
  assert.deepEqual(closed, []);
  pass(3000);
  assert.equal(closed.length, 1);
});

test("requests that have stopped arriving give way to a new one, and those that continue don't", () => {
  const { pass, call } = budget();
  const cutOff: string[] = [];
  const [silent, sending] = [call(), call()];
  assert.ok(silent.admitRequest(100 * MB) && sending.admitRequest(99 * MB));
  silent.awaitData(() => cutOff.push("silent"));
  assert.equal(call().admitRequest(2 * MB), false);
  pass(1000);
  sending.awaitData(() => cutOff.push("sending"));
  assert.deepEqual([call().admitRequest(2 * MB), cutOff], [true, ["silent"]]);
});

test("far beyond the budget, the largest connection is closed at once", () => {
  const { memory, closed, unread } = budget();
  const [large, small] = [unread(300 * MB), unread(101 * MB)];
  large.add("unread", 500 * MB); // its socket is closing
  assert.deepEqual([closed, small.socket.destroyed, memory.bytes], [[300 * MB], false, 101 * MB]);
});
