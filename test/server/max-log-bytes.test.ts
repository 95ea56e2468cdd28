// Tests how --max-log-bytes sets the replica's limits. log-compactor.test.ts tests how the limits are enforced.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaOptions } from "../../src/db/member/config.ts";
import { limitsOf } from "../../src/db/replica/index.ts";
import { loadConfig } from "../../src/server/config/server-config.ts";

const MIB = 1024 * 1024;

function logLimitsMib(...flags: string[]): { singleMember: number; cluster: number } {
  const config = { ...loadConfig(flags, {}).config, memory: { storeBytes: 1, writeBytes: 128 * MIB } };
  const limits = limitsOf(replicaOptions(config, { memberId: 1n }, { uint32: () => 0 }));
  return { singleMember: limits.singleMemberLogBytesMax / MIB, cluster: limits.logBytesMax / MIB };
}

test("a single member keeps 16 MiB of log by default", () => {
  assert.deepEqual(logLimitsMib(), { singleMember: 16, cluster: 128 });
  assert.deepEqual(logLimitsMib("--max-log-bytes=0"), { singleMember: 16, cluster: 128 });
});

test("an explicit --max-log-bytes also applies to a single member", () => {
  for (const mib of [1, 64, 128, 256])
    assert.deepEqual(logLimitsMib(`--max-log-bytes=${mib * MIB}`), { singleMember: mib, cluster: mib });
});
