// Requests of probes, proxies and hand-written clients. Each test runs against Keelson, and against etcd 3.5 as a
// control.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { buffer } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { Client, op } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { ETCD_35, skipWithoutEtcd35 } from "../support/system-programs.ts";

process.env["PATH"] = `${ETCD_35}:${process.env["PATH"]}`;

/** The complete chunks of a raw HTTP/1.1 response. */
function chunksIn(response: string): string[] {
  const chunks = [...response.matchAll(/(?<=\r\n)([0-9a-f]+)\r\n([^\r]*)\r\n/g)];
  for (const [, size = "", data = ""] of chunks) assert.equal(data.length, Number.parseInt(size, 16));
  return chunks.map(([, , data = ""]) => data);
}

for (const product of ["keelson", "etcd"] as const) {
  describe(product, { skip: product === "etcd" && skipWithoutEtcd35() }, () => {
    let cluster: Cluster;
    let url: string;
    let client: Client;
    before(async () => {
      cluster = await Cluster.start({ product });
      url = cluster.member(0).clientUrl;
      client = new Client({ endpoints: [url] });
    });
    after(async () => {
      await client.close();
      await cluster.stop();
    });

    const ask = async (options: http.RequestOptions, body?: object) => {
      const request = http.request(url, { agent: false, ...options }).end(body && JSON.stringify(body));
      const [response] = await once(request, "response");
      return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
    };

    test("OPTIONS, HAProxy's default check, succeeds at every path", async () => {
      for (const path of ["/", "*", "/health", "/readyz", "/v3/kv/put"])
        assert.equal((await ask({ method: "OPTIONS", path })).status, 200, path);
    });

    test("doubled slashes are redirected, and never to another host", async () => {
      for (const [path, location] of [
        ["//health?a=//", "/health?a=//"],
        ["/v3//kv///range", "/v3/kv/range"],
      ]) {
        const { status, headers } = await ask({ path });
        assert.deepEqual([status, headers.location], [301, location]);
      }
      assert.equal(new URL((await ask({ path: "//\\other.example" })).headers.location, url).origin, url);
      assert.equal((await ask({ path: "/health?a=//" })).status, 200);
    });

    test("a request target may be an absolute URL", async () => {
      assert.equal((await ask({ path: `${url}/health` })).status, 200);
      await ask({ method: "POST", path: `${url}/v3/kv/put` }, { key: btoa("absolute"), value: btoa("1") });
      assert.equal((await client.getKey("absolute"))?.version, 1);
    });

    test("the JSON gateway accepts null for the unused fields of a oneof", async () => {
      const success = [{ request_put: null, request_range: { key: btoa("a") } }];
      const { body } = await ask({ method: "POST", path: "/v3/kv/txn" }, { success });
      assert.deepEqual(Object.keys(JSON.parse(String(body)).responses[0]), ["response_range"]);
    });

    test("/metrics is compressed for a client that accepts gzip", async () => {
      const scrape = (encoding: string) => ask({ path: "/metrics", headers: { "accept-encoding": encoding } });
      const { headers, body } = await scrape("deflate, gzip;q=0.5");
      assert.equal(headers["content-encoding"], "gzip");
      assert.match(String(gunzipSync(body)), /^etcd_server_has_leader 1$/m);
      assert.match(String((await scrape("identity")).body), /^etcd_server_has_leader 1$/m);
    });

    test("a put with an expired or malformed timeout is not written", async (t) => {
      const session = http2.connect(url);
      t.after(() => session.destroy());
      const putOfZ = Buffer.from([0, 0, 0, 0, 3, 10, 1, 122]);
      const call = { ":method": "POST", ":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc" };
      for (const [timeout, status] of Object.entries({ "0n": "4", "1n": "4", "1x": "13" })) {
        const stream = session.request({ ...call, "grpc-timeout": timeout }).end(putOfZ);
        const [headers] = await once(stream, "response");
        assert.equal(headers["grpc-status"], status, timeout);
      }
      await ask({ method: "POST", path: "/v3/kv/put", headers: { "grpc-timeout": "1n" } }, { key: btoa("z") });
      await client.put("later", "");
      assert.equal(await client.getKey("z"), undefined);
    });

    test("each JSON watch message is sent as one HTTP chunk, regardless of its size", async (t) => {
      for (let first = 0; first < 1500; first += 100) {
        const puts = Array.from({ length: 100 }, (_, at) => op.put(`k/${first + at}`, "v".repeat(500)));
        await client.txn({ do: puts }).commit();
      }
      const socket = net.connect(Number(new URL(url).port), "127.0.0.1");
      t.after(() => socket.destroy());
      let response = "";
      socket.on("data", (bytes) => (response += bytes));
      const body = JSON.stringify({ create_request: { key: btoa("k/"), range_end: btoa("k0"), prev_kv: true } });
      socket.write(`POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
      await eventually("the watcher exists", () => response.includes('"created"'));
      await client.delete("k/", { prefix: true });
      await client.put("k/last", "");
      await eventually("the last event arrives", () => response.includes(btoa("k/last")) && response.endsWith("\r\n"));
      const messages = chunksIn(response).filter((chunk) => chunk !== "\n");
      assert.equal(messages.flatMap((message) => JSON.parse(message).result.events ?? []).length, 1501);
    });
  });
}
