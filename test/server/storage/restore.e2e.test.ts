// Backs up a running member, and restores the backup into a new three-member cluster.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

test("a restored cluster has the backup's keys and a higher revision, and accepts writes", async () => {
  const directory = temporaryDirectory();
  const file = path.join(directory, "backup.db");
  const old = await Cluster.start({ product: "keelson" });
  let revision = 0;
  try {
    await using client = new Client({ endpoints: [old.endpoints] });
    for (let at = 0; at < 50; at++) await client.put(`key${at}`, "x".repeat(1000));
    revision = (await client.delete("key0")).header.revision;
    const saved = await runKeelson(["snapshot", "save", file, `--endpoints=${old.endpoints}`]);
    assert.equal(saved.status, 0, saved.stderr);
  } finally {
    await old.stop();
  }
  await using cluster = await Cluster.create({ product: "keelson", size: 3 });
  const bytes = readFileSync(file);
  bytes[2000] = (bytes[2000] ?? 0) ^ 1;
  const broken = path.join(directory, "broken.db");
  writeFileSync(broken, bytes);
  const refused = await runKeelson(["snapshot", "restore", broken, ...cluster.member(0).flags]);
  assert.equal(refused.status, 2);
  assert.match(refused.stderr, /cannot restore \S+broken\.db: its checksum is wrong/);
  // A restore opens no port, so it needs no certificate for an https:// URL.
  const secure = ["--listen-peer-urls=https://127.0.0.1:1", `--data-dir=${path.join(directory, "secure")}`];
  assert.equal((await runKeelson(["snapshot", "restore", file, ...secure])).status, 0);
  const [blank, ...others] = cluster.members;
  assert.ok(blank !== undefined);
  for (const { flags, name } of others) {
    const restored = await runKeelson(["snapshot", "restore", file, ...flags]);
    assert.equal(restored.status, 0, `${name}: ${restored.stderr}`);
  }
  await cluster.startMembers(others);
  blank.start();
  await blank.ready();
  await using forgotten = new Client({ endpoints: [blank.clientUrl] });
  assert.equal((await forgotten.get("key1")).kvs.length, 1, "a member that was not restored is sent the data");
  assert.doesNotMatch(blank.log, /is a usable peer URL/, "it keeps its connections meanwhile");
  await using client = new Client({ endpoints: cluster.clientUrls });
  assert.equal((await client.cluster.members()).length, 3);
  const raised = (await client.get("key1")).header.revision;
  assert.ok(raised > revision + 1_000_000_000);
  assert.equal(await client.getKey("key0"), undefined);
  assert.equal((await client.getKey("key49"))?.value.length, 1000);
  assert.equal((await client.put("new", "key")).header.revision, raised + 1);
  const again = await runKeelson(["snapshot", "restore", file, ...cluster.member(0).flags]);
  assert.match(again.stderr, /^keelson: --data-dir .* is in use by process \d+\n$/);
});
