// Checks that the CLI's database commands print exactly what etcdctl prints, both against etcd and against Keelson.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Cluster } from "../support/cluster/cluster.ts";
import type { Product } from "../support/cluster/member-process.ts";
import { KEELSON } from "../support/repository.ts";
import { skipWithout } from "../support/system-programs.ts";
import { type Entry, type Program, transcript } from "./transcript.ts";

describe("the database commands print what etcdctl prints", { skip: skipWithout("etcd", "etcdctl") }, () => {
  let cluster: Cluster;
  let expected: readonly Entry[];

  /** Runs the script against an empty member. IDs are derived from the addresses, so they are the same in every run. */
  async function transcriptAgainst(product: Product, program: Program): Promise<readonly Entry[]> {
    const member = cluster.member(0);
    await member.kill();
    rmSync(member.dataDir, { recursive: true, force: true });
    rmSync(path.join(cluster.directory, "copy.db"), { force: true }); // the CLI would keep another cluster's backup
    member.product = product;
    await cluster.startMembers();
    return transcript(program, cluster);
  }

  const endpoint = (): string => new URL(cluster.endpoints).host;

  before(async () => {
    cluster = await Cluster.create({ product: "etcd", flags: ["--bcrypt-cost=4"] });
    const environment = { ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: endpoint() };
    expected = await transcriptAgainst("etcd", { command: "etcdctl", environment });
  });

  after(() => cluster?.stop());

  for (const product of ["etcd", "keelson"] as const) {
    test(`the CLI's output matches etcdctl's when run against ${product}`, async () => {
      const found = await transcriptAgainst(product, {
        command: KEELSON,
        environment: { KEELSON_ENDPOINTS: endpoint() },
      });
      for (const [index, entry] of found.entries()) assert.deepEqual(entry, expected[index], `line ${index + 1}`);
      assert.equal(found.length, expected.length);
      assert.ok(expected.some(({ failed }) => failed) && expected.some(({ stdout }) => stdout.includes("SUCCESS")));
    });
  }
});
