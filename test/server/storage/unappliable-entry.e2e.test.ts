// Logs with an entry that crashes, or used to crash, every member that applies it.
//
// Release 0.2.0 (59485f49) wrote the fixture, the directory of a single member. It received a put of "a", a
// transaction, a put of "c", and the same transaction again. That one deletes all keys from "a" on, and then creates
// "b" or, if "b" existed, puts it with `ignore_lease`. The release executed it the first time, and crashed the second
// time.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { NodeDisk } from "../../../src/db/adapters/index.ts";
import { BoltFile } from "../../../src/db/mvcc/index.ts";
import { WriteTxn } from "../../../src/db/mvcc/write-txn.ts";
import { Wal } from "../../../src/db/wal/index.ts";
import { dataLayout, readIdentity } from "../../../src/server/identity/index.ts";
import { loadConfig, withOfflineBackup } from "../../../src/server/index.ts";
import { identityFlags, memberOn } from "../../releases/stored.ts";
import { ROOT } from "../../support/repository.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

function unpacked() {
  const directory = temporaryDirectory();
  execFileSync("tar", ["-xzf", path.join(ROOT, "test/fixtures/crashing-txn.tar.gz"), "-C", directory]);
  const flag = `--data-dir=${path.join(directory, "crashed")}`;
  const { config } = loadConfig([flag], {});
  const save = () => runKeelson(["snapshot", "save", path.join(directory, "backup.db"), flag]);
  return { directory, config, layout: dataLayout(config), save };
}

async function start(t: TestContext, directory: string, flags: readonly string[] = []) {
  const member = await memberOn("crashed", { directory, flags: [...identityFlags("first"), ...flags] });
  t.after(() => member.kill());
  member.start();
  await member.ready();
  return member;
}

function rowsOf(chunks: Iterable<Uint8Array>, bucket: string): number {
  const file = Buffer.concat([...chunks]);
  return [...new BoltFile((at, length) => file.subarray(at, at + length)).rows(bucket)].length;
}

for (const flags of [[], ["--force-new-cluster"]]) {
  test(`${["serve", ...flags].join(" ")} rejects only the log entry that crashed release 0.2.0`, async (t) => {
    const member = await start(t, unpacked().directory, flags);
    await using client = new Client({ endpoints: [member.clientUrl] });
    const found = await Promise.all(["a", "b", "c"].map((key) => client.getKey(key)));
    assert.deepEqual(
      found.map((kv) => kv?.modRevision),
      [undefined, 3, 4],
    );
    assert.equal((await client.put("d", "v")).header.revision, 5);
  });
}

test("an offline backup gets past the entry that crashed 0.2.0, but stops and warns at an unknown command", async () => {
  const { layout, save } = unpacked();
  assert.partialDeepStrictEqual(await save(), { status: 0, stderr: "" });
  const disk = new NodeDisk(layout.wal);
  const { wal, repairs, recovered } = Wal.open(disk, {
    identity: readIdentity(layout.identity) ?? assert.fail(),
    nonce: 1,
  });
  const { index, term } = recovered.entries.at(-1) ?? assert.fail();
  const entries = [1, 2].map(
    (after) => ({ type: "command", index: index + after, term, command: Buffer.of(99) }) as const,
  );
  await disk.perform(repairs);
  await disk.perform(wal.append([{ entries, snapshot: undefined, hardState: undefined }]) ?? assert.fail());
  await disk.close();
  const { status, stdout, stderr } = await save();
  assert.equal(status, 0);
  assert.match(stdout, /: 2 keys, revision 4\n$/);
  assert.match(stderr, new RegExp(`^warning: entry ${index + 1} of the log cannot be applied .* lacks the last 2 of`));
});

test("an offline backup has no part of an entry that fails halfway", async (t) => {
  const { put } = WriteTxn.prototype;
  t.mock.method(WriteTxn.prototype, "put", function (this: WriteTxn, request: Parameters<typeof put>[0]) {
    if (this.deletes > 0) throw new Error("a bug");
    return put.call(this, request);
  });
  await withOfflineBackup(unpacked().config, ({ revision, keys, chunks, unapplied }) => {
    assert.deepEqual([revision, keys, rowsOf(chunks, "key"), unapplied?.reason], [2, 1, 1, "a bug"]);
  });
});

test("an offline backup without a log keeps the users", async (t) => {
  const { directory, config, layout } = unpacked();
  const member = await start(t, directory, ["--bcrypt-cost=4"]);
  await using client = new Client({ endpoints: [member.clientUrl] });
  await client.auth.addUser("ann", "password");
  await member.stop();
  rmSync(layout.wal, { recursive: true });
  assert.equal(await withOfflineBackup(config, ({ chunks }) => rowsOf(chunks, "authUsers")), 1);
});
