// Tests the JSON gateway, which serves the gRPC API as JSON over HTTP/1.1 on the client port.
import assert from "node:assert/strict";
import http from "node:http";
import net from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { KV } from "../../../src/protocol/etcd/proto/index.ts";
import { serveMember } from "../../support/memory-host.ts";
import { TestClient } from "./grpc-client.ts";
import { bytes } from "./text.ts";

const base64 = (text: string): string => Buffer.from(text, "latin1").toString("base64");

interface Answer {
  readonly status: number;
  readonly body: Record<string, unknown>;
}

async function post(address: string, path: string, body: unknown, init: RequestInit = {}): Promise<Answer> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(`http://${address}${path}`, { method: "POST", body: text, ...init });
  return { status: response.status, body: (await response.json()) as Record<string, unknown> };
}

/** Parses each line of a streaming response as JSON. */
async function* lines(response: Response): AsyncGenerator<Record<string, unknown>, void, undefined> {
  let rest = "";
  for await (const piece of response.body ?? []) {
    rest += Buffer.from(piece).toString();
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      yield JSON.parse(rest.slice(0, end)) as Record<string, unknown>;
      rest = rest.slice(end + 1);
    }
  }
}

async function all<Item>(items: AsyncIterable<Item>): Promise<readonly Item[]> {
  const collected: Item[] = [];
  for await (const item of items) collected.push(item);
  return collected;
}

test("the JSON gateway uses .proto field names, strings for int64 and base64 for bytes, and omits defaults", async () => {
  await using served = await serveMember();
  const header = {
    cluster_id: "17489459147266702946",
    member_id: "6644885766492886566",
    revision: "2",
    raft_term: "1",
  };
  const put = await post(served.address, "/v3/kv/put", { key: base64("a"), value: base64("1") });
  assert.deepEqual(put, { status: 200, body: { header } });
  const kv = { key: "YQ==", create_revision: "2", mod_revision: "2", version: "1", value: "MQ==" };
  for (const request of [
    { key: base64("a"), range_end: base64("b"), sort_order: "DESCEND" },
    { key: base64("a"), rangeEnd: base64("b"), sortTarget: 1, limit: "5" },
    { key: base64("a"), unknown: { field: true } },
  ]) {
    const range = await post(served.address, "/v3/kv/range", request);
    assert.deepEqual(range, { status: 200, body: { header, kvs: [kv], count: "1" } });
  }
  const txn = await post(served.address, "/v3/kv/txn", {
    compare: [{ target: "VALUE", result: "EQUAL", key: base64("a"), value: base64("1") }],
    success: [{ request_range: { key: base64("a") } }],
  });
  const older = await post(served.address, "/v3beta/kv/range", { key: base64("a") });
  assert.deepEqual(older.body["kvs"], [kv]);
  assert.deepEqual(txn.body["responses"], [{ response_range: { header: { revision: "2" }, kvs: [kv], count: "1" } }]);
});

test("JSON gateway errors carry etcd's message, the gRPC code and the matching HTTP status", async () => {
  await using served = await serveMember();
  const error = (code: number, message: string) => ({ error: message, code, message });
  const refused = async (path: string, body: unknown) => post(served.address, path, body);
  assert.deepEqual(await refused("/v3/kv/range", ""), {
    status: 400,
    body: error(3, "etcdserver: key is not provided"),
  });
  assert.deepEqual(await refused("/v3/kv/range", { key: "YQ==", revision: 9 }), {
    status: 400,
    body: error(11, "etcdserver: mvcc: required revision is a future revision"),
  });
  assert.deepEqual(await refused("/v3/lease/revoke", { ID: 5 }), {
    status: 404,
    body: error(5, "etcdserver: requested lease not found"),
  });
  for (const body of ["{", "[]", '{"key":5}', '{"key":"!"}', '{"sort_order":"UP"}', "x"]) {
    const { status, body: answer } = await refused("/v3/kv/range", body);
    assert.deepEqual([status, answer["code"]], [400, 3], body);
  }
  const large = { key: "YQ==", value: base64("x".repeat(1_600_000)) };
  assert.deepEqual(await refused("/v3/kv/put", large), {
    status: 400,
    body: error(3, "etcdserver: request is too large"),
  });
  const larger = await refused("/v3/kv/put", { key: "YQ==", value: base64("x".repeat(2_200_000)) });
  assert.deepEqual([larger.status, larger.body["code"]], [429, 8]);
});

