// `db.backup` keeps the last copy of the data, and rejects if its backup may be outdated.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { clusterOf, logOf, open, SECRET } from "./programs.ts";

test("db.backup keeps and names the backup of a lost directory, and replaces no other kind of file", async () => {
  const directory = temporaryDirectory();
  const file = path.join(directory, "backup.db");
  await using lost = await open();
  // Workers that write and save concurrently leave one file.
  await Promise.all(Array.from({ length: 8 }, () => lost.put("key", "saved").then(() => lost.backup(file))));
  assert.deepEqual([await lost.backup(file), readdirSync(directory)], [{ kept: [] }, ["backup.db"]]);

  await using empty = await open();
  const [[warning], { kept }] = await Promise.all([once(process, "warning"), empty.backup(file)]);
  const [restoreFrom = assert.fail("nothing was kept")] = kept;
  assert.ok(warning.message.includes(restoreFrom));
  await using restored = await open({ restoreFrom });
  assert.equal((await restored.getKey("key"))?.text, "saved");

  const notes = path.join(directory, "notes.txt");
  writeFileSync(notes, "notes");
  await assert.rejects(empty.backup(notes), /notes\.txt exists and is not a backup/);
  assert.equal(readFileSync(notes, "utf8"), "notes");
});

test("without a quorum, db.backup saves its file, keeps the confirmed backup, and rejects", async (t) => {
  logOf(t);
  const directory = temporaryDirectory();
  const file = path.join(directory, "backup.db");
  const options = { cluster: await clusterOf("a", "b"), secret: SECRET };
  await using a = await open({ ...options, name: "a" });
  await using b = await open({ ...options, name: "b" });
  await Promise.all([a.ready(), b.ready()]);
  await a.backup(file);
  const confirmed = readFileSync(file);
  await a.put("key", "later");
  await b.stop();
  // This saves waiting for the timeout of the read.
  const unary = a.connection.unary.bind(a.connection);
  const hasty: typeof unary = (method, request, call) =>
    unary(method, request, { kind: "read", ...call, timeoutMs: 500 });
  t.mock.method(a.connection, "unary", hasty);
  await assert.rejects(a.backup(file), { code: "unavailable", message: /was saved, but may lack recent writes/ });
  const kept = readdirSync(directory).find((name) => name.includes(".kept-")) ?? assert.fail();
  assert.ok(readFileSync(path.join(directory, kept)).equals(confirmed));
  await using restored = await open({ restoreFrom: file });
  assert.equal((await restored.getKey("key"))?.text, "later");
});
