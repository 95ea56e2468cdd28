// Saving backups to one file name, with small generated backups: which files remain, also after failures and races.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs, { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { type BackupStream, saveBackupFile } from "../../src/backup/index.ts";
import { originBucket } from "../../src/db/mvcc/backup-origin.ts";
import { writeBolt } from "../../src/db/mvcc/bolt/writer.ts";
import { revisionKey } from "../../src/db/mvcc/revision.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const labels = new Map<string, string>();

/** "a5" is a backup of history a at revision 5, "e5" is from etcd, and a final "?" is ignored. */
function backupOf(text: string): Buffer {
  const revision = Number.parseInt(text.slice(1), 10);
  const origin = { clusterId: 1n, historyId: BigInt(text.charCodeAt(0)), revision };
  const keys = { name: "key", rows: [[revisionKey({ main: revision, sub: 0 }), Buffer.of(1)] as const] };
  const buckets = text.startsWith("e") ? [keys] : [originBucket(origin, undefined), keys];
  const pages = Buffer.concat([...writeBolt(buckets, { pages: 16 })]);
  const backup = Buffer.concat([pages, createHash("sha256").update(pages).digest()]);
  labels.set(backup.toString("hex"), text.replace("?", ""));
  return backup;
}

/** A final "?" makes the backup unconfirmed. */
function streamOf(text: string): BackupStream {
  return { chunks: [{ blob: backupOf(text), remainingBytes: 0 }], ...(text.endsWith("?") && { doubt: "no leader" }) };
}

function target() {
  const directory = temporaryDirectory();
  const file = path.join(directory, "backup.db");
  const saveFrom = (begin: Parameters<typeof saveBackupFile>[0], part = `${file}.${crypto.randomUUID()}.part`) =>
    saveBackupFile(begin, { file, part });
  /** Lists the files as in "a9 kept:a5", without the times in their names. */
  const contents = (): string =>
    readdirSync(directory)
      .map((name) => {
        const label = labels.get(readFileSync(path.join(directory, name), "hex")) ?? "other";
        return name === "backup.db" ? label : `${/^backup\.db\.([a-z]+)/.exec(name)?.[1]}:${label}`;
      })
      .sort()
      .join(" ");
  return { directory, file, contents, saveFrom, save: (text: string) => saveFrom(() => streamOf(text)) };
}

/** Makes a function of node:fs/promises fail until the returned function is called. */
function breakCall(t: TestContext, name: "link" | "rename" | "copyFile"): () => void {
  const { mock } = t.mock.method(fs.promises, name, () => Promise.reject(new Error(`${name} failed`)));
  const repair = (): void => {
    mock.restore();
    syncBuiltinESMExports();
  };
  syncBuiltinESMExports();
  t.after(repair);
  return repair;
}

for (const [situation, saves, expected] of [
  ["backups of one cluster", "a5 a5 a9", "a9"],
  ["a lost disk", "a9 b1 b5 b50", "b50 kept:a9"],
  ["two lost disks", "a9 b1 c1 c20", "c20 kept:a9 kept:b1"],
  ["backups of two clusters in turn", "a1 b1 a2 b2 a3 b3", "b3 kept:a3"],
  ["a rollback that is overtaken", "a9 a2 a5 a50", "a50 revision:a9"],
  ["two rollbacks from one revision", "a9 a2 a9 a2 a50", "a50 revision:a9 revision:a9"],
  ["a rollback and a lost disk", "a9 a2 a50 b1", "b1 kept:a50 revision:a9"],
  ["a rollback while another cluster was saved", "a9 b1 a2 a50", "a50 kept:b1 revision:a9"],
  ["snapshots of etcd", "e5 e9", "e9"],
  ["the loss of etcd's disk", "e9 e1 e50", "e50 revision:e9"],
  ["a migration", "e9 a20 a30", "a30 kept:e9"],
  ["an outage", "a9 a5? a5? a5?", "a5 kept:a9 unconfirmed:a5"],
  ["an outage of an idle cluster", "a9 a9? a9? a9?", "a9 kept:a9 unconfirmed:a9"],
  ["backups of a member that is ahead", "a9 a10? a11? a12?", "a12 kept:a9 unconfirmed:a12"],
  ["backups of two isolated members", "a9 a12? a5? a12? a5?", "a5 kept:a9 unconfirmed:a12 unconfirmed:a5"],
  ["the end of an outage", "a9 a5? a12? a20", "a20"],
  ["an outage that ends with a lost disk", "a9 a12? b1 b50", "b50 kept:a9 unconfirmed:a12"],
  ["an outage that ends with a rollback", "a9 a12? a2 a50", "a50 revision:a12 revision:a9"],
] as const)
  test(`after ${situation}, the files are ${expected}`, async () => {
    const { save, contents } = target();
    for (const text of saves.split(" ")) {
      const { kept, failure } = await save(text);
      assert.equal(failure !== undefined, text.endsWith("?"));
      for (const { file, message } of kept) assert.ok(fs.existsSync(file) && message.includes(file));
    }
    assert.equal(contents(), expected);
  });

