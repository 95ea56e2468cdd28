import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import test, { type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../base/index.ts";
import type { AppendEntries } from "../raft/index.ts";
import { NEWEST_VERSION, type PeerMessage, type StoreChunk } from "../replica/index.ts";
import { ClusterSecret } from "./peers/cluster-secret.ts";
import { bodyOf, FrameReader, frameOf } from "./peers/frames.ts";
import {
  type Opening,
  PING,
  PREAMBLE,
  readChallenge,
  writeHello,
  writeHelloAnswer,
  writeProof,
} from "./peers/hello.ts";
import { encodeMessage } from "./peers/message-codec.ts";
import { type PeerSockets, TCP_SOCKETS } from "./peers/sockets.ts";
import { TcpTransport, type TransportOptions } from "./tcp-transport.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const LOCALHOST = "127.0.0.1";

interface Member {
  readonly transport: TcpTransport;
  readonly url: string;
  readonly received: PeerMessage[];
  readonly log: string[];
}

async function start(t: TestContext, id: string, options: Partial<TransportOptions> = {}): Promise<Member> {
  const received: PeerMessage[] = [];
  const log: string[] = [];
  const transport = await TcpTransport.listen({
    clusterId: 0xcdf818194e3a8c32n,
    memberId: id,
    listen: [{ host: LOCALHOST, port: 0 }],
    onMessage: (message) => {
      received.push(message);
      return undefined;
    },
    log: (_, text) => log.push(text),
    ...options,
  });
  t.after(() => transport.close());
  return { transport, url: `http://${LOCALHOST}:${transport.addresses[0]?.port}`, received, log };
}

/** Waits for something that happens in its own time; how long that takes is no part of the test. */
async function until(what: string, condition: () => boolean): Promise<void> {
  for (let waits = 0; !condition(); waits++) {
    assert.ok(waits < 2000, `it never happens: ${what}`);
    await sleep(5);
  }
}

function heartbeat(from: string, to: string, round: number, bytes = 0): AppendEntries {
  const entries =
    bytes === 0 ? [] : [{ index: 1, term: 1, type: "command" as const, command: new Uint8Array(bytes).fill(7) }];
  const place = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };
  return { type: "AppendEntries", from, to, term: 1, ...place, entries, sentAt: 0.5, round, replyWanted: true };
}

function chunk(from: string, to: string, sequence: number): StoreChunk {
  return {
    type: "StoreChunk",
    from,
    to,
    term: 1,
    stream: 1,
    sequence,
    chunk: new Uint8Array(65_536),
    appliedIndex: 9,
    isLast: false,
  };
}

async function connected(one: Member, peer: string): Promise<void> {
  const isCalled = (): boolean => one.log.some((line) => line.startsWith(`connected to peer ${peer}`));
  await until(`a connection to ${peer}`, () => isCalled() && one.transport.activeSince(peer) !== undefined);
}

test("messages arrive whole and in order, both ways, and are counted", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(
    new Map([
      ["a", [a.url]],
      ["b", [b.url]],
    ]),
  );
  b.transport.setPeers(
    new Map([
      ["a", [a.url]],
      ["b", [b.url]],
    ]),
  );
  await connected(a, "b");
  await connected(b, "a");
  const sent = Array.from({ length: 500 }, (_, round) => heartbeat("a", "b", round, round * 40));
  for (let from = 0; from < 500; from += 50) a.transport.send(sent.slice(from, from + 50));
  b.transport.send([{ type: "TimeoutNow", from: "b", to: "a", term: 3 }]);
  await until("everything arrives", () => b.received.length === 500 && a.received.length === 1);
  assert.deepEqual(a.received, [{ type: "TimeoutNow", from: "b", to: "a", term: 3 }]);
  assert.deepEqual(
    b.received.map((message) => message.type === "AppendEntries" && message.round),
    sent.map((_, round) => round),
  );
  const counted = a.transport.statistics().get("b");
  assert.equal(counted?.sentMessages, 500);
  assert.ok((counted?.sentBytes ?? 0) > 500 * 499 * 20);
  assert.equal(b.transport.statistics().get("a")?.receivedMessages, 500);
});

