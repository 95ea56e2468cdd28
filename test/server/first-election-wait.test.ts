import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaOptions } from "../../src/db/member/config.ts";
import { loadConfig } from "../../src/server/config/server-config.ts";

function waitTicks(...flags: string[]): number | undefined {
  const memory = { storeBytes: 1, writeBytes: 1 };
  const config = { ...loadConfig(flags, {}).config, memory };
  return replicaOptions(config, { memberId: 1n }, { uint32: () => 0 }).raft.unanimousStartTicks;
}

test("--first-election-wait replaces the default of ten election timeouts", () => {
  assert.equal(waitTicks("--election-timeout=5000"), 500);
  assert.equal(waitTicks("--election-timeout=5000", "--first-election-wait=2950"), 30);
  assert.equal(waitTicks("--first-election-wait=0"), 0);
  assert.throws(() => waitTicks("--first-election-wait=-2"), /first-election-wait/);
});

test("a restarted member waits for all voters in every mode, but a member of a new cluster does not", () => {
  for (const initialClusterState of ["new", "existing", "auto"] as const) {
    const config = { ...loadConfig([], {}).config, memory: { storeBytes: 1, writeBytes: 1 }, initialClusterState };
    const waits = [false, true].map(
      (isFirstStart) =>
        replicaOptions(config, { memberId: 1n, isFirstStart }, { uint32: () => 0 }).raft.unanimousStartTicks,
    );
    assert.deepEqual(waits, [100, 0]);
  }
});
