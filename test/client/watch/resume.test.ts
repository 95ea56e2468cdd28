// Tests watches across lost connections. Each event must be delivered exactly once, and a revision is never split.
import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { status } from "@grpc/grpc-js";
import { Client, CompactedError, RpcError, type Watcher } from "../../../src/client/index.ts";
import { hasReliableProgress } from "../../../src/client/watch/progress.ts";
import { FakeMember, type WatchStream } from "../fake-member.ts";

/** An event of the key k at a revision. */
const at = (modRevision: bigint) => ({ kv: { key: Buffer.from("k"), modRevision } });

/** Starts a fake member that handles its nth watch stream with `plays[n]`, and records each start revision. */
async function memberPlaying(...plays: readonly ((stream: WatchStream) => void)[]) {
  const starts: bigint[] = [];
  const member = await FakeMember.start({
    watch: (stream) => {
      const { requestUnion } = stream.request;
      assert.equal(requestUnion.case, "createRequest");
      starts.push(requestUnion.value?.startRevision ?? -1n);
      plays[starts.length - 1]?.(stream);
    },
  });
  return { member, starts };
}

/** Returns the revisions of the first `count` events, grouped by response. */
async function revisions(watcher: Watcher, count: number): Promise<readonly (readonly number[])[]> {
  const groups: number[][] = [];
  for await (const { events } of watcher) {
    groups.push(events.map(({ kv }) => kv.modRevision));
    if (groups.flat().length >= count) break;
  }
  return groups;
}

test("an undecodable watch response fails the watch without crashing the process", async (t) => {
  const server = http2.createServer();
  t.after(() => server.close());
  server.on("stream", (stream: http2.ServerHttp2Stream) => {
    stream.respond({ "content-type": "application/grpc" });
    stream.write(Buffer.from("\0\0\0\0\x03abc", "latin1"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  await using client = new Client({ endpoints: [`127.0.0.1:${port}`], requestTimeoutMs: 2000 });
  await assert.rejects(client.watch("k").ready(), { code: "internal", message: /the response cannot be decoded/ });
});

test("after a disconnect, a watch resumes at the first undelivered revision", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => {
      stream.send({ created: true, header: { revision: 10n } });
      stream.send({ header: { revision: 12n }, events: [at(11n), at(12n)] });
      stream.fail(status.UNAVAILABLE, "etcdserver: no leader");
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 15n } });
      stream.send({ header: { revision: 15n }, events: [at(13n), at(15n)] });
      stream.end();
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 16n } });
      stream.send({ header: { revision: 16n }, events: [at(16n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 5), [[11, 12], [13, 15], [16]]);
  assert.deepEqual(starts, [0n, 13n, 16n]);
});

test("a watch that begins while there is no leader waits for one, as a get does", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => stream.fail(status.UNAVAILABLE, "etcdserver: no leader"),
    (stream) => {
      stream.send({ created: true, header: { revision: 10n } });
      stream.send({ header: { revision: 11n }, events: [at(11n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 1), [[11]]);
  assert.deepEqual(starts, [0n, 0n]);
});

test("an idle watch resumes after its last progress notification, which is hidden from the application", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => {
      const { value } = stream.request.requestUnion;
      assert.ok(value !== undefined && "progressNotify" in value && value.progressNotify);
      stream.send({ created: true, header: { revision: 10n } });
      stream.send({ header: { revision: 50n } });
      stream.end();
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 50n } });
      stream.send({ header: { revision: 51n }, events: [at(51n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 1), [[51]]);
  assert.deepEqual(starts, [0n, 51n]);
});

test("a watch that disconnects before its first event resumes from its creation revision", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => {
      stream.send({ created: true, header: { revision: 10n } });
      stream.end();
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 20n } });
      stream.send({ header: { revision: 20n }, events: [at(11n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 1), [[11]]);
  assert.deepEqual(starts, [0n, 11n]);
});

test("a watch drops duplicate events", async () => {
  const { member } = await memberPlaying((stream) => {
    stream.send({ created: true, header: { revision: 10n } });
    stream.send({ header: { revision: 12n }, events: [at(11n), at(12n)] });
    stream.send({ header: { revision: 13n }, events: [at(12n), at(13n)] });
    stream.send({ header: { revision: 13n }, events: [at(13n)] });
    stream.send({ header: { revision: 14n }, events: [at(14n)] });
  });
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 4), [[11, 12], [13], [14]]);
});

