// Clients that read a large response slowly, or not at all, while a compaction is waiting.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import type { Readable } from "node:stream";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type DescMethod, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { KV } from "../../../src/protocol/etcd/proto/index.ts";
import { messagePrefixOf } from "../../../src/protocol/http2/index.ts";
import { type ServedMember, serveMember } from "../../support/memory-host.ts";

const TRANSPORTS = ["gRPC", "JSON over HTTP/2", "JSON over HTTP/1.1"] as const;
const VALUE = new Uint8Array(1_000_000);
const KEYS = 12;
const RANGE = { key: btoa("k"), range_end: btoa("l") };
/** Longer than a stalled client may block an urgent compaction. */
const LONG_MS = 4500;

interface Download {
  readonly body: Readable;
  /** Reads the rest. Resolves with "complete", "aborted" or the gRPC status of a failure. */
  finish(): Promise<string>;
}

async function filledMember(): Promise<ServedMember> {
  const served = await serveMember();
  for (let at = 0; at < KEYS; at++)
    await served.member.execute({ type: "put", request: { key: Buffer.from(`k${at}`), value: VALUE } });
  return served;
}

/** Makes every record of the range obsolete. */
async function startCompaction({ member }: ServedMember): Promise<void> {
  await member.execute({ type: "delete-range", request: { key: Buffer.from("k"), rangeEnd: Buffer.from("l") } });
  await member.execute({ type: "compact", revision: member.watchable.store.revision });
}

/** Waits until the records are deleted, which makes the compaction urgent. */
async function compactAll(served: ServedMember): Promise<void> {
  await startCompaction(served);
  await served.member.compacted();
}

interface Request {
  readonly transport: (typeof TRANSPORTS)[number];
  readonly method?: DescMethod;
  readonly json?: JsonObject;
  readonly userAgent?: string;
}

/** Resolves with the unread response body. */
async function send(
  t: TestContext,
  url: string,
  { transport, method = KV.method.range, json = RANGE, userAgent = "test" }: Request,
): Promise<Readable> {
  const path = transport === "gRPC" ? `/etcdserverpb.KV/${method.name}` : `/v3/kv/${method.localName}`;
  if (transport === "JSON over HTTP/1.1") {
    const [response] = await once(http.request(url + path, { method: "POST" }).end(JSON.stringify(json)), "response");
    return response;
  }
  const session = http2.connect(url).on("error", () => undefined);
  t.after(() => session.destroy());
  const type = transport === "gRPC" ? "application/grpc" : "application/json";
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": type, "user-agent": userAgent });
  const message = toBinary(method.input, fromJson(method.input, json));
  stream.end(transport === "gRPC" ? Buffer.concat([messagePrefixOf(message), message]) : JSON.stringify(json));
  await once(stream, "response");
  return stream;
}

async function download(t: TestContext, { address }: ServedMember, request: Request): Promise<Download> {
  const body = await send(t, `http://${address}`, request);
  let bytes = 0;
  body.pause().on("data", (chunk) => {
    bytes += chunk.length;
  });
  const outcome = new Promise<string>((resolve) => {
    body.on("trailers", ({ "grpc-status": status }) => status === "0" || resolve(`status ${status}`));
    body.on("error", () => resolve("aborted"));
    body.on("end", () => resolve(bytes > KEYS * VALUE.length ? "complete" : "truncated"));
  });
  return {
    body,
    finish() {
      body.resume();
      return outcome;
    },
  };
}

describe("large responses during a compaction", { concurrency: true }, () => {
  test("a stalled range from grpc-go is reset with REFUSED_STREAM, so that grpc-go retries it", {
    timeout: 50_000,
  }, async (t) => {
    await using served = await filledMember();
    const range = await download(t, served, { transport: "gRPC", userAgent: "grpc-go/1.26.0" });
    await compactAll(served);
    assert.equal(await range.finish(), "aborted");
    assert.match(String(range.body.errored), /REFUSED_STREAM/);
  });

  for (const transport of TRANSPORTS) {
    test(`${transport}: a stalled range is aborted, but a stalled transaction is not`, {
      timeout: 50_000,
    }, async (t) => {
      await using served = await filledMember();
      const range = await download(t, served, { transport });
      const success = [{ request_put: { key: btoa("a") } }, { request_range: RANGE }];
      const write = await download(t, served, { transport, method: KV.method.txn, json: { success } });
      const read = await download(t, served, { transport, method: KV.method.txn, json: { success: success.slice(1) } });
      await compactAll(served);
      assert.equal(await range.finish(), transport === "gRPC" ? "status 14" : "aborted");
      assert.deepEqual([await write.finish(), await read.finish()], ["complete", "complete"]);
    });

    test(`${transport}: a client may pause for longer during a background compaction`, async (t) => {
      await using served = await filledMember();
      const range = await download(t, served, { transport });
      await startCompaction(served);
      await sleep(LONG_MS);
      assert.equal(await range.finish(), "complete");
    });

    const skip = transport === "JSON over HTTP/1.1" && process.platform !== "linux" && "needs /proc/net/tcp";
    test(`${transport}: a client may pause before a compaction, and read slowly during it`, { skip }, async (t) => {
      await using served = await filledMember();
      const range = await download(t, served, { transport });
      await sleep(LONG_MS);
      const compacted = compactAll(served);
      for (let ms = 0; ms < LONG_MS; ms += 100) {
        range.body.read(Math.min(20_000, range.body.readableLength));
        await sleep(100);
      }
      assert.equal(await range.finish(), "complete");
      await compacted;
    });
  }
});
