// A member that stays faulty during the liveness phase returns only at the end of the run. Its pending reads have had
// no time for a retry, so they must not violate the rule "a healed member answers".
import assert from "node:assert/strict";
import { test } from "node:test";
import { runKeelson } from "../../support/run-program.ts";

/** In these seeds, such a member still has a pending read when the cluster first becomes idle. */
const SEEDS = ["186", "374", "839"];

for (const seed of SEEDS) {
  test(`members seed ${seed}: a member that has just returned need not have served its reads yet`, async () => {
    const { status, stdout } = await runKeelson(["simulate", "--system", "members", "--seed", seed]);
    assert.equal(status, 0, stdout);
  });
}
