// Which clusters compact under pressure without being told to, and which keep their history.
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { identityText } from "../../../src/server/identity/identity-file.ts";
import { dataLayout, readIdentity } from "../../../src/server/identity/index.ts";
import { checkOut, RELEASE_0_8_0, skipWithout } from "../../releases/releases.ts";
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

test("an upgrade moves the default from the identity file into the log", {
  skip: skipWithout(RELEASE_0_8_0),
}, async () => {
  await using cluster = await Cluster.start({ product: "keelson", flags: [QUOTA], checkout: checkOut(RELEASE_0_8_0) });
  const member = cluster.member(0);
  member.checkout = undefined;
  await cluster.restart();
  await member.logs("cluster version 8");
  await member.stop();
  const file = dataLayout({ dataDir: member.dataDir, walDir: undefined }).identity;
  const { compactsByDefault, compactsUnderPressure, ...unmarked } = readIdentity(file) ?? assert.fail(file);
  assert.deepEqual([compactsByDefault, compactsUnderPressure], [true, true]);
  writeFileSync(file, identityText(unmarked));
  await cluster.startMembers();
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
