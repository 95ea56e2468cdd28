// Corrupt files cause one error, whose advice is safe even if they are the only copy of the data.
import assert from "node:assert/strict";
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { CorruptionError } from "../../../src/db/wal/index.ts";
import { ServerConfigError, withOfflineBackup } from "../../../src/server/index.ts";
import { STORED_VALUE, stoppedMember } from "./stopped-member.ts";

test("the advice for corruption says to keep the data, and how to rescue it", () => {
  const { message } = new CorruptionError("store-1", "the store is missing");
  assert.match(message, /Keep the data directory.* snapshot save --data-dir, or restore a backup/);
  assert.doesNotMatch(message, /empty/);
});

test("an offline backup without a readable log reports a corrupt or missing store", async () => {
  const { config, layout, databaseFile } = await stoppedMember();
  const save = () => withOfflineBackup(config, ({ logError }) => logError);
  rmSync(path.join(layout.wal, "synced"));
  assert.equal(await save(), "synced: it is missing, although there is a log");

  writeFileSync(
    databaseFile,
    readFileSync(databaseFile, "latin1").replace(STORED_VALUE, STORED_VALUE.toUpperCase()),
    "latin1",
  );
  await assert.rejects(save(), {
    constructor: ServerConfigError,
    message: /the store is damaged.*copy of a running member/,
  });

  renameSync(databaseFile, `${databaseFile}.bak`);
  await assert.rejects(save(), /contains no store/);
});