test("a backup is unconfirmed if it is behind the member that served the read", async () => {
  const { save, saveFrom, contents } = target();
  await save("a3");
  const { failure } = await saveFrom(() => ({ ...streamOf("a5"), revisionMin: 9 }));
  assert.match(failure ?? "", /it is at revision 5, its cluster at 9/);
  assert.equal(contents(), "a5 kept:a3 unconfirmed:a5");
});

test("an empty file is replaced, and a truncated backup is kept", async () => {
  for (const [content, expected] of [
    ["", "a9"],
    [backupOf("b5").subarray(0, 5000), "a9 kept:other"],
  ] as const) {
    const { file, save, contents } = target();
    writeFileSync(file, content);
    await save("a9");
    assert.equal(contents(), expected);
  }
});

test("a file that is not a backup is never replaced, even if it appears during the save", async () => {
  const databaseOfEtcd = backupOf("e5").subarray(0, -32);
  for (const content of [Buffer.from("notes"), gzipSync(backupOf("a5")), databaseOfEtcd]) {
    const { file, save, saveFrom, contents } = target();
    const late = saveFrom(() => {
      writeFileSync(file, content);
      return streamOf("e9");
    });
    await assert.rejects(late, /backup\.db exists and is not a backup/);
    await assert.rejects(save("e9"), /backup\.db exists and is not a backup/);
    assert.deepEqual([contents(), readFileSync(file).equals(content)], ["other", true]);
  }
});

test("a link is replaced only if it leads to a backup, or to nothing", async () => {
  const elsewhere = temporaryDirectory();
  writeFileSync(path.join(elsewhere, "empty"), "");
  mkdirSync(path.join(elsewhere, "directory"));
  for (const name of ["empty", "directory"]) {
    const { file, save } = target();
    symlinkSync(path.join(elsewhere, name), file);
    await assert.rejects(save("a9"), /is not a backup/);
  }
  const dangling = target();
  symlinkSync(path.join(elsewhere, "missing"), dangling.file);
  await dangling.save("a9");
  assert.equal(dangling.contents(), "a9");
  const { file, save, contents } = target();
  writeFileSync(path.join(elsewhere, "backup"), backupOf("b5"));
  symlinkSync(path.join(elsewhere, "backup"), file);
  await save("a9");
  assert.equal(contents(), "a9 kept:b5");
});

test("a save that a concurrent one has overtaken leaves the later backup, and no other file", async () => {
  const { save, saveFrom, contents } = target();
  await save("a1");
  await saveFrom(() => save("a9").then(() => streamOf("a5")));
  assert.equal(contents(), "a9");
});

test("a save cannot write into the file of another save with the same temporary name", async () => {
  const { file, saveFrom, contents } = target();
  const part = `${file}.part`;
  const first = saveFrom(() => saveFrom(() => streamOf("a9"), part).then(() => streamOf("b1?")), part);
  await assert.rejects(first, /another save/);
  assert.equal(contents(), "a9");
});

test("a save that stops between its steps loses nothing, and the next one completes them", async (t) => {
  const { save, contents } = target();
  await save("a9");
  const repair = breakCall(t, "rename");
  for (const text of ["b1", "b2"]) await assert.rejects(save(text), /rename failed/);
  assert.equal(contents(), "a9 kept:a9");
  repair();
  assert.equal((await save("b3")).kept.length, 1);
  assert.equal(contents(), "b3 kept:a9");
});

test("without hard links, the earlier backup is copied, or else not replaced", async (t) => {
  const { save, contents } = target();
  await save("a9");
  breakCall(t, "link");
  for (const text of ["a5?", "a6?"]) await save(text);
  await save("b1");
  assert.equal(contents(), "b1 kept:a9 unconfirmed:a6");
  breakCall(t, "copyFile");
  await assert.rejects(save("c1"), /copyFile failed/);
  assert.equal(contents(), "b1 kept:a9 unconfirmed:a6");
});