test("a connection to a peer is logged with etcd's words, which start scripts wait for", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  b.transport.setPeers(new Map([["a", [a.url]]]));
  await connected(a, "b");
  assert.match(a.log.join("\n"), /established TCP streaming connection with remote peer/);
});

test("a network that resets all connections again and again is no death; a peer that ends is one", async (t) => {
  const accepted: net.Socket[] = [];
  const sockets: PeerSockets = {
    ...TCP_SOCKETS,
    listen: (address, accept) =>
      TCP_SOCKETS.listen(address, (socket) => {
        accepted.push(socket);
        accept(socket);
      }),
  };
  const dead: string[] = [];
  const answering: string[] = [];
  const options = {
    sockets,
    onDied: (peer: string) => dead.push(peer),
    onRoundTrip: (peer: string) => answering.push(peer),
  };
  const [a, b] = [await start(t, "a", options), await start(t, "b", options)];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  b.transport.setPeers(new Map([["a", [a.url]]]));
  const areConnectedSince = (time: number): boolean =>
    accepted.length >= 4 && [a.transport.activeSince("b"), b.transport.activeSince("a")].every((at = 0) => at > time);
  for (let [flaps, resetAt] = [0, 0]; ; flaps++) {
    await until("both are connected again", () => areConnectedSince(resetAt));
    if (flaps === 8) break;
    resetAt = performance.now();
    for (const socket of accepted.splice(0)) if (!socket.destroyed) socket.resetAndDestroy();
  }
  assert.deepEqual(dead, []);
  // An answer of b shows that a's own connection is accepted, not only the one that b made.
  answering.length = 0;
  await until("b answers a ping", () => answering.includes("b"));
  b.transport.close();
  await until("the death is noticed", () => dead.length > 0);
  assert.deepEqual(dead, ["b"]);
});

test("members on one machine can use Unix sockets", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "keelson-sockets-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const socketFile = path.join(directory, "b.sock");
  const [a, b] = [await start(t, "a"), await start(t, "b", { listen: [{ host: "", port: 0, socketFile }] })];
  a.transport.setPeers(new Map([["b", [`unix://${socketFile}`]]]));
  await connected(a, "b");
  a.transport.send([heartbeat("a", "b", 1)]);
  await until("it arrives", () => b.received.length === 1);
});

test("what cannot be sent is dropped and counted; a peer that comes back is found again", async (t) => {
  const a = await start(t, "a");
  const first = await start(t, "b");
  const port = first.transport.addresses[0]?.port ?? 0;
  a.transport.setPeers(new Map([["b", [first.url]]]));
  a.transport.send([heartbeat("a", "nobody", 1)]);
  assert.equal(a.transport.statistics().get("nobody")?.droppedMessages, 1);
  await connected(a, "b");
  first.transport.close();
  await until("the loss is noticed", () => a.transport.activeSince("b") === undefined);
  a.transport.send([VOTE]);
  assert.ok((a.transport.statistics().get("b")?.droppedMessages ?? 0) >= 1);
  assert.match(a.log.join("\n"), /lost the connection to peer b: /);
  const again = await start(t, "b", { listen: [{ host: LOCALHOST, port }] });
  await connected(a, "b");
  a.transport.send([heartbeat("a", "b", 2)]);
  await until("a message arrives", () => again.received.length > 0);
});

test("a peer can move to another address, and leave", async (t) => {
  const [a, old, moved] = [await start(t, "a"), await start(t, "b"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [old.url]]]));
  await connected(a, "b");
  a.transport.setPeers(new Map([["b", [moved.url]]]));
  await until("messages reach the new place", () => {
    a.transport.send([heartbeat("a", "b", 1)]);
    return moved.received.length > 0;
  });
  a.transport.setPeers(new Map());
  assert.equal(a.transport.activeSince("b"), undefined);
});