test("after a request that is too large, the connection serves the next one", async () => {
  await using served = await serveMember();
  const [host, port] = served.address.split(":");
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const sockets = new Set<unknown>();
  const send = (path: string, body: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const request = http.request({ host, port, agent, path, method: "POST" }, (response) => {
        response.resume().on("end", () => resolve(response.statusCode));
      });
      request.on("socket", (socket) => sockets.add(socket)).on("error", reject);
      request.end(body);
    });
  assert.equal(await send("/v3/kv/put", `{"key":"YQ==","value":"${"A".repeat(8_000_000)}"}`), 429);
  assert.equal(await send("/v3/kv/range", '{"key":"YQ=="}'), 200);
  assert.equal(sockets.size, 1);
  agent.destroy();
});

test("the Grpc-Timeout header sets the deadline of unary and streaming JSON calls", async () => {
  await using served = await serveMember();
  const late = { error: "context deadline exceeded", code: 4, message: "context deadline exceeded" };
  served.member.linearize = () => new Promise(() => undefined);
  const range = await post(served.address, "/v3/kv/range", { key: "YQ==" }, { headers: { "grpc-timeout": "20m" } });
  assert.deepEqual(range, { status: 504, body: late });
  const body = '{"create_request":{"key":"YQ=="}}';
  const watch = await fetch(`http://${served.address}/v3/watch`, {
    method: "POST",
    body,
    headers: { "grpc-timeout": "50m" },
  });
  const told = await all(lines(watch));
  assert.equal(told.length, 2);
  assert.match(JSON.stringify(told[1]), /^\{"error":\{.*"message":"context deadline exceeded"/);
  const malformed = await post(
    served.address,
    "/v3/kv/range",
    { key: "YQ==" },
    { headers: { "grpc-timeout": "soon" } },
  );
  assert.deepEqual([malformed.status, malformed.body["message"]], [400, "invalid grpc-timeout: soon"]);
});

test("the JSON gateway rejects unknown /v3 paths and methods, and passes other paths to serveHttp", async () => {
  await using served = await serveMember({
    serveHttp: (request, response) => void response.end(`own ${request.url}`),
    admitHttp: ({ headers }, response) => {
      if (headers["x-foreign"] === undefined) return true;
      response.writeHead(421).end();
      return false;
    },
  });
  const get = async (path: string, init: RequestInit = {}) => {
    const response = await fetch(`http://${served.address}${path}`, init);
    return [response.status, await response.text()];
  };
  assert.deepEqual(await get("/v3/kv/put"), [405, "Method Not Allowed\n"]);
  assert.deepEqual(await get("/v3/kv/nothing", { method: "POST" }), [404, "Not Found\n"]);
  assert.deepEqual(await get("/health"), [200, "own /health"]);
  assert.deepEqual(await get("/v3/kv/range", { method: "POST", headers: { "x-foreign": "1" } }), [421, ""]);
});

test("a JSON watch sends one object per line and accepts further requests while it streams", async () => {
  await using served = await serveMember();
  const gone = new AbortController();
  const requests = new TransformStream<string, Uint8Array>({
    transform: (piece, controller) => controller.enqueue(new TextEncoder().encode(piece)),
  });
  const writer = requests.writable.getWriter();
  void writer.write('{"create_request":{"key":"YQ==","sta');
  const answering = fetch(`http://${served.address}/v3/watch`, {
    method: "POST",
    body: requests.readable,
    duplex: "half",
    signal: gone.signal,
  });
  await sleep(20);
  void writer.write('rt_revision":"1"}} {"create_request":{"key":"Yg==","watch_id":"5"}}');
  const told = lines(await answering);
  const next = async (): Promise<unknown> => (await told.next()).value?.["result"];
  const created = (await next()) as Record<string, unknown>;
  assert.equal(created["created"], true);
  assert.equal(((await next()) as Record<string, unknown>)["watch_id"], "5");
  await post(served.address, "/v3/kv/put", { key: "Yg==", value: "MQ==" });
  const { events, watch_id: id } = (await next()) as Record<string, unknown>;
  assert.deepEqual(
    [id, events],
    ["5", [{ kv: { key: "Yg==", create_revision: "2", mod_revision: "2", version: "1", value: "MQ==" } }]],
  );
  void writer.write('{"cancel_request":{"watch_id":"5"}}');
  assert.equal(((await next()) as Record<string, unknown>)["canceled"], true);
  gone.abort();
  await assert.rejects(told.next());
});

test("jsonCallsMax limits concurrent JSON calls across all connections and queues the rest", async () => {
  await using served = await serveMember({ jsonCallsMax: 1 });
  const gone = new AbortController();
  const body = '{"create_request":{"key":"YQ=="}}';
  const watch = lines(await fetch(`http://${served.address}/v3/watch`, { method: "POST", body, signal: gone.signal }));
  await watch.next();
  const headers = { "grpc-timeout": "20m" };
  const late = await post(served.address, "/v3/kv/range", { key: "YQ==" }, { headers });
  assert.equal(late.status, 504);
  const waiting = post(served.address, "/v3/kv/range", { key: "YQ==" });
  gone.abort();
  await assert.rejects(watch.next());
  assert.equal((await waiting).status, 200);
});

test("the JSON gateway streams keep-alives, snapshots and stream errors as one object per line", async () => {
  await using served = await serveMember();
  await post(served.address, "/v3/lease/grant", { TTL: 30, ID: 7 });
  const response = await fetch(`http://${served.address}/v3/lease/keepalive`, {
    method: "POST",
    body: '{"ID":7}{"ID":8}',
  });
  const renewed = await all(lines(response));
  assert.deepEqual(
    renewed.map((line) => {
      const { ID, TTL } = line["result"] as Record<string, unknown>;
      return [ID, TTL];
    }),
    [
      ["7", "30"],
      ["8", undefined],
    ],
  );
  const snapshot = await fetch(`http://${served.address}/v3/maintenance/snapshot`, { method: "POST", body: "{}" });
  const pieces = await all(lines(snapshot));
  assert.ok(pieces.length >= 2 && pieces.every(({ result }) => result !== undefined));
  const broken = await fetch(`http://${served.address}/v3/watch`, { method: "POST", body: '{"create_request":[]}' });
  const [fault] = await all(lines(broken));
  const { grpc_code, http_code } = (fault?.["error"] ?? {}) as Record<string, unknown>;
  assert.deepEqual([broken.status, grpc_code, http_code], [400, 3, 400]);
});

test("a client that disconnects mid-request does not affect other clients", async () => {
  await using served = await serveMember();
  const [host, port] = served.address.split(":");
  for (const text of [
    "",
    "P",
    "PO",
    "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n{",
    "PRI * HTT",
    "\0\0",
  ]) {
    await new Promise<void>((resolve) => {
      const socket = net.connect(Number(port), host, () => socket.write(text, () => socket.destroy()));
      socket.on("close", () => resolve());
      socket.on("error", () => undefined);
    });
  }
  assert.equal((await post(served.address, "/v3/kv/put", { key: "YQ==" })).status, 200);
});

test("the API observer is notified of both gRPC and JSON calls", async () => {
  class Counts {
    started: string[] = [];
    handled: [name: string, status: number][] = [];
  }
  class Observer {
    readonly counts = new Counts();

    started({ name }: { readonly name: string }): void {
      this.counts.started.push(name);
    }

    handled({ name }: { readonly name: string }, status: number): void {
      this.counts.handled.push([name, status]);
    }
  }
  const observer = new Observer();
  await using served = await serveMember({ observer });
  using client = new TestClient(served.address);
  await client.call(KV, "put", { key: bytes("a") });
  await post(served.address, "/v3/kv/range", {});
  assert.deepEqual(observer.counts.started, ["Put", "Range"]);
  assert.deepEqual(observer.counts.handled, [
    ["Put", 0],
    ["Range", 3],
  ]);
});

test("JSON transactions have etcd's nesting limit, and deeper transactions are rejected with a clear error", async () => {
  await using served = await serveMember();
  const answers = [
    [127, /"response_put"/],
    [128, /too many operations/],
    [230, /too many operations/],
    [5000, /nested deeper than 700/],
  ] as const;
  for (const [depth, answer] of answers) {
    const put = '{"success":[{"request_put":{"key":"YQ=="}}]}';
    const body = '{"success":[{"request_txn":'.repeat(depth) + put + "}]}".repeat(depth);
    const response = await fetch(`http://${served.address}/v3/kv/txn`, { method: "POST", body });
    assert.match(await response.text(), answer);
  }
});
