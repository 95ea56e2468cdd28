import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import test from "node:test";
import { setImmediate } from "node:timers/promises";
import { ManualClock } from "../../../../test/db/api/manual-clock.ts";
import { AssertionError } from "../../../base/index.ts";
import { TxnRequestSchema, TxnResponseSchema } from "../../../protocol/etcd/proto/index.ts";
import { ServerStream } from "../../../protocol/http2/index.ts";
import { createApiHost } from "../host.ts";
import { CallMemory, ClientMemory } from "../memory/index.ts";
import { Encoded, UNCHUNKED_BYTES_MAX } from "../service.ts";
import { GrpcCall } from "./grpc-call.ts";

const OK = 0;
const DEADLINE_EXCEEDED = 4;
const GO = "grpc-go/1.81.1";

const nothing = () => undefined;
const never = () => new Promise<Encoded>(nothing);
const largeResponse = () => Encoded.whole([new Uint8Array(UNCHUNKED_BYTES_MAX + 1)]);

/** Starts a write from a client that reads nothing. */
function startCall(
  handle: () => Encoded | Promise<Encoded>,
  { userAgent = "test", timeoutMs }: { userAgent?: string; timeoutMs?: number } = {},
) {
  const clock = new ManualClock();
  const port = {
    queuedBytes: 0,
    fitsFirstTurn: () => true,
    enqueue: nothing,
    headers: nothing,
    reset: nothing,
    windowUpdate: nothing,
    forget: nothing,
  };
  const stream = new ServerStream(1, { port, windowBytes: 100 });
  const statuses: number[] = [];
  const internalErrors: unknown[] = [];
  const call = new GrpcCall(stream, {
    method: {
      path: "/test.KV/Txn",
      service: "test.KV",
      name: "Txn",
      input: TxnRequestSchema,
      output: TxnResponseSchema,
      isRepeatable: false,
      kind: "unary",
      handle,
    },
    fields: [{ name: "user-agent", value: userAgent }],
    timeoutMs,
    messageBytesMax: 100,
    ended: (status) => statuses.push(status),
    connection: {
      host: createApiHost(clock),
      openMemory: () => new CallMemory(new ClientMemory(clock), new PassThrough()),
      onResponseQueued: nothing,
      client: "",
      certificateUser: () => undefined,
      onInternalError: (error) => internalErrors.push(error),
    },
  });
  stream.listener = call;
  call.data(new Uint8Array(5));
  call.ended();
  return { clock, stream, call, statuses, internalErrors };
}

test("GrpcCall passes a handler's AssertionError to the connection instead of returning a status", () => {
  const invariant = new AssertionError("every revision in the index has its record");
  const { internalErrors } = startCall(() => {
    throw invariant;
  });
  assert.deepEqual(internalErrors, [invariant]);
});

test("a call ends at its deadline", () => {
  const { clock, stream, statuses } = startCall(never, { timeoutMs: 200 });
  clock.pass(200);
  assert.deepEqual(statuses, [DEADLINE_EXCEEDED]);
  assert.equal(stream.isClosed, true);
});

test("a Go client's call is cancelled at its deadline, but the status is sent a second later", (t) => {
  const { clock, stream, call, statuses } = startCall(never, { userAgent: GO, timeoutMs: 200 });
  const onCancel = t.mock.fn();
  call.onCancel(onCancel);
  clock.pass(200);
  assert.equal(onCancel.mock.callCount(), 1);
  assert.deepEqual(statuses, [DEADLINE_EXCEEDED]);
  clock.pass(999);
  assert.equal(stream.isClosed, false);
  clock.pass(1);
  assert.equal(stream.isClosed, true);
});

test("a Go client's reset after the deadline leaves no timer, and the call still counts as timed out", () => {
  const { clock, stream, statuses } = startCall(never, { userAgent: GO, timeoutMs: 200 });
  clock.pass(200);
  assert.equal(stream.answer, "complete", "the reset does not count towards the connection's limit");
  stream.cancel();
  assert.equal(clock.timers.size, 0);
  assert.deepEqual(statuses, [DEADLINE_EXCEEDED]);
});

test("a response that is ready only after a Go client's deadline is not sent", async () => {
  for (const response of [Encoded.whole([]), largeResponse()]) {
    const result = Promise.withResolvers<Encoded>();
    const { clock, stream } = startCall(() => result.promise, { userAgent: GO, timeoutMs: 200 });
    clock.pass(200);
    result.resolve(response);
    await setImmediate();
    assert.equal(stream.queuedBytes, 0);
  }
});

test("a write succeeds once its whole response is queued, even if the client has stalled", async () => {
  const { clock, statuses } = startCall(largeResponse, { userAgent: GO });
  clock.pass(600_000);
  await setImmediate();
  assert.deepEqual(statuses, [OK]);
});
