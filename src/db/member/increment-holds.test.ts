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
  let count = 0;
  /** A number is compared with the counter's revision, and a string with its value. */
  const swap = ({ succeeded = false, operand = 1 }: { succeeded?: boolean; operand?: number | string } = {}): void => {
    const expected =
      typeof operand === "string"
        ? ({ target: "value", operand: encodeText(operand) } as const)
        : ({ target: "mod", operand } as const);
    const compare = [{ key: encodeText("n"), result: "equal", ...expected }] as const;
    observer.applied?.(
      { type: "txn", request: { compare, success: [], failure: [] } },
      { type: "txn", revision: 2, succeeded, responses: [] },
    );
  };
  const conflict = (operand: number | string = count + 1): void => {
    observer.applied?.(incrementOf("n"), { type: "increment", revision: 2, value: ++count, lease: 0n });
    swap({ operand });
  };
  const wait = (key = "n") => holds.before(undefined).waitToPropose(incrementOf(key));
  return { time, holds, swap, conflict, wait };
}

test("a second compare-and-swap conflict delays a key's increments until a swap succeeds or the member stops", async () => {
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

test("a retried value comparison delays increments, even when interleaved with a constant condition", () => {
  const { conflict, wait } = stage();
  for (const operand of ["0", "100", "2"]) conflict(operand);
  assert.notEqual(wait(), undefined);
});

test("continuous compare-and-swap conflicts delay a key's increments for a quarter of the time", () => {
  const { time, conflict, wait } = stage();
  let heldMs = 0;
  for (; time.nowMs < 20_000; time.nowMs += 100) {
    conflict();
    if (wait() !== undefined) heldMs += 100;
  }
  assert.equal(heldMs, 5000);
});

const HARMLESS = [
  { name: "conflicts of a user who may not write the key", isPermitted: false, operands: [1, 2], gapMs: 0 },
  { name: "attempts to create the key", isPermitted: true, operands: [1, 0], gapMs: 0 },
  { name: "rare conflicts", isPermitted: true, operands: [1, 2], gapMs: 5000 },
  { name: "repeated comparisons with one revision", isPermitted: true, operands: [1, 1, 1], gapMs: 0 },
  { name: "alternating constant conditions", isPermitted: true, operands: ["2", "3", 1, "2", "3", 1], gapMs: 0 },
  { name: "values that the counter never had", isPermitted: true, operands: ["100", "-1", "done"], gapMs: 0 },
];
for (const { name, isPermitted, operands, gapMs } of HARMLESS) {
  test(`${name} don't delay a counter's increments`, () => {
    const { time, conflict, wait } = stage({ isPermitted });
    for (const operand of operands) {
      time.nowMs += gapMs;
      conflict(operand);
      assert.equal(wait(), undefined);
    }
  });
}
