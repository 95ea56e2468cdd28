// Tests running as root in another user's data directory. That user must be able to use every file afterwards.
import assert from "node:assert/strict";
import { chownSync, existsSync, lstatSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { eventually } from "../support/eventually.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { clusterOf, logOf, open } from "./programs.ts";

const root = { skip: process.geteuid?.() !== 0 && "needs root" };
const OWNER = { uid: 4321, gid: 8765 };

function ownersDirectory(): string {
  const directory = temporaryDirectory();
  chownSync(directory, OWNER.uid, OWNER.gid);
  return directory;
}

/** Lists the paths under `directory`, including itself, that do not belong to OWNER. */
function foreignFilesIn(directory: string): string[] {
  return ["", ...readdirSync(directory, { recursive: true, encoding: "utf8" })].filter((name) => {
    const found = lstatSync(path.join(directory, name), { throwIfNoEntry: false });
    return found !== undefined && (found.uid !== OWNER.uid || found.gid !== OWNER.gid);
  });
}

test("files created by a member running as root belong to the data directory's owner", root, async (t) => {
  logOf(t);
  const home = ownersDirectory();
  const flags = { "peer-auto-tls": "true", "access-log": path.join(home, "access.log") };
  const dir = path.join(home, "new", "data");
  await using db = await open({ dir, shared: true, name: "a", cluster: await clusterOf("a"), flags });
  await db.ready();
  await db.lock("held");
  await db.maintenance.defragment();
  await eventually("revision-times is written", () => existsSync(path.join(dir, "member", "revision-times")));
  assert.deepEqual(foreignFilesIn(home), []);
});

test("temporary sockets and restored files created by root belong to the data directory's owner", root, async () => {
  const home = ownersDirectory();
  const dir = path.join(home, "x".repeat(100));
  const backup = path.join(temporaryDirectory(), "backup.db");
  await using db = await open({ dir });
  const [, sockets = ""] = readFileSync(path.join(dir, "run", "sockets"), "utf8").split("\n");
  assert.deepEqual(foreignFilesIn(sockets), []);
  await db.stop();
  for (const words of [
    ["save", backup, "--data-dir", dir],
    ["restore", backup, "--data-dir", path.join(home, "restored"), "--wal-dir", path.join(home, "wal")],
  ])
    assert.partialDeepStrictEqual(await runKeelson(["snapshot", ...words]), { status: 0 });
  assert.deepEqual(foreignFilesIn(home), []);
});
