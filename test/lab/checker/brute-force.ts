// A brute-force checker that tries every order of a small history. It is the oracle for the real checker.

import assert from "node:assert/strict";
import * as fc from "fast-check";
import { checkHistory, type Model, type Operation } from "../../../src/lab/checker/index.ts";

export const SEED = Number(process.env["KEELSON_SEED"] ?? 20260718);
const RUNS = Number(process.env["KEELSON_RUNS"] ?? 3000);

/** Returns the state after an operation, or undefined if the operation is illegal. */
type Step<State, Input, Output> = (
  state: State,
  operation: Operation<Input, Output>,
) => { readonly state: State } | undefined;

/** Whether any legal order respects real time. Operations with an unknown outcome may be omitted. */
function someOrder<State, Input, Output>(
  state: State,
  left: readonly Operation<Input, Output>[],
  step: Step<State, Input, Output>,
): boolean {
  if (!left.some(({ returned }) => returned !== undefined)) return true;
  return left.some((operation) => {
    const others = left.filter((other) => other !== operation);
    if (others.some(({ returned }) => returned !== undefined && returned.at < operation.invokedAt)) return false;
    const after = step(state, operation);
    return after !== undefined && someOrder(after.state, others, step);
  });
}

/** Asserts that the orders are legal, respect real time, and include every completed operation. */
function checkOrders<State, Input, Output>(
  orders: readonly (readonly Operation<Input, Output>[])[],
  history: readonly Operation<Input, Output>[],
  { initial, step }: { readonly initial: State; readonly step: Step<State, Input, Output> },
): void {
  const placed = new Set(orders.flat());
  for (const operation of history) assert.ok(operation.returned === undefined || placed.has(operation));
  let state = initial;
  for (const order of orders) {
    let latestCall = Number.NEGATIVE_INFINITY;
    for (const operation of order) {
      latestCall = Math.max(latestCall, operation.invokedAt);
      assert.ok((operation.returned?.at ?? Infinity) >= latestCall, "the order violates real time");
      const after = step(state, operation) ?? assert.fail("the order is not legal");
      state = after.state;
    }
  }
}

/** Compares the checker with trying every order on many small histories; both verdicts must have come up often. */
export async function compare<State, Input, Output>(options: {
  readonly model: Model<Input, Output>;
  readonly input: fc.Arbitrary<{ readonly input: Input; readonly output: Output }>;
  readonly initial: State;
  readonly step: Step<State, Input, Output>;
  /** The maximum number of operations per history. */
  readonly operations?: number;
}): Promise<void> {
  const operation = fc.record({
    step: options.input,
    invokedAt: fc.integer({ min: 0, max: 8 }),
    length: fc.integer({ min: 0, max: 5 }),
    known: fc.integer({ min: 0, max: 3 }),
  });
  const counts = new Map<string, number>();
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 1, maxLength: options.operations ?? 6 }), (drawn) => {
      const history = drawn.map(({ step, invokedAt, length, known }) => ({
        process: "p",
        input: step.input,
        invokedAt,
        returned: known === 0 ? undefined : { at: invokedAt + length, output: step.output },
      }));
      const expected = someOrder(options.initial, history, options.step) ? "linearizable" : "not-linearizable";
      const result = checkHistory({ model: options.model, history, withOrders: true });
      assert.equal(result.verdict, expected);
      if (result.verdict === "linearizable") {
        const orders = (result.orders ?? []).map(({ order }) => order.map(({ operation }) => operation));
        checkOrders(orders, history, options);
      }
      counts.set(expected, (counts.get(expected) ?? 0) + 1);
    }),
    { seed: SEED, numRuns: RUNS },
  );
  assert.ok([...counts.values()].every((count) => count > 200) && counts.size === 2, `seed ${SEED}`);
}
