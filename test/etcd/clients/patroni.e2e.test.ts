// Patroni uses the cluster to elect a PostgreSQL primary. The primary must stay in place when a cluster member is
// killed, and Patroni must fail over when the primary itself is killed.
import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { postgresPrograms, skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { PatroniNode } from "./patroni-node.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();
const programs = postgresPrograms();
const skip =
  skipWithout("patroni") ||
  (programs === undefined ? "PostgreSQL not found; on Debian: apt-get install postgresql" : false);

test(`Patroni survives the loss of the ${product} leader, and fails over when its primary dies`, {
  skip,
  timeout: 180_000,
}, async (t) => {
  const cluster = await Cluster.start({ product, size: 3 });
  const directory = temporaryDirectory();
  chmodSync(directory, 0o755);
  const hosts = cluster.members.map(({ clientUrl }) => new URL(clientUrl).host);
  const ports = await freePorts(4);
  const nodes = ["p1", "p2"].map(
    (name, index) =>
      new PatroniNode({
        name,
        directory: path.join(directory, name),
        hosts,
        restPort: ports[2 * index] ?? 0,
        postgresPort: ports[2 * index + 1] ?? 0,
        programs: programs ?? "",
      }),
  );
  const [first, second] = nodes as [PatroniNode, PatroniNode];
  try {
    first.start();
    await first.becomes("primary", 60_000);
    second.start();
    await second.becomes("replica", 60_000);
    const said = async (node: PatroniNode, statement: string): Promise<string> => {
      const { status, stdout, stderr } = await node.sql(statement);
      assert.equal(status, 0, stderr);
      return stdout.trim();
    };
    await said(first, "create table seen (what text)");
    await said(first, "insert into seen values ('before')");

    const leader = await cluster.leader();
    await cluster.member(leader).kill();
    for (const end = performance.now() + 8000; performance.now() < end; await delay(500)) {
      assert.ok(await first.is("primary"), `the primary stepped down: ${first.log.slice(-3000)}`);
      await said(first, "insert into seen values ('member killed')");
    }
    cluster.member(leader).start();
    await cluster.member(leader).ready();

    const began = performance.now();
    await first.kill();
    await second.becomes("primary", 90_000);
    t.diagnostic(
      `the other node was primary ${((performance.now() - began) / 1000).toFixed(1)} s after the kill (TTL 20 s)`,
    );
    // Patroni reports "primary" as soon as it holds the leader key, but PostgreSQL leaves recovery slightly later.
    for (const end = performance.now() + 30_000; (await said(second, "select pg_is_in_recovery()")) !== "f";)
      assert.ok(performance.now() < end, `PostgreSQL is still in recovery: ${second.log.slice(-3000)}`);
    assert.equal(await said(second, "select count(*) > 1 from seen"), "t");
    await said(second, "insert into seen values ('after')");
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await cluster.stop();
  }
});
