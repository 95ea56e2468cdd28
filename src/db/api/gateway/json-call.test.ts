import assert from "node:assert/strict";
import http from "node:http";
import { Socket, type SocketConstructorOpts } from "node:net";
import test from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { RangeRequestSchema, RangeResponseSchema } from "../../../protocol/etcd/proto/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { createApiHost } from "../host.ts";
import { ClientMemory } from "../memory/index.ts";
import { Encoded } from "../service.ts";
import { JsonCall } from "./json-call.ts";

/** A socket that completes every write immediately. */
class EagerSocket extends Socket {
  override _write(_chunk: unknown, _encoding: string, done: () => void): void {
    done();
  }

  override _writev(_chunks: unknown, done: () => void): void {
    done();
  }
}

function eagerCall(): { readonly call: JsonCall; readonly response: http.ServerResponse } {
  const socket = new EagerSocket({ writableHighWaterMark: 10_000_000 } as SocketConstructorOpts);
  const request = new http.IncomingMessage(socket);
  const response = new http.ServerResponse(request);
  response.assignSocket(socket);
  const method = {
    path: "/test.KV/Get",
    service: "test.KV",
    name: "Get",
    input: RangeRequestSchema,
    output: RangeResponseSchema,
    isRepeatable: true,
    kind: "unary",
    handle: () => ({}),
  } as const;
  return {
    call: new JsonCall(request, response, method, {
      host: createApiHost(systemClock),
      memory: new ClientMemory(systemClock),
    }),
    response,
  };
}

test("the gateway writes one chunk of a large response per event loop iteration, even to a fast client", async () => {
  let written = 0;
  function* chunks(): Generator<Buffer> {
    for (; written < 20; written++) yield Buffer.alloc(100_000, "x");
  }
  const writing = eagerCall().call.write(chunks());
  let most = 0;
  for (let before = 0; before < 20; before = written) {
    await new Promise(setImmediate);
    most = Math.max(most, written - before);
  }
  await writing;
  assert.ok(most <= 2, `${most} chunks in one event loop iteration`);
});

test("a gateway stream queues a response behind a large response that is still being written", async (t) => {
  const { call, response } = eagerCall();
  const { mock: write } = t.mock.method(response, "write");
  const kvs = Array.from({ length: 10 }, () => ({ value: new Uint8Array(100_000) }));
  call.send(Encoded.whole([toBinary(RangeResponseSchema, create(RangeResponseSchema, { kvs }))]));
  await new Promise(setImmediate);
  assert.ok(write.callCount() <= 2 && !call.writable);
  call.send(create(RangeResponseSchema, { more: true }));
  await call.drain();
  const parts = write.calls.map(({ arguments: [part] }) => part as Uint8Array);
  // A string, or a slice of a shared block, would keep more memory than the call counts.
  assert.ok(parts.every((part) => part instanceof Uint8Array && part.buffer.byteLength === part.length));
  const lines = Buffer.concat(parts).toString().trimEnd().split("\n");
  const [large, small] = lines.map((line) => JSON.parse(line).result);
  assert.deepEqual([large.kvs.length, small], [10, { more: true }]);
});
