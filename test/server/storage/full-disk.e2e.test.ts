// A full disk: the member exits with the reason, and keeps what it acknowledged.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { dataLayout } from "../../../src/server/identity/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";

/**
 * File size limits in 512-byte blocks. `running` is 17 MiB, slightly more than a log segment. `starting` is less than a
 * member writes at startup.
 */
const FILE_BLOCKS = { running: 34_816, starting: 64 };
const VALUE = Buffer.alloc(200_000, "x");
const PUTS_MAX = 400;

/**
 * Leaves the remains of an unfinished write at the end of the log, so that the next start has to rewrite the last
 * segment. A member can't see `ulimit -f` in advance, as it sees a full file system, and a log that happened to be
 * clean would start without any large write.
 */
function tearLog(dataDir: string): void {
  const { wal } = dataLayout({ dataDir, walDir: undefined });
  const last = path.join(wal, globSync("*.wal", { cwd: wal }).sort().at(-1) ?? assert.fail("the log has no segment"));
  writeFileSync(last, readFileSync(last).fill(1, statSync(last).size - 1));
}

test("a member with a full disk exits, restarts read-only, resumes when space is freed, and loses no data", async () => {
  await using cluster = await Cluster.create({ product: "keelson", flags: ["--election-timeout=500"] });
  const member = cluster.member(0);
  const start = (blocksMax: number): void => {
    member.prefix = ["sh", "-c", `ulimit -S -f ${blocksMax}; exec "$0" "$@"`];
    member.start();
  };
  const acknowledged: string[] = [];
  const assertNothingLost = async (client: Client): Promise<void> => {
    for (const key of acknowledged) assert.equal((await client.getKey(key))?.value.length, VALUE.length, key);
  };

  start(FILE_BLOCKS.running);
  await member.ready();
  await using writer = new Client({ endpoints: cluster.clientUrls, requestTimeoutMs: 20_000 });
  for (let at = 0; at < PUTS_MAX && member.isRunning; at++) {
    const key = `key${at}`;
    await writer.put(key, VALUE).then(
      () => acknowledged.push(key),
      () => undefined,
    );
  }
  assert.equal(await member.ended(), 1, member.log);
  assert.match(member.log, /"level":"fatal".*fatal error, shutting down/);
  assert.ok(acknowledged.length > 0);

  tearLog(member.dataDir);
  start(FILE_BLOCKS.starting);
  await using client = new Client({ endpoints: cluster.clientUrls, dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });
  await assertNothingLost(client);
  await assert.rejects(client.put("key", "value"), /the disk of this member is full; it only serves reads$/);
  assert.match(await (await fetch(`${member.clientUrl}/health`)).text(), /ALARM NOSPACE/);
  await member.logs("the disk is full: this member only serves reads");
  assert.equal(await member.stop(), 0, member.log);

  start(FILE_BLOCKS.starting);
  await member.logs(/only serves reads.*only serves reads/s);
  execFileSync("prlimit", [`--pid=${member.pid}`, "--fsize=unlimited"]);
  await member.ready();
  await using resumed = new Client({ endpoints: cluster.clientUrls, requestTimeoutMs: 60_000 });
  await resumed.put("key", "value");
  await assertNothingLost(resumed);
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  assert.match(metrics, /^keelson_repairs_total\{kind="disk-freed"\} 1$/m);
});
