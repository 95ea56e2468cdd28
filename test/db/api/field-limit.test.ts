// A "wide" request has more than 1,000 fields, which makes it expensive to decode. On every transport, the server must
// check the caller before it decodes such a request.
import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import type { AccessEvent } from "../../../src/db/api/index.ts";
import { Auth, KV, Watch } from "../../../src/protocol/etcd/proto/index.ts";
import { serveMember } from "../../support/memory-host.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { INVALID_TOKEN, NOT_SIGNED_IN, serveUsers } from "./serve-users.ts";
import { bytes } from "./text.ts";

const TOO_WIDE = { code: 8, details: "request has more than 1000 fields, which only users may send; sign in first" };
const WIDTH = 5000;

/** A member with users. `decoded` lists the calls whose requests have reached a handler. */
async function serve(t: TestContext) {
  const events: AccessEvent[] = [];
  const users = await serveUsers({}, { accessed: (event) => events.push(event) });
  t.after(() => users[Symbol.asyncDispose]());
  events.length = 0;
  const decoded = () => events.filter(({ request }) => request !== undefined).map(({ call }) => call);
  return { ...users, events, decoded };
}

const repeated = (...field: readonly number[]): Buffer => Buffer.alloc(WIDTH * field.length, Buffer.from(field));

/** A length-delimited field whose content has 128 to 16,383 bytes. */
function nested(tag: number, content: Buffer): Buffer {
  return Buffer.concat([Buffer.of(tag, (content.length & 127) | 128, content.length >> 7), content]);
}

const WIDE_MESSAGES = [
  ["operations", "etcdserverpb.KV/Txn", repeated(0x12, 0), NOT_SIGNED_IN],
  ["nested operations", "etcdserverpb.KV/Txn", nested(0x12, nested(0x22, repeated(0x12, 0))), NOT_SIGNED_IN],
  ["copies of a scalar", "etcdserverpb.KV/RangeStream", repeated(0x0a, 0), NOT_SIGNED_IN],
  ["URLs", "etcdserverpb.Cluster/MemberAdd", repeated(0x0a, 0), NOT_SIGNED_IN],
  ["unknown fields", "etcdserverpb.Auth/Authenticate", repeated(0x78, 0), TOO_WIDE],
  [
    "fields of a group",
    "etcdserverpb.Auth/AuthStatus",
    Buffer.concat([Buffer.of(0x7b), repeated(0x78, 0), Buffer.of(0x7c)]),
    TOO_WIDE,
  ],
  ["packed filters", "etcdserverpb.Watch/Watch", nested(0x0a, nested(0x2a, repeated(0))), TOO_WIDE],
  ["copies of a name", "grpc.health.v1.Health/Check", repeated(0x0a, 0), TOO_WIDE],
] as const;

test("gRPC: an unauthenticated request with thousands of fields is rejected before it is decoded", async (t) => {
  const { client, events, decoded } = await serve(t);
  for (const [what, path, message, refusal] of WIDE_MESSAGES)
    assert.deepEqual(await failureOf(client.raw(`/${path}`, message)), refusal, what);
  assert.deepEqual([events.length, decoded()], [WIDE_MESSAGES.length, []]);
});

const list = (element: string): string => `[${Array(WIDTH).fill(element).join()}]`;
const WIDE_TEXTS = [
  ["kv/txn", `{"success":${list("{}")}}`, NOT_SIGNED_IN],
  ["kv/txn", `${'{"success":[{"request_txn":'.repeat(WIDTH)}{}${"}]}".repeat(WIDTH)}`, NOT_SIGNED_IN],
  ["auth/authenticate", `{"name":"\\\\","unknown":${"[".repeat(WIDTH)}${"]".repeat(WIDTH)}}`, TOO_WIDE],
  ["watch", `{"create_request":{"filters":${list("0")}}}`, TOO_WIDE],
] as const;

/** Each function sends a body to a gateway URL, and resolves with the first response. */
const JSON_TRANSPORTS = {
  "HTTP/1.1": async (url: URL, body: string) => (await fetch(url, { method: "POST", body })).text(),
  async "HTTP/2"(url: URL, body: string) {
    const session = http2.connect(url.origin);
    return text(session.request({ ":method": "POST", ":path": url.pathname }).end(body)).finally(() => session.close());
  },
  async WebSocket(url: URL, body: string) {
    const socket = new WebSocket(url);
    await once(socket, "open");
    socket.send(body);
    const [{ data }] = await once(socket, "message");
    socket.close();
    return String(data);
  },
};

for (const [transport, send] of Object.entries(JSON_TRANSPORTS)) {
  test(`JSON over ${transport}: an unauthenticated request with thousands of fields is rejected before decoding`, async (t) => {
    const { address, decoded } = await serve(t);
    for (const [path, body, { details }] of WIDE_TEXTS) {
      if (transport === "WebSocket" && path !== "watch") continue; // WebSocket supports only streaming calls
      assert.ok((await send(new URL(`http://${address}/v3/${path}`), body)).includes(details), path);
    }
    assert.deepEqual(decoded(), []);
  });
}

test("a request with thousands of fields is validated like any other request, and succeeds if it is valid", async (t) => {
  const { client, ann } = await serve(t);
  const get = { request: { case: "requestRange" as const, value: { key: bytes("app/a") } } };
  const tooMany = { success: Array(WIDTH).fill(get) };
  assert.deepEqual(await failureOf(client.call(KV, "txn", tooMany, { metadata: { token: "forged" } })), INVALID_TOKEN);
  assert.match((await failureOf(client.call(KV, "txn", tooMany, ann))).details, /too many operations/);
  const inner = { request: { case: "requestTxn" as const, value: { success: Array(40).fill(get) } } };
  assert.equal((await client.call(KV, "txn", { success: Array(40).fill(inner) }, ann)).responses.length, 40);
  const watch = client.stream(Watch, "watch", ann);
  const wanted = { key: bytes("app/a"), filters: Array(WIDTH).fill(0) };
  watch.send({ requestUnion: { case: "createRequest", value: wanted } });
  const { created, canceled } = await watch.next();
  assert.deepEqual({ created, canceled }, { created: true, canceled: false });
  watch.cancel();
});

test("the contents of a long string do not count towards the field limit for unauthenticated requests", async (t) => {
  const { client, address } = await serve(t);
  const request = { name: '",[{'.repeat(WIDTH), password: "x" };
  assert.match((await failureOf(client.call(Auth, "authenticate", request))).details, /authentication failed/);
  const url = new URL(`http://${address}/v3/auth/authenticate`);
  assert.match(await JSON_TRANSPORTS["HTTP/1.1"](url, JSON.stringify(request)), /authentication failed/);
});

test("a request with thousands of fields needs no token while authentication is disabled", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  await assert.doesNotReject(client.raw("/etcdserverpb.Auth/AuthStatus", repeated(0x78, 0)));
});

test("other calls are served while a stream works through a flood of small requests", async (t) => {
  const { address, client, events } = await serve(t);
  const socket = new WebSocket(`ws://${address}/v3/watch`);
  await once(socket, "open");
  const create = '{"create_request":{}}';
  socket.send(`${create}${"{}".repeat(1_500_000)}${create}`);
  await once(socket, "message");
  await client.call(Auth, "authStatus", {});
  assert.deepEqual(
    events.map(({ call }) => call),
    ["Watch/Watch", "Auth/AuthStatus"],
  );
  socket.close();
});
