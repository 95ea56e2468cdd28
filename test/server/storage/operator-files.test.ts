// A member deletes only the files that it has created, and keeps complete stores until it has verified one.
import assert from "node:assert/strict";
import { cpSync, existsSync, globSync, mkdirSync, renameSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { runAllSteps } from "../../../src/base/index.ts";
import { DiskEngine, NodeDisk } from "../../../src/db/adapters/index.ts";
import { recoveringStore } from "../../../src/db/replica/index.ts";
import { Wal } from "../../../src/db/wal/index.ts";
import { removeRestoredFiles } from "../../../src/server/backup/restore.ts";
import { nodeStorage } from "../../../src/server/storage/node-storage.ts";
import { readStores } from "../../../src/server/storage/read-only-files.ts";
import { type StoppedMember, stoppedMember } from "./stopped-member.ts";

const FOREIGN = [
  "store/store-1/1.sqlite.bak",
  "store/store-1/copy.new",
  "store/store-1/old/1.sqlite",
  "store/store-2/1.sqlite.bak",
  "store/store-1-copy/1.sqlite",
  "store/backup.removed/1.sqlite",
  "store/notes",
  "wal/config.new",
  "wal/old.new/synced",
];
const TEMPORARY = [
  "store/store-1/1.sqlite.new",
  "store/store-1/3.sqlite.new",
  "store/store-1/3.sqlite.new-wal",
  "wal/spare.new",
  "wal/0000000000000000.wal.new",
  "wal/0000000000000009.wal.new",
];

const pathIn = ({ layout }: StoppedMember, name: string) => path.join(layout.member, name);
const existing = (member: StoppedMember, names: readonly string[]) =>
  names.filter((name) => existsSync(pathIn(member, name)));

function create(member: StoppedMember, names: readonly string[]): void {
  for (const file of names.map((name) => pathIn(member, name))) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, "content");
  }
}

/** Opens the log and the store as a starting member does. */
async function recover({ layout, identity }: StoppedMember): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const disk = resources.adopt(new NodeDisk(layout.wal), (opened) => opened.close());
  const { recovered, repairs } = Wal.open(disk, { identity, nonce: 1 });
  await disk.perform(repairs);
  const engines = nodeStorage(() => undefined, console).openEngines(layout.store, { identity, onFailure: assert.fail });
  resources.defer(() => engines.close());
  runAllSteps(recoveringStore({ recovered, engines, firstMembers: [] }));
}

test("startup, recovery on a full disk and a discarded restore keep the operator's files", async () => {
  const member = await stoppedMember();
  const obsolete = [...TEMPORARY, "store/store-2/1.sqlite", "store/store-3.removed/1.mdb"];
  create(member, [...FOREIGN, ...obsolete]);
  await recover(member);
  readStores(member.layout, member.identity).recover();
  assert.deepEqual(existing(member, [...FOREIGN, ...obsolete]), FOREIGN);
  removeRestoredFiles(member.layout);
  assert.deepEqual(existing(member, [...FOREIGN, "store/version", "store/store-1/1.sqlite", "wal/synced"]), FOREIGN);
});

test("a renamed database is reported as missing, keeps its WAL, and is not replaced with an empty one", async () => {
  const member = await stoppedMember();
  const { databaseFile } = member;
  renameSync(databaseFile, `${databaseFile}.bak`);
  writeFileSync(`${databaseFile}-wal`, "commits");
  await assert.rejects(recover(member), /the store is missing/);
  assert.deepEqual(globSync("*", { cwd: path.dirname(databaseFile) }).sort(), ["1.sqlite-wal", "1.sqlite.bak"]);
});

test("unfinished copies are deleted before the store is verified, and complete ones only afterwards", async () => {
  const member = await stoppedMember();
  const complete = ["store/store-1/1.sqlite", "store/store-2/1.sqlite"];
  const newest = pathIn(member, "store/store-1/2.sqlite");
  for (const copy of [newest, pathIn(member, "store/store-2/1.sqlite")]) cpSync(member.databaseFile, copy);
  const partlyReceived = new DiskEngine(pathIn(member, "store/store-3"), { onFailure: assert.fail });
  partlyReceived.commit([{ table: "key", key: Buffer.from("k"), value: Buffer.from("v") }]);
  await partlyReceived.close();
  create(member, TEMPORARY);
  truncateSync(newest, 100);
  await assert.rejects(recover(member), { name: "CorruptionError" });
  readStores(member.layout, member.identity).recover();
  assert.deepEqual(existing(member, [...complete, ...TEMPORARY, "store/store-3"]), complete);

  cpSync(member.databaseFile, newest);
  await recover(member);
  assert.deepEqual(existing(member, [...complete, "store/store-2"]), []);
});
