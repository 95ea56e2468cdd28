import assert from "node:assert/strict";
import path from "node:path";
import test from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { awaitUnlocked, lockData } from "./data-lock.ts";
import { dataLayout } from "./layout.ts";

test("two members with separate data directories cannot share a WAL directory", async () => {
  const directory = temporaryDirectory();
  const walDir = path.join(directory, "wal");
  const first = await lockData(dataLayout({ dataDir: path.join(directory, "a"), walDir }));
  const second = dataLayout({ dataDir: path.join(directory, "b"), walDir });
  await assert.rejects(lockData(second), new RegExp(`${walDir} is in use by process ${process.pid}`));
  first.release();
  const other = await lockData(second);
  other.release();
  const nested = await lockData(dataLayout({ dataDir: path.join(directory, "c"), walDir: undefined }));
  const guest = dataLayout({ dataDir: path.join(directory, "d"), walDir: path.join(directory, "c", "member", "wal") });
  await assert.rejects(lockData(guest), /is in use by process/);
  nested.release();
});

test("awaitUnlocked returns when the directory lock is released, or on timeout", async () => {
  const layout = dataLayout({ dataDir: temporaryDirectory(), walDir: undefined });
  const holder = await lockData(layout);
  await awaitUnlocked(layout, { waitMs: 1 });
  const next = awaitUnlocked(layout, { waitMs: Number.POSITIVE_INFINITY }).then(() => lockData(layout));
  setTimeout(() => holder.release(), 30);
  (await next).release();
});