test("neither duplicate events nor a lagging member's progress move a watch's resume revision back", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => {
      stream.send({ created: true, header: { revision: 10n } });
      stream.send({ header: { revision: 12n }, events: [at(11n), at(12n)] });
      stream.send({ header: { revision: 12n }, events: [at(12n)] });
      stream.send({ header: { revision: 10n } });
      stream.fail(status.UNAVAILABLE, "etcdserver: no leader");
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 13n } });
      stream.send({ header: { revision: 13n }, events: [at(13n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 3), [[11, 12], [13]]);
  assert.deepEqual(starts, [0n, 13n]);
});

test("a watch reassembles fragments, and requests an incomplete response again", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => {
      stream.send({ created: true, header: { revision: 10n } });
      stream.send({ header: { revision: 11n }, fragment: true, events: [at(11n), at(11n)] });
      stream.fail(status.INTERNAL, "cut");
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 11n } });
      stream.send({ header: { revision: 11n }, fragment: true, events: [at(11n), at(11n)] });
      stream.send({ header: { revision: 11n }, fragment: true, events: [at(11n)] });
      stream.send({ header: { revision: 11n }, events: [at(11n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k"), 1), [[11, 11, 11, 11]]);
  assert.deepEqual(starts, [0n, 11n]);
});

test("hasReliableProgress accepts only etcd versions that never report progress ahead of events", () => {
  const trusted = ["3.4.25", "3.4.31", "3.5.8", "3.5.21", "3.6.0", "4.0.0"];
  assert.deepEqual(trusted.filter(hasReliableProgress), trusted);
  assert.deepEqual(["3.3.99", "3.4.23", "3.5.7", "", "unknown"].filter(hasReliableProgress), []);
});

test("a progress notification advances a watch's resume revision", async () => {
  const { member, starts } = await memberPlaying(
    (stream) => {
      stream.send({ created: true, header: { revision: 10n } });
      stream.send({ header: { revision: 50n } });
      stream.end();
    },
    (stream) => {
      stream.send({ created: true, header: { revision: 50n } });
      stream.send({ header: { revision: 51n }, events: [at(51n)] });
    },
  );
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.deepEqual(await revisions(client.watch("k", { progressNotify: true }), 1), [[], [51]]);
  assert.deepEqual(starts, [0n, 51n]);
});

test("a watch whose next revision was compacted throws, and names the oldest remaining one", async () => {
  const { member } = await memberPlaying((stream) => {
    stream.send({ created: true, header: { revision: 99n } });
    stream.send({ canceled: true, compactRevision: 42n });
  });
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  await assert.rejects(revisions(client.watch("k", { startRevision: 5 }), 1), (error) => {
    return error instanceof CompactedError && error.compactRevision === 42 && error.code === "out-of-range";
  });
});

test("a rejected watch fails with the server's reason and is not retried", async () => {
  const { member, starts } = await memberPlaying((stream) => {
    const cancelReason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    stream.send({ created: true, canceled: true, watchId: -1n, cancelReason });
  });
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  const watcher = client.watch("k");
  await assert.rejects(watcher.ready(), { code: "permission-denied", message: "etcdserver: permission denied" });
  await assert.rejects(revisions(watcher, 1), RpcError);
  assert.equal(starts.length, 1);
});

test("closing a watcher that is waiting for events ends it without an error", async () => {
  const { member } = await memberPlaying((stream) => stream.send({ created: true, header: { revision: 10n } }));
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  const watcher = client.watch("k");
  await watcher.ready();
  setImmediate(() => watcher.close());
  assert.deepEqual(await revisions(watcher, 1), []);
});

test("a watcher receives all events of a 20 MB burst", async () => {
  const value = new Uint8Array(100_000);
  const { member } = await memberPlaying((stream) => {
    stream.send({ created: true, header: { revision: 1n } });
    for (let sent = 1; sent <= 200; sent += 1) {
      stream.send({
        header: { revision: BigInt(sent + 1) },
        events: [{ kv: { modRevision: BigInt(sent + 1), value } }],
      });
    }
  });
  await using _member = member;
  await using client = new Client({ endpoints: [member.endpoint] });
  const watcher = client.watch("k");
  await watcher.ready();
  assert.equal((await revisions(watcher, 200)).flat().length, 200);
});
