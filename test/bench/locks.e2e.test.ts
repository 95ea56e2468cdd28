// Checks that the lock benchmark measures what it claims to. Only counts are checked, never speed.
import assert from "node:assert/strict";
import path from "node:path";
import { describe, test } from "node:test";
import { cycleLocks, killHolder, pauseHolder } from "../../bench/locks/procedures.ts";
import { SETUPS, Side } from "../../bench/locks/side.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";

describe("lock benchmark", { skip: skipWithout("redis-server"), concurrency: true }, () => {
  // The third setup differs from the second only when servers restart.
  for (const setup of SETUPS.slice(0, 2)) {
    test(`${setup.name}: only the guard stops a stale write, and a killed holder's locks become free`, async () => {
      await using side = await Side.start(setup);
      const load = { workers: 2, callersPerWorker: 2, isContended: true };
      let seconds = 0.1;
      await eventually("callers get the lock", async () => {
        seconds *= 2; // only cycles that end within this time count
        return (await cycleLocks(side, load, seconds)).perSecond > 0;
      });
      assert.deepEqual(await pauseHolder(side), { plain: true, guarded: false });
      assert.notDeepEqual(await killHolder(side), []);
    });
  }

  test("a restart loses a lock only if the servers don't sync and a majority of them restarts", async () => {
    const command = [path.join(ROOT, "bench/locks/main.ts"), "--only=restart", "--rounds=1"];
    const { status, stdout, stderr } = await runProgram(process.execPath, command, { timeoutMs: 300_000 });
    assert.equal(status, 0, stderr);
    assert.deepEqual(stdout.trim().split("\n"), [
      "| row | keelson | redlock, no sync | redlock, `appendfsync always` |",
      "|---|---:|---:|---:|",
      "| two holders, 1 of 3 servers restarted | 0 of 1 | 0 of 1 | 0 of 1 |",
      "| two holders, 3 of 3 servers restarted | 0 of 1 | 1 of 1 | 0 of 1 |",
    ]);
  });
});
