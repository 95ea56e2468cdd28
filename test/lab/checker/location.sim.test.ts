// For every model, the verdict on a history with an injected fault, and the operation that is blamed for it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { checkRecorded, MODEL_NAMES, type ModelName, readHistory } from "../../../src/lab/checker/index.ts";
import { SEED } from "./brute-force.ts";
import { generateRows, hasLegalOrder, REFERENCE_OBJECTS, type Row, withChangedRow } from "./reference-objects.ts";

const RUNS = Number(process.env["KEELSON_RUNS"] ?? 300);

const textOf = (rows: readonly Row[]): string => rows.map((row) => JSON.stringify(row)).join("\n");

/** Returns the blamed rows, the earliest first. There are none if the history is linearizable. */
function check(model: ModelName, rows: readonly Row[], stepsMax = 5_000_000) {
  const read = readHistory(textOf(rows));
  assert.equal(read.kind, "history");
  const result = checkRecorded(read.history, { model, initial: null, stepsMax });
  assert.ok(result.verdict === "linearizable" || result.verdict === "not-linearizable", JSON.stringify(result));
  const violations = result.verdict === "linearizable" ? [] : result.violations;
  assert.ok(violations.every(({ isLocated }) => isLocated));
  const blamed = violations.flatMap(({ blocked }) => rows[blocked.line - 1] ?? []);
  return { steps: result.steps, violations, blamed: blamed.sort((a, b) => (a.return ?? 0) - (b.return ?? 0)) };
}

for (const model of MODEL_NAMES) {
  const object = REFERENCE_OBJECTS[model];

  test(`${model}: the one wrong response in a sequential history is blamed`, () => {
    let faults = 0;
    for (let run = 0; run < RUNS / 2; run++) {
      const prng = new Prng(`${SEED}/${model}/${run}`);
      const shape = { operations: 30, overlap: 1, values: prng.pick([3, Infinity]), unknown: 0 };
      const rows = generateRows(object, prng, shape);
      assert.deepEqual(check(model, rows).blamed, [], textOf(rows));
      const at = prng.integer({ from: 0, to: rows.length - 1 });
      const wrong = withChangedRow(rows, at, prng);
      if (hasLegalOrder(model, wrong.slice(0, at + 1))) continue;
      faults += 1;
      assert.deepEqual(check(model, wrong).blamed, [wrong[at]], textOf(wrong));
    }
    assert.ok(faults > RUNS / 50, `only ${faults} faults`);
  });

  test(`${model}: the verdict and the location in a small concurrent history agree with brute force`, () => {
    let faults = 0;
    for (let run = 0; run < RUNS; run++) {
      const prng = new Prng(`${SEED}/${model}/${run}`);
      const [overlap, values, unknown] = [prng.pick([1, 2, 3]), prng.pick([2, Infinity]), prng.pick([0, 0.2])];
      let rows = generateRows(object, prng, { operations: 9, overlap, values, unknown });
      for (let change = 0; change < 3; change++) rows = withChangedRow(rows, prng.integer({ from: 0, to: 8 }), prng);
      const returns = rows.flatMap((row) => row.return ?? []).sort((a, b) => a - b);
      const expected = hasLegalOrder(model, rows) ? undefined : returns.find((at) => !hasLegalOrder(model, rows, at));
      assert.equal(check(model, rows).blamed[0]?.return, expected, textOf(rows));
      if (expected !== undefined) faults += 1;
    }
    assert.ok(faults > RUNS / 25 && faults < RUNS, `${faults} faults`);
  });
}

test("a stale read in a long concurrent history is located, however many steps that takes", () => {
  const shape = { operations: 200, overlap: 3, values: Infinity, unknown: 0 };
  const rows = generateRows(REFERENCE_OBJECTS.register, new Prng(`${SEED}`), shape);
  const at = rows.findIndex(({ f }, index) => f === "read" && index > 140);
  const stale = rows.findLast(({ f }, index) => f === "write" && index < at - 60)?.value ?? null;
  const wrong = rows.map((row, index) => (index === at ? { ...row, output: stale } : row));
  const { blamed, steps } = check("register", wrong, Infinity);
  assert.deepEqual(blamed, [wrong[at]]);
  assert.ok(steps > 1_000_000, `only ${steps} steps`);
});

for (const model of ["fifo-queue", "unordered-queue"] as const) {
  const { apply } = REFERENCE_OBJECTS[model];
  const growing = {
    apply,
    choose: (prng: Prng, value: () => number) =>
      prng.chance(0.55) ? { f: "enqueue", value: value() } : { f: "dequeue" },
  };

  test(`${model}: a correct history needs no search, even with drains, crashes and some repeated values`, () => {
    for (let run = 0; run < RUNS / 5; run++) {
      const prng = new Prng(`${SEED}/${model}/${run}`);
      const [values, unknown] = prng.pick([
        [Infinity, 0.1],
        [100, 0],
      ] as const);
      const rows = generateRows(REFERENCE_OBJECTS[model], prng, { operations: 60, overlap: 4, values, unknown });
      assert.deepEqual(check(model, rows, 0).blamed, [], textOf(rows));
    }
  });

  test(`${model}: a long history of ten clients needs no search, and its faults are located`, () => {
    const prng = new Prng(`${SEED}/${model}`);
    const before = generateRows(growing, prng, { operations: 2000, overlap: 10, values: Infinity, unknown: 0 });
    const taken = new Set(before.map(({ output }) => output));
    const left = before.flatMap(({ value }) => (value === undefined || taken.has(value) ? [] : [value]));
    const drain = { process: -1, f: "drain", call: 30_000, return: 30_001, output: left };
    const rows = [...before, drain];
    assert.equal(check(model, rows).steps, rows.length + left.length);

    const lossy = { ...drain, output: left.filter((_, at) => at !== 5 && at !== left.length - 1) };
    const loss = check(model, [...before, lossy], 100_000);
    assert.deepEqual(loss.blamed, [lossy]);
    assert.match(loss.violations[0]?.explanation ?? "", new RegExp(`lost values: ${left[5]}, ${left.at(-1)} \\(`));

    const first = before.find(({ output }) => typeof output === "number")?.output ?? null;
    const again = { process: -2, f: "dequeue", call: 15_000, return: 15_001, output: first };
    assert.deepEqual(check(model, [...rows, again], 100_000).blamed, [again]);
  });
}
