import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { create, type DescService } from "@bufbuild/protobuf";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { Auth, Counters, KV, Lease, Lock } from "../../../protocol/etcd/proto/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { LateError } from "../late-error.ts";
import { Scheduler } from "../scheduler.ts";
import { bind } from "../service.ts";
import { execute } from "../services/execute.ts";
import { type AccessEvent, withAccessLog } from "./access-log.ts";

/** Makes one call and returns its access log event. The handler fails with `error`, if one is given. */
async function eventOf(service: DescService, name: string, request: object, error?: RpcError): Promise<AccessEvent> {
  const handle = async () => (error === undefined ? {} : Promise.reject(error));
  const events: AccessEvent[] = [];
  const method = bind(service, { [name]: handle } as never).find((one) => one.name === service.method[name]?.name);
  const logged = method && withAccessLog(method, systemClock, (event) => events.push(event));
  assert.ok(logged?.kind === "unary");
  const call = { requestBytes: 0, metadata: () => undefined, onCancel: () => undefined };
  await Promise.allSettled([logged.handle(create(logged.input, { ...request }), call)]);
  assert.ok(events.length === 1 && events[0] !== undefined);
  return events[0];
}

const operation = (type: string, value: object) => ({ request: { case: type, value } });
const gets = (length: number) => Array.from({ length }, () => operation("requestRange", { key: Buffer.from("read") }));

test("the access log lists every operation of a write transaction, at any depth and in both branches", async () => {
  const inner = (at: number) =>
    operation("requestTxn", {
      failure: [...gets(60), operation("requestDeleteRange", { key: Buffer.from(`k${at}`) })],
    });
  const success = Array.from({ length: 60 }, (_, at) => inner(at));
  const { isWrite, request } = await eventOf(KV, "txn", { success });
  assert.equal(isWrite, true);
  assert.deepEqual(
    JSON.stringify(request).match(/k\d+|omitted/g),
    success.map((_, at) => `k${at}`),
  );
});

test("the access log truncates reads and rejected writes, and reports the number of omitted operations", async () => {
  const denied = new RpcError("permission-denied", "etcdserver: permission denied");
  const put = operation("requestPut", { key: Buffer.from("k") });
  const events = [
    await eventOf(KV, "txn", { success: gets(200) }),
    await eventOf(KV, "txn", { success: [...gets(199), put] }, denied),
  ];
  for (const { isWrite, request } of events) {
    assert.equal(isWrite, false);
    assert.match(JSON.stringify(request), /,\{"omitted":72\}\]/);
  }
});

test("the access log truncates a long key or name at a character boundary, and adds its length and digest", async () => {
  const text = "€".repeat(60_000);
  const sha256 = (content: string | Buffer) => createHash("sha256").update(content).digest("hex");
  const shortened = { prefix: "€".repeat(341), bytes: 180_000, sha256: sha256(text) };
  assert.deepEqual((await eventOf(KV, "put", { key: Buffer.from(text) })).request, { key: shortened });
  assert.deepEqual((await eventOf(Auth, "authenticate", { name: text })).request, { name: shortened });
  const key = Buffer.alloc(2000, 0xff);
  assert.deepEqual((await eventOf(KV, "put", { key })).request, {
    key: { prefix: { base64: key.toString("base64", 0, 1024) }, bytes: 2000, sha256: sha256(key) },
  });
});

test("the access log shows the TTL of a put, and reports its proposed lease ID as offeredLease", async () => {
  const logged = async (fields: object) => (await eventOf(KV, "put", { lease: 7n, ...fields })).request;
  assert.deepEqual(await logged({ ttlSeconds: 60n }), { ttlSeconds: "60", offeredLease: "7" });
  assert.deepEqual(await logged({ barrableTtlSeconds: 60n }), { ttlSeconds: "60", offeredLease: "7" });
  assert.deepEqual(await logged({ grantTtlSeconds: 60n }), { grantTtlSeconds: "60", lease: "7" });
});

test("the access log classifies increments, lease revocations, locks and user changes as writes", async () => {
  const events = [
    await eventOf(Counters, "increment", { key: Buffer.from("hits"), delta: 5n }),
    await eventOf(Lease, "leaseRevoke", { ID: 7n }),
    await eventOf(Lock, "lock", { name: Buffer.from("a"), lease: 7n }, new RpcError("cancelled", "context canceled")),
    await eventOf(Auth, "userAdd", { name: "ann", password: "secret", options: { noPassword: true } }),
  ];
  assert.deepEqual(
    events.map(({ isWrite, request }) => [isWrite, request]),
    [
      [true, { key: "hits" }],
      [true, { ID: "7" }],
      [true, { name: "a", lease: "7" }],
      [true, { name: "ann", options: { noPassword: true } }],
    ],
  );
});

test("the access log reports an applied write as ok even if its response fails", async () => {
  const errorOf = (work: Promise<unknown>): Promise<RpcError> => work.then(assert.fail as never, (error) => error);
  const outcomeAfter = async (name: string, error: RpcError) => (await eventOf(KV, name, {}, error)).outcome;
  const endless = function* () {
    for (;;) yield;
  };
  const cancelled = await errorOf(new Scheduler(systemClock).runTimeSliced(endless(), { onCancel: (end) => end() }));
  const member = { auth: {}, execute: async () => ({ isCut: true }) };
  const tooLarge = await errorOf(execute(member as never, { type: "deleteRange" } as never, {} as never));
  assert.equal(await outcomeAfter("deleteRange", cancelled), "ok");
  assert.equal(await outcomeAfter("deleteRange", tooLarge), "ok");
  const timedOut = new LateError("unavailable", "etcdserver: request timed out", { write: "indeterminate" });
  assert.equal(await outcomeAfter("put", timedOut), "indeterminate");
  assert.equal(await outcomeAfter("put", new RpcError("unavailable", "etcdserver: no leader")), "unavailable");
  assert.equal(await outcomeAfter("range", cancelled), "cancelled");
});
