// The first election after a restart of all members, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runSeed } from "../../../src/lab/engine/index.ts";

/**
 * Stops three members and restarts the last `count`. Returns the time until a leader is elected, and the log output.
 */
async function restart(initialClusterState: "auto" | "new", count: number) {
  const result = { ms: 0, log: "" };
  const { failure } = await runSeed(
    {
      seed: 1,
      hasSecret: true,
      config: { initialClusterState },
      trace(event) {
        if (event.type === "replica-output") result.log += event.text;
      },
    },
    async (run) => {
      const members = run.members.map((name) => run.cluster.member(name));
      for (const member of members) await member.stop();
      for (const member of members.slice(-count)) member.start();
      const began = run.nowMs;
      while (run.leader === undefined) await run.sleep(50);
      result.ms = run.nowMs - began;
    },
  );
  assert.ifError(failure?.error);
  return result;
}

for (const state of ["auto", "new"] as const) {
  test(`with --initial-cluster-state=${state}, a restarted majority waits ten election timeouts for the third member`, async () => {
    const { ms, log } = await restart(state, 2);
    assert.ok(ms >= 10_000 && ms < 15_000, `${ms} ms`);
    assert.match(
      log,
      /delays the election for up to 10 s after its start: no response from \w+, whose log may be newer/,
    );
  });

  test(`with --initial-cluster-state=${state}, the first election is not delayed if all members restart`, async () => {
    const { ms, log } = await restart(state, 3);
    assert.ok(ms < 5000, `${ms} ms`);
    assert.doesNotMatch(log, /delays the election/);
  });
}
