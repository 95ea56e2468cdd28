// Members on links that need longer than an election timeout for one put.
import assert from "node:assert/strict";
import { Transform } from "node:stream";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { Cluster } from "../etcd/cluster/cluster.ts";

const VALUE_BYTES = 1_400_000;
/** The value needs 3 s. */
const BYTES_PER_MS = 460;

test("a put that fills the links for longer than an election timeout costs no election, and is sent once", async (t) => {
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
  for (const member of cluster.members) member.start();
  await Promise.all(cluster.members.map((member) => member.ready()));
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
