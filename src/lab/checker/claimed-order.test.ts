import assert from "node:assert/strict";
import test from "node:test";
import { checkHistory } from "./check.ts";
import { verifyClaimedOrder } from "./claimed-order.ts";
import type { Operation } from "./history.ts";
import { type RegisterInput, type RegisterOutput, registerModel } from "./models/register.ts";

type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

const model = registerModel();

function operation(
  input: RegisterInput,
  times: readonly [number, number?],
  output?: RegisterOutput,
): RegisterOperation {
  const [invokedAt, at] = times;
  return { process: "p", input, invokedAt, returned: at === undefined ? undefined : { at, output } };
}

const write = (value: number, ...times: [number, number?]) => operation({ kind: "write", value }, times);
const read = (value: number, ...times: [number, number]) => operation({ kind: "read" }, times, value);

function proven(history: readonly RegisterOperation[], places: readonly (number | undefined)[]): boolean {
  const placeOf = (each: RegisterOperation) => places[history.indexOf(each)];
  return verifyClaimedOrder(history, { machine: model.compile(history), placeOf }).proven !== undefined;
}

test("verifyClaimedOrder accepts a legal real-time order, and sorts reads after the write at the same position", () => {
  assert.equal(proven([write(1, 0, 9), write(2, 1, 8), read(1, 2, 3), read(2, 10, 11)], [1, 2, 1, 2]), true);
});

test("verifyClaimedOrder rejects an order in which a read returns the wrong value", () => {
  assert.equal(proven([write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)], [1, 2, 2]), false);
});

test("verifyClaimedOrder rejects an order that violates real time", () => {
  assert.equal(proven([write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)], [2, 1, 2]), false);
  assert.equal(proven([write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)], [1, 2, 1]), false);
});

test("a claimed order must include completed operations, but may omit those with an unknown outcome", () => {
  assert.equal(proven([write(1, 0, 1), write(2, 2), read(1, 4, 5)], [1, undefined, 1]), true);
  assert.equal(proven([write(1, 0, 1), write(2, 2), read(2, 4, 5)], [1, 7, 7]), true);
  assert.equal(proven([write(1, 0, 1), read(1, 4, 5)], [undefined, 1]), false);
});

test("an incorrect claimed order does not change the verdict of checkHistory", () => {
  const right = [write(1, 0, 1), write(2, 2, 3), read(2, 4, 5)];
  const wrong = [write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)];
  for (const placeOf of [() => 1, () => undefined, ({ invokedAt }: RegisterOperation) => -invokedAt]) {
    assert.equal(checkHistory({ model, history: right, placeOf }).verdict, "linearizable");
    assert.equal(checkHistory({ model, history: wrong, placeOf }).verdict, "not-linearizable");
  }
});
