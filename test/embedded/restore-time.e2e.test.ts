// Tests that key TTLs keep counting down between a backup and its restore.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { eventually } from "../support/eventually.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { open } from "./programs.ts";

test("a key that expired after an online or offline backup is gone immediately after the restore", async () => {
  const home = temporaryDirectory();
  const [dir, online, offline] = ["data", "online.db", "offline.db"].map((name) => path.join(home, name));
  assert.ok(dir && online && offline);
  const db = await open({ dir });
  await db.put("token", "", { ttlSeconds: 4 });
  await db.put("session", "", { ttlSeconds: 3600 });
  await db.backup(online);
  await db.stop();
  assert.equal((await runKeelson(["snapshot", "save", offline, `--data-dir=${dir}`])).status, 0);
  {
    await using again = await open({ dir });
    const { lease } = (await again.getKey("session")) ?? assert.fail();
    await eventually("5 s have passed", async () => (await again.leaseTime(lease)).ttlSeconds < 3595);
  }
  for (const restoreFrom of [online, offline]) {
    await using restored = await open({ dir: temporaryDirectory(), restoreFrom });
    assert.equal(await restored.getKey("token"), undefined, restoreFrom);
    const { ttlSeconds } = await restored.leaseTime((await restored.getKey("session"))?.lease ?? assert.fail());
    assert.ok(ttlSeconds > 3000 && ttlSeconds <= 3595, `${restoreFrom}: ${ttlSeconds} s are left`);
  }
});
