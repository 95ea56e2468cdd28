import assert from "node:assert/strict";
import test from "node:test";
import { AssertionError } from "../../../base/index.ts";
import { RangeRequestSchema, RangeResponseSchema } from "../../../protocol/etcd/proto/index.ts";
import { ServerStream } from "../../../protocol/http2/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { createApiHost } from "../host.ts";
import { GrpcCall } from "./grpc-call.ts";

test("GrpcCall passes a handler's AssertionError to the connection instead of returning a status", () => {
  const invariant = new AssertionError("every revision in the index has its record");
  const nothing = (): void => undefined;
  const port = {
    queuedBytes: 0,
    fitsFirstTurn: () => true,
    enqueue: nothing,
    headers: nothing,
    reset: nothing,
    windowUpdate: nothing,
    forget: nothing,
  };
  const broken: unknown[] = [];
  const call = new GrpcCall(new ServerStream(1, { port, windowBytes: 100 }), {
    method: {
      path: "/test.KV/Get",
      service: "test.KV",
      name: "Get",
      input: RangeRequestSchema,
      output: RangeResponseSchema,
      isRepeatable: true,
      kind: "unary",
      handle: () => {
        throw invariant;
      },
    },
    fields: [],
    timeoutMs: undefined,
    messageBytesMax: 100,
    ended: nothing,
    connection: {
      host: createApiHost(systemClock),
      adjustHeldBytes: nothing,
      onResponseQueued: nothing,
      client: "",
      certificateUser: () => undefined,
      isOverUnreadLimit: () => false,
      whenUnderLimit: nothing,
      onInternalError: (error) => broken.push(error),
    },
  });
  call.data(new Uint8Array(5));
  call.ended();
  assert.deepEqual(broken, [invariant]);
});
