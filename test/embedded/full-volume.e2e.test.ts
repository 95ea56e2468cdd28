// An embedded member is killed on a volume that it has filled. test/server/storage/full-volume.e2e.test.ts has more
// cases.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PrivateVolume, withoutVolumes as skip } from "../support/private-volume.ts";
import { runProgram } from "../support/run-program.ts";
import { project } from "./project.ts";

const PROGRAM = `
import assert from "node:assert/strict";
import fs from "node:fs";
import { op } from "keelson";
import { open } from "keelson/embedded";
import { eventually } from "${import.meta.resolve("../support/eventually.ts")}";
const [dir, valueBytes] = process.argv.slice(1);
const value = "v".repeat(valueBytes);
const missing = new Set();
const filling = await open({ dir });
async function writeBatch() {
  const keys = Array.from({ length: Math.min(100, Math.ceil(400_000 / valueBytes)) }, () => crypto.randomUUID());
  await filling.txn({ do: keys.map((key) => op.put(key, value)) }).commit();
  for (const key of keys) missing.add(key);
}
// The backup must exceed the client's buffers. It then stalls, and keeps the later commits in SQLite's WAL.
while (missing.size * valueBytes < 20e6) await writeBatch();
await filling.maintenance.snapshot().next();
await assert.rejects(async () => { for (;;) await writeBatch() }, /database space exceeded/);
assert.ok(fs.statSync(fs.globSync(dir + "/member/store/*/*-wal")[0]).size < 10e6, "the backup was aborted");
process.kill(Number(fs.readFileSync(dir + "/member/lock", "utf8").split(" ")[0]), "SIGKILL");
await filling.stop();

await using db = await open({ dir });
for await (const { key, text } of db.list("")) if (text === value) missing.delete(Buffer.from(key).toString());
assert.equal(missing.size, 0);
let deleted;
for (const digit of "01234567") deleted = await db.delete(digit, { prefix: true });
// The automatic compaction may come first, and a busy machine may exceed the timeout.
await db.compact(deleted.header.revision, { physical: true }).catch(({ message }) => assert.match(message, /compacted|deadline/));
await eventually("a write succeeds", () => db.put("again", value));`;

for (const valueBytes of [300, 4200, 500_000])
  test(`a member recovers from a crash after ${valueBytes}-byte values fill its disk during a backup`, {
    skip,
  }, async () => {
    await using volume = await PrivateVolume.create(128);
    const [program, ...words] = volume.prefix;
    const node = [process.execPath, "--input-type=module", "-e", PROGRAM, `${volume.directory}/data`, `${valueBytes}`];
    const { status, stderr } = await runProgram(program, [...words, "env", `--chdir=${project}`, ...node]);
    assert.equal(status, 0, stderr);
    assert.doesNotMatch(stderr, /ENOSPC|only serves reads/);
  });
