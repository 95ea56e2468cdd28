// SIGTERM must stop a member in every phase, regardless of what its peers do.
import assert from "node:assert/strict";
import { rmSync, symlinkSync } from "node:fs";
import net from "node:net";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { encodeFrame } from "../../../src/db/adapters/peers/frames.ts";
import { PREAMBLE, writeHelloAnswer } from "../../../src/db/adapters/peers/hello.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { portOf } from "../../support/cluster/ports.ts";
import { runKeelson } from "../../support/run-program.ts";

interface SilentPeer {
  readonly url: string;
  /** Resolves when anything has arrived. */
  readonly reached: Promise<void>;
  /** Resolves when a member has connected and started the peer handshake. */
  readonly called: Promise<void>;
  /** Accepts the handshake of every member that has connected. */
  answer(): void;
}

/** Starts a fake peer that accepts connections, but does not respond until `answer` is called. */
async function silentPeer(t: TestContext): Promise<SilentPeer> {
  const reached = Promise.withResolvers<void>();
  const called = Promise.withResolvers<void>();
  const sockets = new Set<net.Socket>();
  const server = net.createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.on("data", (bytes: Buffer) => {
      reached.resolve();
      if (bytes.indexOf(PREAMBLE) === 0) called.resolve();
    });
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const welcome = encodeFrame((bytes) => writeHelloAnswer(bytes, { version: 1 }));
  return {
    url: `http://127.0.0.1:${portOf(server)}`,
    reached: reached.promise,
    called: called.promise,
    answer: () => {
      for (const socket of sockets) socket.write(welcome);
    },
  };
}

test("a member exits on SIGTERM even if a peer completes a handshake during the shutdown", async (t) => {
  const peer = await silentPeer(t);
  const cluster = await Cluster.start({ product: "keelson" });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const add = ["member", "add", "late", "--learner", `--peer-urls=${peer.url}`, `--endpoints=${member.clientUrl}`];
  assert.equal((await runKeelson(add)).status, 0);
  await peer.called;
  member.signal("SIGTERM");
  await member.logs(/"msg":"stopped"/);
  peer.answer();
  assert.equal(await member.ended(), 0);
});

test("a member that is waiting for peers during bootstrap exits immediately on SIGTERM, and can restart", async (t) => {
  const peer = await silentPeer(t);
  const cluster = await Cluster.create({ product: "keelson" });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const alone = member.flags;
  member.addFlags(`--initial-cluster=m1=${member.peerUrl},m2=${peer.url}`);
  member.start();
  await peer.reached;
  assert.equal(await member.stop(), 0);
  assert.match(member.log, /"msg":"stopped during startup"/);
  member.flags = alone;
  member.start();
  await member.ready();
});

test("a removed member stops cleanly while its data directory is being deleted", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 2, flags: ["--strict-reconfig-check=false"] });
  const member = cluster.member(1);
  await using client = new Client({ endpoints: [cluster.member(0).clientUrl] });
  const id = (await client.cluster.members()).find(({ peerUrls }) => peerUrls.includes(member.peerUrl))?.id;
  assert.ok(id !== undefined);
  const inData = (name: string): string => path.join(member.dataDir, "member", name);
  for (const name of ["wal", "store"]) rmSync(inData(name), { recursive: true });
  // Makes the write that records the removal fail with ENOENT.
  symlinkSync(inData("wal/gone"), inData("identity.json.new"));
  await client.cluster.remove(id);
  assert.equal(await member.ended(), 0);
  await member.logs(/ENOENT/);
  assert.doesNotMatch(member.log, /"level":"(fatal|error)"/);
});

/** Deletes the data directory of a follower, and writes until it needs a new file. */
async function loseDirectory(t: TestContext, flags: readonly string[]) {
  const cluster = await Cluster.start({ product: "keelson", size: 3, flags });
  t.after(() => cluster.stop());
  const leader = await cluster.leader();
  const member = cluster.member((leader + 1) % 3);
  const client = new Client({ endpoints: [cluster.member(leader).clientUrl], requestTimeoutMs: 60_000 });
  t.after(() => client.close());
  const id = (await client.cluster.members()).find(({ peerUrls }) => peerUrls.includes(member.peerUrl))?.id;
  assert.ok(id !== undefined);
  rmSync(member.dataDir, { recursive: true, maxRetries: 10 });
  while (!member.log.includes("ENOENT")) await client.put("a", new Uint8Array(1_000_000));
  return { member, remove: () => client.cluster.remove(id) };
}

test("a member whose data directory is deleted before it learns of its removal stops cleanly", async (t) => {
  const { member, remove } = await loseDirectory(t, ["--election-timeout=10000", "--strict-reconfig-check=false"]);
  await remove();
  assert.equal(await member.ended(), 0);
  await member.logs(/permanently removed/);
  assert.doesNotMatch(member.log, /"level":"(fatal|error)"/);
});

test("a member whose data directory is deleted fails if it wasn't removed", async (t) => {
  const { member } = await loseDirectory(t, []);
  assert.equal(await member.ended(), 1);
  await member.logs(/"level":"fatal".*ENOENT/);
});
