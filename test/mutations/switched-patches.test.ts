import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { type Mutation, SWITCH } from "./planted-bug.ts";
import { behindSwitch } from "./switched-patches.ts";

const SOURCE = `
const LIMIT = 10;
const pair = (n) => ({ n });
class Counter {
  add(n) {
    const sum = n + 1;
    return Math.min(sum, LIMIT);
  }
}
pair(new Counter().add(4)).n`;

function mutation(...changes: readonly (readonly [string, string])[]): Mutation {
  return { patches: changes.map(([find, replace]) => ({ file: "x.ts", find, replace })) };
}

/** Evaluates the source with each mutation, and finally with none. An unswitchable mutation yields undefined. */
function valuesWith(...mutations: readonly Mutation[]): unknown[] {
  const { patches, positions } = behindSwitch(mutations, () => SOURCE);
  const valueAt = (position?: number) => runInNewContext(patches[0]?.replace ?? "", { [SWITCH]: position });
  return [...mutations.map((one) => (positions.has(one) ? valueAt(positions.get(one)) : undefined)), valueAt()];
}

test("each position of the mutant switch enables all patches of one mutation, and no others", () => {
  const inTwoFunctions = mutation(["n + 1", "n + 2"], ["{ n }", "{ n: -n }"]);
  assert.deepEqual(valuesWith(mutation(["n + 1", "n - 1"]), mutation(["min", "max"]), inTwoFunctions), [3, 10, -6, 5]);
});

test("the mutant switch excludes a mutation that has any patch outside a function body", () => {
  const ofConstant = mutation(["n + 1", "n - 1"], ["LIMIT = 10", "LIMIT = 1"]);
  const ofParameter = mutation(["add(n)", "add(_, n = 0)"]);
  assert.deepEqual(valuesWith(ofConstant, ofParameter), [undefined, undefined, 5]);
});
