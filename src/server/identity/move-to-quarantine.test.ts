import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { type FileSystem, NODE_FILES } from "../../db/adapters/files/index.ts";
import { dataLayout } from "./layout.ts";
import { moveToQuarantine, quarantinePath } from "./move-to-quarantine.ts";

test("quarantine moves the identity file last, after a sync, so that a crash never orphans data", async () => {
  const layout = dataLayout({ dataDir: temporaryDirectory(), walDir: undefined });
  for (const directory of [layout.wal, layout.store]) mkdirSync(directory, { recursive: true });
  for (const file of [layout.identity, path.join(layout.wal, "1.wal")]) writeFileSync(file, "");
  const steps: string[] = [];
  const files: FileSystem = {
    ...NODE_FILES,
    move(source, target) {
      steps.push(`move ${path.basename(source)}`);
      return NODE_FILES.move(source, target);
    },
    sync(directory) {
      if (directory === layout.member) steps.push("sync");
    },
  };
  const aside = quarantinePath(layout, "removed", files);
  await moveToQuarantine(layout, aside, files);
  assert.deepEqual(steps, ["move 1.wal", "move store", "sync", "move identity.json", "sync"]);
  assert.deepEqual(readdirSync(aside).sort(), ["identity.json", "store", "wal"]);
});

test("quarantine leaves older quarantined data and the repair history in place if --wal-dir is --data-dir", async () => {
  const dataDir = temporaryDirectory();
  const layout = dataLayout({ dataDir, walDir: dataDir });
  for (const directory of [layout.store, `${layout.member}.forked-1`]) mkdirSync(directory, { recursive: true });
  for (const file of [layout.identity, layout.repairs, path.join(layout.wal, "1.wal")]) writeFileSync(file, "");
  await moveToQuarantine(layout, quarantinePath(layout, "removed-2", NODE_FILES), NODE_FILES);
  assert.deepEqual(readdirSync(dataDir).sort(), ["member", "member.forked-1", "member.removed-2", "repairs"]);
});
