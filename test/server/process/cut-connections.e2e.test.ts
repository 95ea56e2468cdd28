// No connection may crash a member or page server: valid requests are pipelined, cut at random points, and then closed
// or reset.
//
//   KEELSON_SEED=17 KEELSON_CASES=20000   runs more cases with a different seed
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { Prng } from "../../../src/base/index.ts";
import { serveSite } from "../../../src/cli/site/index.ts";
import { encodeFrame } from "../../../src/db/adapters/peers/frames.ts";
import { PREAMBLE, writeHello } from "../../../src/db/adapters/peers/hello.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { block, END_HEADERS, END_STREAM, frame, PREFACE, settings, uint32 } from "../../support/http2-frames.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { encode } from "../../support/wire/protobuf.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const CASES = Number(process.env["KEELSON_CASES"] ?? 1500);
const replay = `KEELSON_SEED=${seed} KEELSON_CASES=${CASES} node --test test/server/process/cut-connections.e2e.test.ts`;
const CASES_AT_ONCE = 25;

const PUT = '{"key":"YQ==","value":"Yg=="}';
const WATCH = '{"create_request":{"key":"YQ==","start_revision":1}}';
const UPGRADE = [
  ...["Connection: Upgrade", "Upgrade: websocket"],
  ...["Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="],
];
const [TEXT, CLOSE, PING] = [1, 8, 9];

/** A short frame of a WebSocket client, with a mask of zeros. */
function webSocketFrame(opcode: number, text = ""): Buffer {
  return Buffer.concat([Buffer.of(0x80 | opcode, 0x80 | text.length, 0, 0, 0, 0), Buffer.from(text)]);
}