test("a peer with several addresses is reached at the one that answers", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:1`, b.url]]]));
  await connected(a, "b");
});

test("another cluster, another member, a removed one: refused on both sides with one clear line", async (t) => {
  const [a, other] = [await start(t, "a"), await start(t, "b", { clusterId: 5n })];
  const removed = { refusal: "member a was removed", reason: "removed" } as const;
  const strict = await start(t, "c", { refuses: (from) => (from === "a" ? removed : undefined) });
  a.transport.setPeers(
    new Map([
      ["b", [other.url]],
      ["c", [strict.url]],
      ["d", [strict.url]],
    ]),
  );
  const lines = (member: Member): string => member.log.join("\n");
  await until("all three are refused", () => a.log.length >= 3);
  assert.match(
    lines(a),
    /cannot connect to peer b: it refuses: this is a member of cluster 5, not of cdf818194e3a8c32/,
  );
  assert.match(lines(a), /cannot connect to peer c: it refuses: member a was removed/);
  assert.match(lines(a), /cannot connect to peer d: it refuses: this is member c, not d/);
  assert.match(lines(other), /refused a connection from 127.0.0.1:\d+, member a: this is a member of cluster 5/);
  await sleep(200);
  assert.equal(a.log.length, 3, "the same problem is told once");
});

test("a peer that is starting is tried again, without a word in the logs", async (t) => {
  let isStarting = true;
  const [a, b] = [await start(t, "a"), await start(t, "b", { isStarting: () => isStarting })];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  await until("it is refused", () => (a.transport.statistics().get("b")?.sendFailures ?? 0) >= 2);
  isStarting = false;
  await connected(a, "b");
  assert.deepEqual([a.log.length, b.log.length], [1, 0], a.log.join());
});

test("what doesn't fit into the queue is dropped and counted", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  await connected(a, "b");
  const piece = chunk("a", "b", 0);
  a.transport.send(Array.from({ length: 1100 }, () => piece));
  const dropped = a.transport.statistics().get("b")?.droppedMessages ?? 0;
  assert.ok(dropped > 0 && dropped < 100, String(dropped));
});

/** A proxy in front of a member. Each direction of a connection passes at most 64 KiB per 2 ms. Returns its URL. */
async function narrowLinkTo(t: TestContext, { url }: Member): Promise<string> {
  const proxy = net.createServer((socket) => {
    const onward = net.connect(Number(new URL(url).port), LOCALHOST);
    for (const [from, to] of [[socket, onward] as const, [onward, socket] as const]) {
      from.on("error", () => undefined).on("close", () => to.destroy());
      from.on("data", (bytes) => {
        to.write(bytes);
        from.pause();
        setTimeout(() => from.resume(), 2);
      });
      t.after(() => from.destroy());
    }
  });
  t.after(() => proxy.close());
  await once(proxy.listen(0, LOCALHOST), "listening");
  return `http://${LOCALHOST}:${(proxy.address() as net.AddressInfo).port}`;
}

/** Waits until both lanes from a to b carry messages, and forgets those messages. */
async function bothLanes(a: Member, b: Member): Promise<void> {
  for (const message of [VOTE, heartbeat("a", "b", 0)]) {
    const sent = (): number => a.transport.statistics().get("b")?.sentMessages ?? 0;
    const before = sent();
    await until("a lane is open", () => {
      if (sent() === before) a.transport.send([message]);
      return sent() > before && b.received.length === sent();
    });
  }
  b.received.length = 0;
}

const VOTE = { type: "RequestVoteResponse", from: "a", to: "b", term: 1, voteGranted: true } as const;
const NOWHERE = `http://${LOCALHOST}:1`;

for (const isCallable of [true, false]) {
  const peer = isCallable ? "a peer" : "a peer that can't be called";
  test(`on a full link to ${peer}, heartbeats and votes overtake, and no connection is given up`, async (t) => {
    const [a, b] = [await start(t, "a", { pingIntervalMs: 20 }), await start(t, "b", { pingIntervalMs: 20 })];
    a.transport.setPeers(new Map([["b", [isCallable ? await narrowLinkTo(t, b) : NOWHERE]]]));
    if (!isCallable) b.transport.setPeers(new Map([["a", [await narrowLinkTo(t, a)]]]));
    await bothLanes(a, b);
    const forwarded = { from: "a", to: "b", term: 1, incarnation: 1, batch: 1, proposals: [] };
    // More than the kernel's buffers hold, and many ping intervals long.
    const bulk = [heartbeat("a", "b", 1, 16_000_000), chunk("a", "b", 0), heartbeat("a", "b", 2)];
    a.transport.send([...bulk, { type: "ProposalsForwarded", ...forwarded }]);
    a.transport.send([{ ...heartbeat("a", "b", 3), mayOvertake: true }, VOTE]);
    const hangUps = () => [...a.log, ...b.log].filter((line) => /^(lost|closed) the connection/.test(line));
    await until("everything arrives", () => b.received.length === 6 || hangUps().length > 0);
    assert.deepEqual(hangUps(), []);
    assert.deepEqual(
      b.received.map((message) => (message.type === "AppendEntries" ? message.round : message.type)),
      [3, "RequestVoteResponse", 1, "StoreChunk", 2, "ProposalsForwarded"],
    );
  });
}

