// Tests leases in a single-member cluster that runs only briefly, as under cron.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "../support/cluster/ports.ts";
import { eventually } from "../support/eventually.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { memberIn } from "./processes.ts";
import { linux, logOf, open } from "./programs.ts";

const TTL_SECONDS = 3;
/** After a kill, a lease may expire a second late. */
const ENDED_MS = 1000 * TTL_SECONDS + 1100;

test(
  "a lock whose TTL passes while its killed member is down is free immediately after the restart",
  linux,
  async (t) => {
    logOf(t);
    const dir = temporaryDirectory();
    const killed = await open({ dir });
    const lock = await killed.lock("import", { ttlSeconds: TTL_SECONDS });
    await killed.lock("long", { ttlSeconds: 3600 });
    process.kill(memberIn(dir), "SIGKILL");
    await eventually("the member has failed", () => killed.failed.aborted);
    await delay(ENDED_MS);
    await using db = await open({ dir });
    assert.equal(await db.getKey(lock.key), undefined);
    assert.equal(await db.tryLock("long"), undefined, "a lease that isn't due stays");
  },
);

test("if an embedded member has a client port, a restart resets each lease's TTL, as in etcd", async () => {
  const url = `http://127.0.0.1:${await freePorts(1)}`;
  const options = { dir: temporaryDirectory(), flags: { "listen-client-urls": url, "election-timeout": "20000" } };
  const first = await open(options);
  const { id } = await first.grantLease(60);
  await first.stop();
  await using db = await open(options);
  assert.ok((await db.leaseTime(id)).ttlSeconds > 60, "the TTL is extended by an election timeout");
});