function http1Exchanges(port: number): readonly Buffer[] {
  const head = (line: string, ...fields: readonly string[]): string =>
    [`${line} HTTP/1.1`, `Host: 127.0.0.1:${port}`, ...fields, "", ""].join("\r\n");
  const sized = `Content-Length: ${PUT.length}`;
  const chunked = "Transfer-Encoding: chunked";
  const chunk = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n`;
  const paths = ["/", "/metrics", "/health", "/readyz", "/members", "/ui/", "/ui/figures", "/ui/last-30-s.jsonl"];
  const requests = [
    ...paths.map((path) => head(`GET ${path}`)),
    head("GET /files/0/cut-connections.e2e.test.ts"),
    head("POST /v3/kv/put", sized) + PUT,
    head("POST /v3/kv/put", sized, "Expect: 100-continue") + PUT,
    head("POST /v3/kv/put", sized, "Expect: more") + PUT,
    head("POST /v3/kv/put", sized, "Grpc-Timeout: 1m") + PUT,
    head("POST /v3/kv/put", sized, "Connection: Upgrade", "Upgrade: h2c") + PUT,
    head("POST /v3/maintenance/snapshot", "Content-Length: 0"),
    head("POST /v3/watch", chunked) + chunk(WATCH) + chunk(""),
    head("POST /v3/lease/keepalive", chunked) + chunk('{"ID":1}') + chunk(""),
    head(`CONNECT 127.0.0.1:${port}`),
    head("CONNECT /v3/watch", ...UPGRADE),
    head("GET /v3/watch", ...UPGRADE, "Origin: null"),
    head("GET /v3/watch", ...UPGRADE, "Origin: null", sized) + PUT,
    head("GET /v3/watch", ...UPGRADE, sized) + PUT,
    head("GET /v3/watch", ...UPGRADE, chunked) + chunk(PUT) + chunk(""),
    head("GET /v3/watch", ...UPGRADE.slice(1)),
  ];
  const sessions = [
    [webSocketFrame(TEXT, WATCH), webSocketFrame(PING)],
    [webSocketFrame(TEXT, WATCH), webSocketFrame(CLOSE)],
    [webSocketFrame(TEXT, "]"), webSocketFrame(TEXT, WATCH)],
  ];
  return [
    ...requests.map((text) => Buffer.from(text)),
    ...sessions.map((frames) => Buffer.concat([Buffer.from(head("GET /v3/watch", ...UPGRADE)), ...frames])),
  ];
}

function http2Exchanges(stream: number): readonly Buffer[] {
  const request = (path: string, body: Buffer, ...fields: readonly string[]): Buffer => {
    const headers = block(":method: POST", ":scheme: http", ":authority: 127.0.0.1", `:path: ${path}`, ...fields);
    return Buffer.concat([frame("HEADERS", stream, headers, END_HEADERS), frame("DATA", stream, body, END_STREAM)]);
  };
  const grpc = (method: string, message: Buffer): Buffer => {
    const body = Buffer.concat([Buffer.of(0, ...uint32(message.length)), message]);
    return request(`/etcdserverpb.${method}`, body, "content-type: application/grpc");
  };
  const requests = [
    grpc("KV/Put", encode("PutRequest", { key: "a", value: "b" })),
    grpc("Watch/Watch", encode("WatchRequest", { create_request: { key: "a" } })),
    grpc("Maintenance/Snapshot", Buffer.alloc(0)),
    request("/v3/kv/put", Buffer.from(PUT), "expect: 100-continue"),
    request("/v3/watch", Buffer.from(WATCH)),
    request("/metrics", Buffer.from(PUT), `content-length: ${PUT.length}`),
  ];
  const endings = [Buffer.alloc(0), frame("RST_STREAM", stream, uint32(8)), frame("GOAWAY", 0, Buffer.alloc(8))];
  return requests.flatMap((bytes) => endings.map((ending) => Buffer.concat([bytes, ending])));
}

/** All that a client would send on one connection. Any protocol may arrive at any port. */
function anyConversation(prng: Prng, port: number): Buffer {
  const streams = [1, 3, 5].slice(0, prng.integer({ from: 1, to: 3 }));
  if (prng.chance(0.7)) return Buffer.concat(streams.map(() => prng.pick(http1Exchanges(port))));
  if (prng.chance(0.8))
    return Buffer.concat([PREFACE, settings(), ...streams.map((id) => prng.pick(http2Exchanges(id)))]);
  const hello = { clusterId: 1n, from: "1", to: "2", lane: "urgent", versionMin: 7, versionMax: 7 } as const;
  return Buffer.concat([PREAMBLE, encodeFrame((writer) => writeHello(writer, hello))]);
}

interface Target {
  readonly port: number;
  /** For TLS. */
  readonly ca?: Buffer;
  /** A round trip on another connection, after which the server has usually read what was sent before. */
  readonly settle: () => Promise<unknown>;
}

async function cutConnection(prng: Prng, { port, ca, settle }: Target): Promise<void> {
  const whole = anyConversation(prng, port);
  const sent = prng.chance(0.4) ? whole : whole.subarray(0, prng.integer({ from: 0, to: whole.length }));
  const pauseAt = prng.chance(0.5) ? sent.length : prng.integer({ from: 0, to: sent.length });
  const socket = net.connect({ host: "127.0.0.1", port, allowHalfOpen: true }).on("error", () => undefined);
  await once(socket, "connect");
  const stream =
    ca === undefined ? socket : tls.connect({ socket, host: "127.0.0.1", ca }).on("error", () => undefined);
  if (prng.chance(0.5)) stream.resume();
  for (const piece of [sent.subarray(0, pauseAt), sent.subarray(pauseAt)]) {
    stream.write(piece);
    if (prng.chance(0.8)) await settle();
  }
  if (prng.chance(0.3)) {
    stream.end();
    await settle();
  }
  // Node can't reset a socket that it is shutting down.
  if (prng.chance(0.7) && !stream.writableEnded && !socket.destroyed) socket.resetAndDestroy();
  stream.destroy();
}

async function cutConnections(targets: readonly Target[], cases: number): Promise<void> {
  for (let first = 0; first < cases; first += CASES_AT_ONCE) {
    const prngs = Array.from({ length: CASES_AT_ONCE }, (_, at) => new Prng(`${seed}/${first + at}`));
    await Promise.all(prngs.map((prng) => cutConnection(prng, prng.pick(targets)))).catch((cause) => {
      throw new Error(`a case from ${first} on failed: ${replay}`, { cause });
    });
  }
}

/** A member whose client port and metrics port serve both TLS and plain text. */
async function startMember(t: TestContext) {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("member");
  const [metricsPort = 0] = await freePorts(1);
  const bothSchemes = (url: string): string => `${url},${url.replace("http:", "https:")}`;
  const metricsUrls = bothSchemes(`http://127.0.0.1:${metricsPort}`);
  const flags = [`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--listen-metrics-urls=${metricsUrls}`];
  const cluster = await Cluster.create({ product: "keelson", flags });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  member.addFlags("--listen-client-urls", bothSchemes(member.clientUrl));
  member.start();
  await member.ready();
  const ports = { client: portOf(member.clientUrl), peer: portOf(member.peerUrl), metrics: metricsPort };
  return { member, ports, ca: authority.ca };
}

const portOf = (url: string): number => Number(new URL(url).port);
const roundTrip = (url: string) => async () => (await fetch(url, { method: "HEAD" })).status;

test(`a member survives connections that are cut at any byte, without internal errors (${replay})`, async (t) => {
  const { member, ports, ca } = await startMember(t);
  const settle = roundTrip(`${member.clientUrl}/version`);
  const plain = [ports.client, ports.client, ports.client, ports.peer, ports.metrics].map((port) => ({ port, settle }));
  const secure = [ports.client, ports.client, ports.metrics].map((port) => ({ port, ca, settle }));
  await cutConnections([...plain, ...secure], CASES);
  await member.ready();
  assert.equal(await member.stop(), 0);
  assert.deepEqual(member.log.match(/^.*("level":"(error|fatal)"|Warning:).*$/gm) ?? [], []);
});

test(`the page server survives connections that are cut at any byte (${replay})`, async (t) => {
  const site = await serveSite({ page: "trace.html", files: [import.meta.filename] });
  t.after(() => site.close());
  const settle = roundTrip(site.url);
  await cutConnections([{ port: portOf(site.url), settle }], CASES / 10);
  assert.equal(await settle(), 200);
});
