// Runs several members in one process. Each has its own GrpcServer and ApiHost, and is reached over in-memory streams.
import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  toBinary,
} from "@bufbuild/protobuf";
import type { Steps } from "../../../src/base/index.ts";
import { type ApiHost, createApiHost, GrpcServer } from "../../../src/db/api/index.ts";
import { Auth, KV, Lease } from "../../../src/protocol/etcd/proto/index.ts";
import { messagePrefixOf, PREFIX_BYTES } from "../../../src/protocol/http2/index.ts";
import { streamPair } from "../../support/memory/stream-pair.ts";
import { ManualClock } from "./manual-clock.ts";
import { serveLeader, serveRestarted } from "./member-states.ts";

const KEY = { key: Buffer.from("key") };

async function start(t: TestContext, given: Partial<ApiHost> = {}, starting = serveLeader()) {
  const served = await starting;
  t.after(() => served[Symbol.asyncDispose]());
  const { member } = served;
  const clock = new ManualClock();
  const host = createApiHost(clock, given);
  const server = new GrpcServer({ host, member });
  const dial = () => {
    const [near, far] = streamPair();
    server.accept(far);
    return near;
  };
  const session = http2.connect("http://member.invalid", { createConnection: dial });
  t.after(() => session.destroy());
  const call = async <I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
  ) => {
    const path = `/${method.parent.typeName}/${method.name}`;
    const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
    const bytes = toBinary(method.input, create(method.input, request));
    stream.end(Buffer.concat([messagePrefixOf(bytes), bytes]));
    const response = await buffer(stream);
    assert.ok(response.length > 0, `${path} was rejected`);
    return fromBinary(method.output, response.subarray(PREFIX_BYTES));
  };
  return { clock, host, server, session, dial, call };
}

function* twoSteps(): Steps<string> {
  yield;
  return "done";
}

test("a paused member with pending work does not delay another member in the same process", async (t) => {
  const [paused, other] = [await start(t), await start(t)];
  await paused.call(KV.method.put, { ...KEY, value: Buffer.from("paused") });
  const resume = paused.clock.pause();
  const work = paused.host.scheduler.runTimeSliced(twoSteps());
  paused.clock.pass(1000);
  const read = paused.call(KV.method.range, KEY);

  await other.call(KV.method.put, { ...KEY, value: Buffer.from("other") });
  assert.equal(String(Buffer.from((await other.call(KV.method.range, KEY)).kvs[0]?.value ?? [])), "other");
  assert.equal(await other.host.scheduler.runTimeSliced(twoSteps()), "done");
  assert.equal(await Promise.race([work, read, "pending"]), "pending");

  resume();
  assert.equal(await work, "done");
  assert.equal(String(Buffer.from((await read).kvs[0]?.value ?? [])), "paused");
});

test("lease IDs and auth tokens are deterministic for a given ApiHost", async (t) => {
  const hasher = {
    concurrency: 1,
    hash: async (text: string) => text,
    verify: async (a: string, b: string) => a === b,
  };
  const run = async (seed: number) => {
    const { call } = await start(t, { hasher, randomBytes: (length) => new Uint8Array(length).fill(seed) });
    const { ID } = await call(Lease.method.leaseGrant, { TTL: 60n });
    await call(Auth.method.userAdd, { name: "root", password: "secret" });
    await call(Auth.method.userGrantRole, { user: "root", role: "root" });
    await call(Auth.method.authEnable, {});
    const { token } = await call(Auth.method.authenticate, { name: "root", password: "secret" });
    return { ID, token };
  };
  const first = await run(1);
  assert.equal(first.ID, 0x0101010101010101n);
  assert.deepEqual(await run(1), first);
  assert.notEqual((await run(2)).token, first.token);
});

test("the handshake timeout uses the ApiHost's clock", async (t) => {
  const { clock, dial, call } = await start(t);
  await call(KV.method.range, KEY);
  const closed = once(dial().resume(), "close");
  clock.pass(10_000);
  await closed;
  assert.equal((await call(KV.method.range, KEY)).count, 0n, "an idle connection stays open");
});

test("closing a GrpcServer cancels all its timers, even if there is no leader", async (t) => {
  const { clock, server, session, call } = await start(t, {}, serveRestarted());
  await call(KV.method.range, { ...KEY, serializable: true });
  assert.equal(clock.timers.size, 2, "the handshake's timeout, and the wait for a leader");
  session.destroy();
  await server.close();
  assert.equal(clock.timers.size, 0);
});
