import assert from "node:assert/strict";
import { test } from "node:test";
import { type Clock, encodeText } from "../../base/index.ts";
import { IncrementHolds } from "./increment-holds.ts";

function stage({ isPermitted = true } = {}) {
  const time = { nowMs: 0 };
  const never = () => ({ cancel: () => undefined });
  const clock: Clock = { now: () => time.nowMs, wallMs: () => 0, after: never, every: never, nextTurn: never };
  const holds = new IncrementHolds(clock, () => isPermitted);
  const observer = holds.observing(undefined);
  const incrementOf = (key: string) => ({ type: "increment", request: { key: encodeText(key), delta: 1 } }) as const;
  const swap = ({ succeeded = false, operand = 1 } = {}): void => {
    const compare = [{ key: encodeText("n"), target: "mod", result: "equal", operand }] as const;
    observer.applied?.(
      { type: "txn", request: { compare, success: [], failure: [] } },
      { type: "txn", revision: 2, succeeded, responses: [] },
    );
  };
  const conflict = (operand = 1): void => {
    observer.applied?.(incrementOf("n"), { type: "increment", revision: 2, value: 1, lease: 0n });
    swap({ operand });
  };
  const wait = (key = "n") => holds.before(undefined).roomFor(incrementOf(key));
  return { time, holds, swap, conflict, wait };
}

test("the second conflict holds a key's increments until a swap succeeds or the member stops", async () => {
  for (const stops of [false, true]) {
    const { holds, swap, conflict, wait } = stage();
    conflict();
    assert.equal(wait(), undefined);
    conflict();
    const waiting = wait();
    assert.notEqual(waiting, undefined);
    assert.equal(wait("other"), undefined);
    if (stops) holds.stop();
    else swap({ succeeded: true });
    await waiting;
    assert.equal(wait(), undefined);
  }
});

test("constant conflicts hold a key for a quarter of the time", () => {
  const { time, conflict, wait } = stage();
  let heldMs = 0;
  for (; time.nowMs < 20_000; time.nowMs += 100) {
    conflict();
    if (wait() !== undefined) heldMs += 100;
  }
  assert.equal(heldMs, 5000);
});

const HARMLESS = [
  { name: "conflicts of a user who may not write the key", isPermitted: false, operand: 1, gapMs: 0 },
  { name: "attempts to create the key", isPermitted: true, operand: 0, gapMs: 0 },
  { name: "rare conflicts", isPermitted: true, operand: 1, gapMs: 5000 },
];
for (const { name, isPermitted, operand, gapMs } of HARMLESS) {
  test(`${name} don't hold increments`, () => {
    const { time, conflict, wait } = stage({ isPermitted });
    conflict(operand);
    time.nowMs += gapMs;
    conflict(operand);
    assert.equal(wait(), undefined);
  });
}
