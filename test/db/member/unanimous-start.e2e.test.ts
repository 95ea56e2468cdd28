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

test("with --initial-cluster-state=auto, a restarted majority waits ten election timeouts for the third member", async () => {
  const { ms, log } = await restart("auto", 2);
  assert.ok(ms >= 10_000 && ms < 15_000, `${ms} ms`);
  assert.match(log, /delays the election for up to 10 s after its start: no response from \w+, whose log may be newer/);
});

test("the first election is not delayed if all members restart, or with --initial-cluster-state=new", async () => {
  for (const { ms, log } of [await restart("auto", 3), await restart("new", 2)]) {
    assert.ok(ms < 5000, `${ms} ms`);
    assert.doesNotMatch(log, /delays the election/);
  }
});