test("entries that began on the peer's connection stay in order when the peer can be called again", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [NOWHERE]]]));
  b.transport.setPeers(new Map([["a", [await narrowLinkTo(t, a)]]]));
  await bothLanes(a, b);
  a.transport.send([heartbeat("a", "b", 0, 4_000_000)]);
  a.transport.setPeers(new Map([["b", [b.url]]]));
  let last = 0;
  await until("the entry arrives", () => {
    a.transport.send([heartbeat("a", "b", ++last)]);
    return b.received.length > 0;
  });
  assert.equal(b.received[0]?.type === "AppendEntries" && b.received[0].round, 0);
});

/** Calls `member` as "b" on the urgent lane, as a program of `version` would. */
function callAs(t: TestContext, { url }: Member, version: number): net.Socket {
  const socket = net.connect(Number(new URL(url).port), LOCALHOST).on("error", () => undefined);
  t.after(() => socket.destroy());
  socket.write(Buffer.concat([PREAMBLE, helloFrame(undefined, version)]));
  return socket;
}

test("a peer of version 3 that can't be called gets entries over its only connection", async (t) => {
  const a = await start(t, "a", { clusterId: 1n });
  a.transport.setPeers(new Map([["b", [NOWHERE]]]));
  const reader = new FrameReader();
  const bodies: Uint8Array[] = [];
  callAs(t, a, 3).on("data", (bytes) => bodies.push(...reader.push(bytes)));
  await until("it is accepted", () => bodies.length === 1);
  const entry = heartbeat("a", "b", 1, 100);
  a.transport.send([entry]);
  await until("the entry arrives", () => bodies.length === 2);
  assert.deepEqual(Buffer.from(bodies[1] ?? []), bodyOf(frameOf((writer) => encodeMessage(writer, entry))));
});

test("a caller that pings without reading is disconnected", async (t) => {
  const a = await start(t, "a", { clusterId: 1n });
  const socket = callAs(t, a, NEWEST_VERSION);
  const ping = frameOf((writer) => {
    writer.uint8(PING);
    writer.float64(0);
  });
  await until("it is disconnected", () => {
    socket.write(Buffer.concat(Array(10_000).fill(ping)));
    return a.log.length > 0;
  });
  assert.equal(a.log[0], "closed the connection from peer b: it doesn't read the answers to its pings");
});

test("entries of a peer that has died are discarded: they would make it look alive", async (t) => {
  const died: string[] = [];
  const [a, b] = [await start(t, "a"), await start(t, "b", { onDied: (peer) => died.push(peer) })];
  a.transport.setPeers(new Map([["b", [await narrowLinkTo(t, b)]]]));
  await bothLanes(a, b);
  b.transport.setPeers(new Map([["a", [a.url]]]));
  await connected(b, "a");
  a.transport.send(Array.from({ length: 200 }, (_, round) => heartbeat("a", "b", round, 60_000)));
  await until("entries are arriving", () => b.received.length > 0);
  a.transport.close();
  await until("the death is noticed", () => died.length > 0);
  const before = b.received.length;
  await sleep(20);
  assert.equal(b.received.length, before);
});

