// Tests servers that close connections and refuse streams, as etcd and proxies do when they restart or are overloaded.
// Node's HTTP/2 server stands in for them.
import assert from "node:assert/strict";
import http2 from "node:http2";
import { test } from "node:test";
import { fromBinary } from "@bufbuild/protobuf";
import { Client } from "../../../src/client/index.ts";
import { PutRequestSchema } from "../../../src/protocol/etcd/proto/index.ts";

/** gRPC puts a byte and a length before each message. */
const PREFIX_BYTES = 5;

/** A fake member that records puts. If `isRefused` returns true, the stream is refused without being read. */
class NodeMember implements AsyncDisposable {
  /** The values that were put. */
  readonly values: string[] = [];
  sessions = 0;
  readonly #server = http2.createServer();

  static async start(options: {
    readonly isRefused?: () => boolean;
    readonly answered?: (session: http2.Http2Session | undefined, values: number) => void;
  }): Promise<NodeMember> {
    const member = new NodeMember();
    const server = member.#server;
    server.on("session", () => (member.sessions += 1));
    server.on("stream", (stream: http2.ServerHttp2Stream) => {
      stream.on("error", () => undefined);
      if (options.isRefused?.() === true) return stream.close(http2.constants.NGHTTP2_REFUSED_STREAM);
      const chunks: Buffer[] = [];
      stream.on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("end", () => {
        const { value } = fromBinary(PutRequestSchema, Buffer.concat(chunks).subarray(PREFIX_BYTES));
        member.values.push(Buffer.from(value).toString());
        stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
        stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
        stream.end(Buffer.alloc(PREFIX_BYTES)); // an empty response
        options.answered?.(stream.session, member.values.length);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return member;
  }

  get endpoint(): string {
    const address = this.#server.address();
    assert.ok(address !== null && typeof address === "object");
    return `127.0.0.1:${address.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close();
  }
}

/** 20 workers put 10 values each; resolves with all values. */
async function putAll(client: Client): Promise<readonly string[]> {
  const workers = Array.from({ length: 20 }, async (_, worker) => {
    const values = Array.from({ length: 10 }, (__, count) => `${worker}.${count}`);
    for (const value of values) await client.put("k", value);
    return values;
  });
  return (await Promise.all(workers)).flat();
}

test("when a server closes connections with GOAWAY, every write succeeds and is applied once", async () => {
  await using member = await NodeMember.start({
    answered: (session, values) => {
      if (values % 15 === 0) session?.close();
    },
  });
  await using client = new Client({ endpoints: [member.endpoint] });
  const values = await putAll(client);
  assert.deepEqual(member.values.toSorted(), values.toSorted());
  assert.ok(member.sessions > 5, `${member.sessions} connections`);
});

test("a call is retried on the same connection after REFUSED_STREAM", async () => {
  let streams = 0;
  await using member = await NodeMember.start({ isRefused: () => ++streams % 3 === 0 });
  await using client = new Client({ endpoints: [member.endpoint] });
  const values = await putAll(client);
  assert.deepEqual(member.values.toSorted(), values.toSorted());
  assert.equal(member.sessions, 1);
});

test("a call that gets REFUSED_STREAM many times does not time out in exponential backoff", async () => {
  let streams = 0;
  await using member = await NodeMember.start({ isRefused: () => ++streams <= 30 });
  await using client = new Client({ endpoints: [member.endpoint] });
  await client.put("k", "v");
  assert.deepEqual(member.values, ["v"]);
});
