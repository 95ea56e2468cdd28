// The observations that the adapters of recorded histories must keep, and what an explanation says about a violation.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  checkRecorded,
  pictureOf,
  type RecordedCheckOptions,
  readHistory,
  timelinePage,
} from "../../../src/lab/checker/index.ts";

function check(text: string, options: RecordedCheckOptions = {}) {
  const read = readHistory(text);
  assert.equal(read.kind, "history");
  const result = checkRecorded(read.history, options);
  return result.verdict === "malformed" ? assert.fail(result.reason) : result;
}

/** Returns the explanations, or the verdict if there is no violation. */
function explain(text: string, options: RecordedCheckOptions = {}): string {
  const result = check(text, options);
  if (result.verdict !== "not-linearizable") return result.verdict;
  return result.violations.map(({ explanation }) => explanation).join("\n");
}

const sequence = (...operations: readonly object[]): string =>
  operations.map((each, at) => JSON.stringify({ process: 0, call: 2 * at, return: 2 * at + 1, ...each })).join("\n");
const edn = (...operations: readonly (readonly [f: string, input: string, output: string, type?: string])[]): string =>
  operations
    .flatMap(([f, input, output, type = "ok"]) => [`[0 :invoke :${f} ${input}]`, `[0 :${type} :${f} ${output}]`])
    .join("\n");
const enqueues = (...values: readonly number[]): object[] => values.map((value) => ({ f: "enqueue", value }));
const drain = (...output: readonly number[]): object => ({ f: "drain", output });
const CRASHED_DEQUEUE = { f: "dequeue", return: undefined };

