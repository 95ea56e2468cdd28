// Which clusters compact under pressure without being told to, and which keep their history.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const QUOTA = `--quota-backend-bytes=${2 * 1024 * 1024}`;

/** Overwrites one key with twice the quota. Returns false if the cluster rejects a write instead of compacting. */
async function compacts(endpoints: readonly string[]): Promise<boolean> {
  await using client = new Client({ endpoints, dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
  try {
    for (let count = 0; count < 64; count++) await client.put("k", Buffer.alloc(65_536));
    return true;
  } catch (error) {
    assert.match(String((error as Error).stack), /database space exceeded; .* set auto-compaction-under-pressure=true/);
    return false;
  }
}

test("a new cluster compacts under pressure, also after a restart", async () => {
  await using cluster = await Cluster.start({ product: "keelson", flags: [QUOTA] });
  await cluster.restart();
  assert.equal(await compacts(cluster.clientUrls), true);
});

test("an explicit retention of 0 keeps the history", async () => {
  await using cluster = await Cluster.start({ product: "keelson", flags: [QUOTA, "--auto-compaction-retention=0"] });
  assert.equal(await compacts(cluster.clientUrls), false);
  await cluster.member(0).logs(/NOSPACE alarm.* set --auto-compaction-under-pressure=true/);
});

for (const keepsHistory of [false, true]) {
  test(`a restore that ${keepsHistory ? "keeps" : "discards"} the history ${keepsHistory ? "does not compact" : "compacts"} under pressure`, async () => {
    await using cluster = await Cluster.start({ product: "keelson", flags: [QUOTA] });
    const member = cluster.member(0);
    const file = path.join(temporaryDirectory(), "backup.db");
    await runKeelson(["snapshot", "save", file, `--endpoints=${member.clientUrl}`]);
    await member.stop();
    rmSync(member.dataDir, { recursive: true });
    const flags = member.flags.filter((flag) => flag !== QUOTA);
    await runKeelson(["snapshot", "restore", file, ...flags, ...(keepsHistory ? ["--bump-revision=0"] : [])]);
    await cluster.startMembers();
    assert.equal(await compacts(cluster.clientUrls), !keepsHistory);
  });
}