test("the round trip is measured; a peer that falls silent is given up", async (t) => {
  const trips: number[] = [];
  const a = await start(t, "a", { pingIntervalMs: 20, onRoundTrip: (_, seconds) => trips.push(seconds) });
  const b = await start(t, "b");
  a.transport.setPeers(new Map([["b", [b.url]]]));
  await until("three round trips", () => trips.length >= 3);
  assert.ok(trips.every((seconds) => seconds >= 0 && seconds < 60));
  // Somebody who greets as b does and then says nothing, as one who is stopped or behind a cut wire.
  const silent = net.createServer((socket) => {
    let isGreeted = false;
    const onward = net.connect(Number(new URL(b.url).port), LOCALHOST);
    t.after(() => onward.destroy());
    socket.on("error", () => undefined).on("data", (bytes) => onward.write(bytes));
    onward.on("data", (bytes) => {
      if (!isGreeted) socket.write(bytes);
      isGreeted = true;
    });
  });
  t.after(() => silent.close());
  await new Promise<void>((resolve) => silent.listen(0, LOCALHOST, resolve));
  const address = silent.address();
  assert.ok(typeof address === "object" && address !== null);
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:${address.port}`]]]));
  await until("the silence is noticed", () => a.log.some((line) => line.includes("it stopped answering")));
});

test("a member that does not support the cluster version is refused, and both sides say why", async (t) => {
  const heard: [string, number][] = [];
  const a = await start(t, "a", { onVersion: (peer, version) => heard.push([peer, version]) });
  const b = await start(t, "b");
  a.transport.setPeers(new Map([["b", [b.url]]]));
  b.transport.setPeers(new Map([["a", [a.url]]]));
  await connected(a, "b");
  await connected(b, "a");
  assert.deepEqual(heard, Array(heard.length).fill(["b", NEWEST_VERSION]));
  a.transport.setClusterVersion(NEWEST_VERSION + 1);
  const why = new RegExp(
    `the cluster has version ${NEWEST_VERSION + 1}, the refused member supports version ${NEWEST_VERSION} only: start that member with a newer program`,
  );
  await until("both sides say why", () => why.test(a.log.join()) && why.test(b.log.join()));
  // The line may be there before the other side's connection has closed.
  const areApart = () => a.transport.activeSince("b") === undefined && b.transport.activeSince("a") === undefined;
  await until("no connection is left", areApart);
});

test(`hostile bytes close their connection and nothing else (KEELSON_SEED=${seed})`, async (t) => {
  const random = new Prng(`${seed}/transport`);
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  b.transport.setPeers(new Map([["a", [a.url]]]));
  const recorded = await recordCall(t, "a");
  for (let run = 0; run < 120; run++) {
    const bytes = random.chance(0.3)
      ? Buffer.concat([
          random.chance(0.5) ? PREAMBLE : Buffer.alloc(0),
          Buffer.from(Array.from({ length: 200 }, () => random.integer({ from: 0, to: 255 }))),
        ])
      : Buffer.from(recorded);
    for (let flips = random.integer({ from: 0, to: 3 }); flips > 0; flips--) {
      const at = random.integer({ from: 0, to: bytes.length - 1 });
      bytes[at] = (bytes[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
    }
    const socket = net.connect(Number(new URL(a.url).port), LOCALHOST);
    socket.on("error", () => undefined).on("data", () => undefined);
    socket.end(bytes.subarray(0, random.integer({ from: 1, to: bytes.length })));
    await new Promise((resolve) => socket.on("close", resolve));
  }
  for (const message of a.received) assert.equal(message.type, "AppendEntries", "only what was recorded can arrive");
  const before = a.received.length;
  await connected(b, "a");
  await until("a true message arrives", () => {
    b.transport.send([heartbeat("b", "a", 1)]);
    return a.received.length > before;
  });
});

/** What a member sends first to the peer `to`: preamble, hello, and after the answer a message. */
async function recordCall(t: TestContext, to: string): Promise<Buffer> {
  const real = await start(t, to);
  const caller = await start(t, "b");
  const calls: Buffer[][] = [];
  const proxy = net.createServer((socket) => {
    const said: Buffer[] = [];
    calls.push(said);
    const onward = net.connect(Number(new URL(real.url).port), LOCALHOST);
    socket.on("data", (bytes) => {
      said.push(bytes);
      onward.write(bytes);
    });
    onward.on("data", (bytes) => socket.write(bytes));
    for (const each of [socket, onward]) each.on("error", () => undefined);
    t.after(() => {
      socket.destroy();
      onward.destroy();
    });
  });
  t.after(() => proxy.close());
  await new Promise<void>((resolve) => proxy.listen(0, LOCALHOST, resolve));
  const address = proxy.address();
  assert.ok(typeof address === "object" && address !== null);
  caller.transport.setPeers(new Map([[to, [`http://${LOCALHOST}:${address.port}`]]]));
  await connected(caller, to);
  caller.transport.send([heartbeat("b", to, 1, 500)]);
  await until("the message was recorded", () => real.received.length === 1);
  return calls.map((said) => Buffer.concat(said)).reduce((one, other) => (one.length > other.length ? one : other));
}

test(`with a secret, only the right proof gets a message accepted (KEELSON_SEED=${seed})`, async (t) => {
  const random = new Prng(`${seed}/proofs`);
  const secret = new ClusterSecret(["the secret of this cluster"], { isRequired: true });
  const a = await start(t, "a", { clusterId: 1n, secret: () => secret });
  const proven: number[] = [];
  let earlier: Buffer = Buffer.alloc(0);
  for (let round = 0; round < 200; round++) {
    const { socket, closed, parts, theirs } = await challenged(a, random);
    const right = secret.prove({ role: "caller", parts });
    const wrongProofs = [
      theirs,
      earlier,
      new ClusterSecret(["that of another cluster"], { isRequired: true }).prove({ role: "caller", parts }),
      secret.prove({ role: "asking", parts }),
      secret.prove({ role: "caller", parts: parts.map((part, at) => (at === 0 ? flipped(part, random) : part)) }),
      flipped(right, random),
      right.subarray(0, random.integer({ from: 0, to: right.length - 1 })),
      Buffer.concat([right, randomBytes(random, 1)]),
    ];
    // Mostly whole frames with right checksums, so that they reach the check of the proof.
    const wrongFrames = [
      ...wrongProofs.map(proofFrame),
      flipped(proofFrame(right), random),
      helloFrame(undefined),
      frameOf((writer) => writeHelloAnswer(writer, { version: NEWEST_VERSION })),
      randomBytes(random, 41),
    ];
    const isRight = round % 10 === 0;
    if (isRight) proven.push(round);
    const count = random.integer({ from: 0, to: 3 });
    const frames = isRight ? [proofFrame(right)] : Array.from({ length: count }, () => random.pick(wrongFrames));
    // There is one attempt: the right proof comes too late after a wrong one.
    if (round % 10 === 5) frames.splice(0, frames.length, proofFrame(theirs), proofFrame(right));
    socket.end(Buffer.concat([...frames, frameOf((writer) => encodeMessage(writer, heartbeat("b", "a", round)))]));
    await closed;
    earlier = right;
  }
  assert.deepEqual(
    a.received.map((message) => message.type === "AppendEntries" && message.round),
    proven,
  );
});

/** Calls member "a" as "b", up to the challenge. `parts`: what the proofs cover; `theirs`: the proof of the called member. */
async function challenged({ url }: Member, random: Prng) {
  const socket = net.connect(Number(new URL(url).port), LOCALHOST).on("error", () => undefined);
  const closed = new Promise((resolve) => socket.on("close", resolve));
  // The same few openings recur, so only the called member's random bytes make an earlier proof wrong.
  const hello = helloFrame({
    random: Buffer.alloc(32, random.integer({ from: 0, to: 1 })),
    isBound: random.chance(0.5),
  });
  socket.write(Buffer.concat([PREAMBLE, hello]));
  const reader = new FrameReader();
  let body: Uint8Array | undefined;
  while (body === undefined) [body] = reader.push((await once(socket, "data"))[0]);
  const challenge = readChallenge(body);
  assert.ok(challenge !== undefined);
  return { socket, closed, parts: [bodyOf(hello), challenge.random, new Uint8Array(0)], theirs: challenge.proof };
}

function helloFrame(opening: Opening | undefined, versionMax = NEWEST_VERSION): Buffer {
  const versions = { versionMin: 1, versionMax };
  return frameOf((writer) =>
    writeHello(writer, { clusterId: 1n, from: "b", to: "a", lane: "urgent", ...versions, opening }),
  );
}

function proofFrame(proof: Uint8Array): Buffer {
  return frameOf((writer) => writeProof(writer, proof));
}

function randomBytes(random: Prng, length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => random.integer({ from: 0, to: 255 })));
}

