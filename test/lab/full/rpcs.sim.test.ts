// The system `full` calls every RPC of the API, from the process that its table names.
import assert from "node:assert/strict";
import { test } from "node:test";
import { METHODS } from "../../../src/db/api/index.ts";
import { simulateFullSeed } from "../../../src/lab/full/index.ts";
import { generatePlan } from "../../../src/lab/full/plan.ts";
import { RPCS } from "../../../src/lab/full/rpcs.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";

const SEEDS_MAX = 100;

test("the simulator's RPC table lists every method that members serve", () => {
  const paths = RPCS.map(({ method }) => `/${method.parent.typeName}/${method.name}`);
  assert.deepEqual(paths.sort(), METHODS.map(({ path }) => path).sort());
});

test("the full simulation exercises every RPC from its listed caller, without client warnings", async (t) => {
  const warn = t.mock.method(process, "emitWarning");
  const missing = new Set(RPCS.map(({ method, caller }) => `${method.name} response to ${caller}`));
  const trace = (event: TraceEvent): void => {
    if (event.type !== "send") return;
    for (const name of (event.summary ?? event.message).split(", "))
      missing.delete(`${name} to ${event.to.replace(/\d+$/, "")}`);
  };
  for (let seed = 1, runs = 0; missing.size > 0 && runs < SEEDS_MAX; seed++) {
    const { hasAdmin, hasAuth } = generatePlan(String(seed), undefined);
    if (!hasAdmin || !hasAuth) continue;
    runs++;
    assert.equal(
      (await simulateFullSeed(String(seed), { trace })).violation,
      undefined,
      `keelson simulate --system full --seed ${seed}`,
    );
  }
  assert.deepEqual([...missing], []);
  assert.equal(warn.mock.callCount(), 0);
});