test("a drain that lacks values is blamed, and the lost values are named, even if they are equal to others", () => {
  for (const model of ["fifo-queue", "unordered-queue"] as const) {
    const lost = (...operations: readonly object[]): string => explain(sequence(...operations), { model });
    assert.match(lost(...enqueues(1, 2), drain()), /drain\(\) -> \[\] .* in line 3\nlost values: 1, 2 \(/s);
    assert.match(lost(...enqueues(1, 1, 2, 1), drain(1, 2)), /in line 5\nlost values: 1, 1 \(/);
    assert.match(lost(...enqueues(1), drain(), { f: "dequeue", output: 1 }), /in line 2\nlost values: 1 \(/);
    assert.match(lost(...enqueues(1, 2), CRASHED_DEQUEUE, drain()), /lost values: 1, 2 .* may have taken 1 of these/);
    assert.equal(lost(...enqueues(1, 2), CRASHED_DEQUEUE, drain(2)), "linearizable");
    assert.equal(lost({ f: "enqueue", value: 1, return: undefined }, drain()), "linearizable");
    assert.match(explain(sequence(drain(1)), { model, initial: [1, 2] }), /lost values: 2 \(/);
  }
  const keyed = ["a", "b"].flatMap((key) => [
    { f: "enqueue", key, value: key },
    { ...drain(), key },
  ]);
  assert.match(explain(sequence(...keyed)), /lost values: "a" \(.*lost values: "b" \(/s);
});

test("a drain of a FIFO queue lists its values in order, unless it returns a set", () => {
  const history = (output: string) => edn(["enqueue", "2", "2"], ["enqueue", "1", "1"], ["drain", "nil", output]);
  assert.match(explain(history("[1 2]")), /drain\(\) -> \[1,2\] .* cannot be placed/);
  assert.equal(explain(history("[1 2]"), { model: "unordered-queue" }), "linearizable");
  assert.equal(explain(history("#{1 2}")), "linearizable");
});

test("a failed comparison among transactions is checked", () => {
  const write = { f: "txn", value: [["w", "x", 1]] };
  const refused = { f: "cas", key: "x", value: [1, 2], output: false };
  assert.match(explain(sequence(write, refused)), /cas "x" 1 2 -> false.* cannot be placed/);
  assert.equal(
    explain(sequence(write, { f: "txn", value: [["w", "x", 3]], return: undefined }, refused)),
    "linearizable",
  );
  const failed = edn(["write", "[:x 1]", "[:x 1]"], ["cas", "[:x [5 2]]", "[:x [5 2]]", "fail"]);
  assert.equal(explain(failed, { model: "transactions", failedCas: "refused" }), "linearizable");
});

test("a history does not pass if a result is impossible or cannot be checked", () => {
  const add = { f: "add", value: "a" };
  assert.match(explain(sequence(add, { f: "read", output: ["a", "a"] })), /returned "a" more than once/);
  assert.equal(explain(sequence(add, { f: "contains", value: "a" })), "unknown");
  const write = ["w", "x", 1];
  for (const output of [false, [write, ["r", "x", 5]]])
    assert.equal(explain(sequence({ f: "txn", value: [write], output })), "unknown");
});

test("a write without a value causes a warning, and a write of null does not", () => {
  const reasons = (text: string) => check(text).warnings?.map(({ line, reason }) => `${line}: ${reason}`);
  const warning = ["1: write has no value, so its argument is taken to be nil"];
  const events = ["invoke", "ok"].map((type) => JSON.stringify({ process: 0, type, f: "write" })).join("\n");
  const maps = "{:process 0 :type :invoke :f :write}\n{:process 0 :type :ok :f :write}";
  for (const text of [sequence({ f: "write" }), events, maps]) assert.deepEqual(reasons(text), warning);
  assert.equal(reasons(sequence({ f: "write", value: null })), undefined);
});

test("an explanation says that nobody wrote a value, and shows maps and sets as they were written", () => {
  assert.match(explain(sequence({ f: "read", output: 5 })), /\nno operation ever wrote 5$/);
  const map = '{:tags #{:a}, :value "a", :version [1 nil]}';
  assert.ok(explain(edn(["read", "nil", map])).includes(`read() -> ${map} by`));
  const txn = edn(
    ["txn", "[[:w :x {:a 1}]]", "[[:w :x {:a 1}]]"],
    ["txn", "[[:r :x nil]]", "[[:r :x {:a 1}]]"],
    ["txn", "[[:r :x nil]]", "[[:r :x 2]]"],
  );
  assert.match(explain(txn), /then the value is \{":x": \{:a 1\}\}/);
  assert.match(explain(sequence({ f: "read", output: { a: [1, { b: 2 }] } })), /-> \{"a":\[1,\{"b":2\}\]\} by/);
});

/** The read in line 602 returns a value that nobody wrote, which gives the verdict at once. */
const LONG = Array.from({ length: 1000 }, (_, at) => {
  const operation = at % 2 ? { f: "read", output: at === 601 ? -1 : at } : { f: "write", value: at + 1 };
  return { process: at % 5, call: at * 10, return: at * 10 + 35, ...operation };
});

test("if a limit ends the search for the faulty operation, no operation is blamed", () => {
  for (const limit of [{ stepsMax: 1000 }, { bytesMax: 100 }, { shouldStop: () => true }]) {
    const result = check(sequence(...LONG), limit);
    assert.equal(result.verdict, "not-linearizable");
    const [violation = assert.fail()] = result.violations;
    assert.equal(violation.isLocated, false);
    assert.match(violation.explanation, /^not linearizable: the faulty operation was not located within [^\n]+$/);
    assert.deepEqual(pictureOf(violation, result).operations, []);
    assert.doesNotMatch(timelinePage(violation, { title: "long" }), /cannot be placed/);
  }
});

test("the verdict is reported before any step is spent on locating, and undecided parts are named", () => {
  const steps: number[] = [];
  const result = check(sequence(...LONG), { onViolation: (facts) => steps.push(facts.steps) });
  assert.deepEqual(steps, [0]);
  assert.ok(result.steps > 1000);
  const keys = [{ f: "read", key: "a", output: 1 }, ...LONG.slice(0, 600).map((each) => ({ ...each, key: "b" }))];
  const partial = check(sequence(...keys), { stepsMax: 100 });
  assert.equal(partial.verdict, "not-linearizable");
  assert.equal(partial.undecided, 'key "b": no verdict within 100 model steps');
});