/** A copy that differs in one bit. */
function flipped(bytes: Uint8Array, random: Prng): Buffer {
  const copy = Buffer.from(bytes);
  const at = random.integer({ from: 0, to: copy.length - 1 });
  copy[at] = (copy[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
  return copy;
}

test("HTTP on the peer port is handed on; without a handler it is closed", async (t) => {
  const server = http.createServer((request, response) => response.end(`you asked for ${request.url}`));
  const a = await start(t, "a", { onHttp: (socket) => server.emit("connection", socket) });
  const answer = await fetch(`${a.url}/members`);
  assert.equal(await answer.text(), "you asked for /members");
  server.closeAllConnections();
  const b = await start(t, "b");
  await assert.rejects(fetch(`${b.url}/members`));
});

test("an occupied address is one clear line", async (t) => {
  const a = await start(t, "a");
  const port = a.transport.addresses[0]?.port ?? 0;
  await assert.rejects(start(t, "b", { listen: [{ host: LOCALHOST, port }] }), {
    name: "ListenError",
    message: `cannot listen on 127.0.0.1:${port} for peers: the address is already in use`,
  });
});

test("a member that can call its peers, but cannot be called, gets everything over its own connection", async (t) => {
  const [a, hidden] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:1`]]]));
  hidden.transport.setPeers(new Map([["a", [a.url]]]));
  await until("both can send", () => [a, hidden].every((member, at) => member.transport.activeSince("ba"[at] ?? "")));
  await bothLanes(a, hidden);
  a.transport.send([heartbeat("a", "b", 1, 100_000), chunk("a", "b", 1)]);
  hidden.transport.send([heartbeat("b", "a", 2)]);
  await until("both hear each other", () => hidden.received.length === 2 && a.received.length === 1);
  assert.deepEqual(
    hidden.received.map(({ type, from, to }) => [type, from, to]),
    [
      ["AppendEntries", "a", "b"],
      ["StoreChunk", "a", "b"],
    ],
  );
  hidden.transport.close();
  await until("the loss is noticed", () => a.transport.activeSince("b") === undefined);
});

test("close() leaves nothing open, also if a peer answers a connection attempt just then", async (t) => {
  const greeted = Promise.withResolvers<net.Socket>();
  const peer = net.createServer((socket) => socket.once("data", () => greeted.resolve(socket)));
  await new Promise<void>((resolve) => peer.listen(0, LOCALHOST, resolve));
  t.after(() => peer.close());
  const address = peer.address();
  assert.ok(typeof address === "object" && address !== null);
  const timers = (): number => process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;
  const before = timers();
  const a = await start(t, "a");
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:${address.port}`]]]));
  const socket = await greeted.promise;
  const closed = new Promise((resolve) => socket.on("error", () => undefined).on("close", resolve));
  a.transport.close();
  socket.write(frameOf((writer) => writeHelloAnswer(writer, { version: 1 })));
  await closed;
  await sleep(10);
  assert.ok(timers() <= before); // one of an earlier test may have ended meanwhile
});

test("callers that do not say who they are keep no member out", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  const port = a.transport.addresses[0]?.port ?? 0;
  const silent = Array.from({ length: 300 }, () => net.connect(port, LOCALHOST).on("error", () => undefined));
  t.after(() => {
    for (const socket of silent) socket.destroy();
  });
  await until("all have connected, or were sent away", () => silent.every(({ connecting }) => !connecting));
  b.transport.setPeers(new Map([["a", [a.url]]]));
  await connected(b, "a");
  assert.ok(
    silent.some(({ destroyed }) => !destroyed),
    "they still hold what they can",
  );
});

test("a peer that has ended is noticed", async (t) => {
  const died: string[] = [];
  const [a, b] = [await start(t, "a", { onDied: (peer) => died.push(peer) }), await start(t, "b")];
  const both = new Map([
    ["a", [a.url]],
    ["b", [b.url]],
  ]);
  a.transport.setPeers(both);
  b.transport.setPeers(both);
  await connected(a, "b");
  await connected(b, "a");
  assert.deepEqual(died, []);
  b.transport.close();
  await until("the end of b is noticed", () => died.length > 0);
  assert.deepEqual(died, ["b"]);
});
