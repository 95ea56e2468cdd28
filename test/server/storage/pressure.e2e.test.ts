// Compaction under pressure and periodic compaction, with real files.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";

const MIB = 1024 * 1024;

test("compaction under pressure allows writing ten times the quota, and the files shrink afterwards", async () => {
  const flags = [`--quota-backend-bytes=${4 * MIB}`, "--auto-compaction-under-pressure"];
  await using cluster = await Cluster.start({ product: "keelson", size: 3, flags });
  await using client = new Client({ endpoints: cluster.clientUrls, requestTimeoutMs: 60_000 });
  const write = async (key: string): Promise<void> => {
    for (let count = 0; count < 80; count++) await client.put(key, Buffer.alloc(MIB / 8));
  };
  await Promise.all(["a", "b", "c", "d"].map(write));
  for (const key of ["a", "b", "c", "d"]) await client.delete(key);
  await client.compact((await client.put("e", "")).header.revision);
  for (const member of cluster.members) {
    await using own = new Client({ endpoints: [member.clientUrl] });
    await eventually(
      `the file of ${member.name} is small`,
      async () => (await own.maintenance.status()).dbSize < 1.5 * MIB,
    );
    assert.doesNotMatch(member.log, /NOSPACE/);
  }
});

test("periodic compaction survives restarts", async () => {
  await using cluster = await Cluster.start({ product: "keelson", flags: ["--election-timeout=500"] });
  const member = cluster.member(0);
  await using client = new Client({ endpoints: cluster.clientUrls, dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
  for (const value of ["1", "2"]) await client.put("a", value);
  const restart = async (): Promise<void> => {
    await member.stop();
    await cluster.startMembers();
  };
  member.addFlags("--auto-compaction-retention=1h");
  await restart();
  const twoHoursLater = "const{now}=Date;Date.now=()=>now()+72e5";
  member.prefix = ["env", `NODE_OPTIONS=--import=data:text/javascript,${twoHoursLater}`];
  await restart();
  assert.equal((await client.getKey("a", { revision: 2 }))?.text, "1");
  await client.put("a", "3");
  await member.logs(/"revision":3,"msg":"compacted the revision history"/);
});
