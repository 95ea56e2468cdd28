// Members on links that need longer than an election timeout for one put, or that lose large packets.
import assert from "node:assert/strict";
import { Transform } from "node:stream";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, IndeterminateError } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";

const VALUE_BYTES = 1_400_000;
/** At this rate, the value takes 3 s to transfer. */
const BYTES_PER_MS = 460;
/** Simulates a packet above the path MTU: a connection drops all data from this marker onwards. */
const LOST = "too large for the path";

test("a put that saturates the links beyond the election timeout causes no election, and is sent once", async (t) => {
  const flags = ["--election-timeout=2000"];
  const cluster = await Cluster.create({ product: "keelson", size: 3, proxied: true, flags });
  t.after(() => cluster.stop());
  const received = new Map<number | undefined, number>();
  cluster.links?.intercept(
    (receiver) =>
      new Transform({
        transform(bytes: Buffer, _encoding, done) {
          received.set(receiver, (received.get(receiver) ?? 0) + bytes.length);
          setTimeout(() => done(null, bytes), bytes.length / BYTES_PER_MS);
        },
      }),
  );
  await cluster.startMembers();
  const clients = cluster.members.map(({ clientUrl }) => new Client({ endpoints: [clientUrl] }));
  t.after(() => Promise.all(clients.map((client) => client.close())));
  const leader = clients[await cluster.leader()] ?? assert.fail();
  const { raftTerm } = await leader.maintenance.status();

  await leader.put("large", new Uint8Array(VALUE_BYTES));
  // Once every member has the next put, whatever was queued before it has been counted.
  await leader.put("small", "");
  await Promise.all(clients.map((client) => client.get("small")));

  assert.equal((await leader.maintenance.status()).raftTerm, raftTerm);
  const most = Math.max(...received.values());
  assert.ok(most > VALUE_BYTES && most < 1.2 * VALUE_BYTES, `a follower received ${most} bytes`);
});

test("a leader whose large packets are lost is replaced, although its heartbeats arrive", async (t) => {
  const cluster = await Cluster.create({ product: "keelson", size: 3, proxied: true });
  t.after(() => cluster.stop());
  cluster.links?.intercept(() => {
    let isStuck = false;
    return new Transform({
      transform(bytes: Buffer, _encoding, done) {
        isStuck ||= bytes.includes(LOST);
        done(null, isStuck ? undefined : bytes);
      },
    });
  });
  await cluster.startMembers();
  const leader = new Client({ endpoints: [cluster.member(await cluster.leader()).clientUrl] });
  t.after(() => leader.close());
  const { raftTerm } = await leader.maintenance.status();

  await assert.rejects(leader.put("large", LOST), IndeterminateError);
  const isWritten = () => leader.put("small", "").then(Boolean, () => false);
  for (let attempts = 1; !(await isWritten()); attempts++) {
    assert.ok(attempts < 10, "no write is committed any more");
    await sleep(500);
  }

  assert.ok((await leader.maintenance.status()).raftTerm > raftTerm);
  assert.equal((await leader.get("large")).count, 0);
});
