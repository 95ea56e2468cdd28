// startMember on virtual time. A real timer, clock or random number inside db/member or db/api would make these runs
// fail or differ.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runSeed } from "../../../src/lab/engine/index.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";

/**
 * Starts three members, adds a learner, and stops them one by one. Returns their messages and log lines, with the
 * times.
 */
async function historyOf(seed: number): Promise<readonly TraceEvent[]> {
  const history: TraceEvent[] = [];
  const { failure } = await runSeed({ seed, trace: (event) => history.push(event) }, async (run) => {
    const client = run.client();
    const add = () => client.cluster.add([run.cluster.peerUrlOf("m4")], { isLearner: true });
    await assert.rejects(add(), /unhealthy cluster/, "the leader was elected less than 5 s ago");
    await run.sleep(5000);
    await add();
    const leader = run.leader ?? assert.fail("no leader");
    for (const name of new Set([leader, ...run.members])) await run.cluster.member(name).stop();
  });
  assert.ifError(failure?.error);
  return history;
}

test("a cluster in virtual time is deterministic for a given seed", async () => {
  const history = await historyOf(1);
  assert.ok(history.some((event) => event.type === "replica-output" && event.text.includes("transferred leadership")));
  assert.deepEqual(await historyOf(1), history);
  assert.notDeepEqual((await historyOf(2)).slice(1), history.slice(1));
});
