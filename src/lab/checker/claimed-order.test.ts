import assert from "node:assert/strict";
import test from "node:test";
import { checkHistory } from "./check.ts";
import { provesClaim } from "./claimed-order.ts";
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
  return provesClaim(history, { machine: model.compile(history), placeOf }).proven !== undefined;
}

test("an order that fits what was seen, and when, proves a history; reads come after the write at their place", () => {
  assert.equal(proven([write(1, 0, 9), write(2, 1, 8), read(1, 2, 3), read(2, 10, 11)], [1, 2, 1, 2]), true);
});

test("an order with a wrong answer proves nothing", () => {
  assert.equal(proven([write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)], [1, 2, 2]), false);
});

test("an order proves nothing that puts an operation before one that had returned when it was called", () => {
  assert.equal(proven([write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)], [2, 1, 2]), false);
  assert.equal(proven([write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)], [1, 2, 1]), false);
});

test("an operation that returned needs a place, one of unknown outcome does not", () => {
  assert.equal(proven([write(1, 0, 1), write(2, 2), read(1, 4, 5)], [1, undefined, 1]), true);
  assert.equal(proven([write(1, 0, 1), write(2, 2), read(2, 4, 5)], [1, 7, 7]), true);
  assert.equal(proven([write(1, 0, 1), read(1, 4, 5)], [undefined, 1]), false);
});

test("a wrong claim changes no verdict", () => {
  const right = [write(1, 0, 1), write(2, 2, 3), read(2, 4, 5)];
  const wrong = [write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)];
  for (const placeOf of [() => 1, () => undefined, ({ invokedAt }: RegisterOperation) => -invokedAt]) {
    assert.equal(checkHistory({ model, history: right, placeOf }).verdict, "linearizable");
    assert.equal(checkHistory({ model, history: wrong, placeOf }).verdict, "not-linearizable");
  }
});
