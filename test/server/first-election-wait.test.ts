import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaOptions } from "../../src/db/member/config.ts";
import { loadConfig } from "../../src/server/config/server-config.ts";

function waitTicks(...flags: string[]): number | undefined {
  const memory = { storeBytes: 1, writeBytes: 1 };
  const config = { ...loadConfig(flags, {}).config, memory, initialClusterState: "auto" } as const;
  return replicaOptions(config, { memberId: 1n }, { uint32: () => 0 }).raft.unanimousStartTicks;
}

test("--first-election-wait replaces the default of ten election timeouts", () => {
  assert.equal(waitTicks("--election-timeout=5000"), 500);
  assert.equal(waitTicks("--election-timeout=5000", "--first-election-wait=2950"), 30);
  assert.equal(waitTicks("--first-election-wait=0"), 0);
  assert.throws(() => waitTicks("--first-election-wait=-2"), /first-election-wait/);
});
