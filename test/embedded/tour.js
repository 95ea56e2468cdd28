// A smoke test of keelson/embedded, for other runtimes and package managers. It runs in an empty directory.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import process from "node:process";
import { open } from "keelson/embedded";

const alone = await open({ dir: "private" });
await alone.put("users/1", '{"name":"Ada"}', { ttlSeconds: 3600 });
await assert.rejects(open({ dir: "private" }), /is in use/);
await alone.maintenance.defragment();
await alone.backup("backup.db");
await alone.stop();
assert.equal(alone.failed.aborted, false);

const options = { dir: "shared", shared: true, restoreFrom: "backup.db" };
const [one, other] = await Promise.all([open(options), open(options)]);
const live = await other.live("users/");
assert.equal(await one.lock("lock", () => other.tryLock("lock")), undefined);
assert.equal(await one.elect("leader", () => one.increment("count")), 1);
await one.once("job", () => undefined);
process.kill(Number.parseInt(readFileSync("shared/member/lock", "utf8"), 10), "SIGKILL");
await other.once("job", () => assert.fail("it ran twice"));
for await (const kv of one.list("users/")) console.log(kv.json().name, live.size);
await Promise.all([one.stop(), other.stop()]);

// Neither kind of member keeps the program alive.
for (const db of await Promise.all([open({ dir: "private" }), open({ dir: "shared", shared: true })]))
  await db.put("k", "");
