import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../base/index.ts";
import { StepBudget } from "./step-budget.ts";
import { MemoryEngine } from "./storage/memory-engine.ts";
import { Store } from "./store.ts";

test("Store.phase reports a long command, a large commit and replacement by a snapshot", () => {
  const store = new Store(new MemoryEngine());
  for (let at = 0; at < 100; at++)
    store.apply({ type: "put", request: { key: Uint8Array.of(1, at), value: Uint8Array.of(at) } });
  const phases = [store.phase];
  const request = { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(2) };
  const deleting = store.applying({ type: "delete-range", request }, { budget: new StepBudget(1) });
  for (const step of [
    () => deleting.next(),
    () => store.commitAhead(10),
    () => runAllSteps(deleting),
    () => store.commit(101),
    () => store.replaced(),
  ]) {
    step();
    phases.push(store.phase);
  }
  assert.deepEqual(phases, ["settled", "applying", "applying", "committing", "settled", "replaced"]);
});
