// Tests the fast path for responses with revisions, and its fallback to the search.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type CheckResult,
  checkHistory,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
  type Operation,
} from "./index.ts";

type StoreOperation = Operation<KeyValueInput, KeyValueOutput>;

function put(
  value: string,
  at: number,
  { revision, key = "k" }: { revision?: number; key?: string } = {},
): StoreOperation {
  const input = { kind: "put", key, value } as const;
  return { process: "w", input, invokedAt: at, returned: { at: at + 1, output: undefined, revision } };
}

function get(
  output: string | undefined,
  at: number,
  { revision, key = "k" }: { revision?: number; key?: string } = {},
): StoreOperation {
  return { process: "r", input: { kind: "get", key }, invokedAt: at, returned: { at: at + 1, output, revision } };
}

function remove(at: number, until: number, revision: number): StoreOperation {
  const input = { kind: "delete", key: "k" } as const;
  return { process: "d", input, invokedAt: at, returned: { at: until, output: undefined, revision } };
}

const check = (...history: readonly StoreOperation[]): CheckResult<KeyValueInput, KeyValueOutput> =>
  checkHistory({ model: keyValueModel(), history });

test("replay by revision takes one step per operation", () => {
  const history = Array.from({ length: 1000 }, (_, index) => [
    put(String(index), index * 10, { revision: index + 1 }),
    get(String(index), index * 10 + 5, { revision: index + 1 }),
  ]).flat();
  const result = check(...history);
  assert.deepEqual([result.verdict, result.steps], ["linearizable", 2000]);
});

test("a read that disagrees with the value at its revision is a violation", () => {
  const result = check(put("a", 0, { revision: 1 }), put("b", 2, { revision: 2 }), get("a", 4, { revision: 2 }));
  assert.ok(result.verdict === "not-linearizable");
  assert.match(result.violations[0]?.explanation ?? "", /at revision 2 the value is "b"/);
});

test("a revision older than one returned before the call is a violation, even for a different key", () => {
  const result = check(put("a", 0, { revision: 5 }), get(undefined, 4, { revision: 4, key: "other" }));
  assert.ok(result.verdict === "not-linearizable");
  assert.match(result.violations[0]?.explanation ?? "", /its revision 4 is older than 5/);
});

test("the legal order before a stale revision has the earlier operations, and not the stale one", () => {
  const [first, stale] = [put("a", 0, { revision: 9007199254740991 }), put("b", 2, { revision: 3 })];
  const result = check(first, stale, put("c", 4, { revision: 4 }));
  assert.ok(result.verdict === "not-linearizable");
  assert.equal(result.violations[0]?.blocked, stale);
  assert.deepEqual(
    result.violations[0]?.prefix.map(({ operation }) => operation),
    [first],
  );
});

test("two mutations of a key with the same revision are a violation", () => {
  assert.equal(check(put("a", 0, { revision: 1 }), put("b", 0, { revision: 1 })).verdict, "not-linearizable");
});

test("replay by revision falls back to the search if a mutation has an unknown outcome", () => {
  const lost: StoreOperation = {
    process: "x",
    input: { kind: "put", key: "k", value: "lost" },
    invokedAt: 1,
    returned: undefined,
  };
  const seen = [put("a", 0, { revision: 1 }), lost, get("lost", 4, { revision: 2 })];
  assert.equal(check(...seen).verdict, "linearizable");
  assert.equal(check(...seen, get("never", 6, { revision: 3 })).verdict, "not-linearizable");
});

test("deleting an absent key returns the current revision instead of creating one", () => {
  const gone = [put("a", 0, { revision: 2 }), remove(2, 3, 3)];
  assert.equal(check(...gone, remove(4, 5, 3), get(undefined, 6, { revision: 3 })).verdict, "linearizable");
  assert.equal(check(...gone, put("b", 4, { revision: 4, key: "l" }), remove(6, 7, 4)).verdict, "linearizable");
  assert.equal(check(remove(0, 1, 1), put("a", 2, { revision: 2 })).verdict, "linearizable");
});

test("deleting an existing key must create a new revision", () => {
  const elsewhere = put("b", 2, { revision: 3, key: "l" });
  assert.equal(check(put("a", 0, { revision: 2 }), elsewhere, remove(4, 5, 3)).verdict, "not-linearizable");
  assert.equal(check(put("a", 0, { revision: 2 }), remove(0, 1, 2)).verdict, "not-linearizable");
});

test("any of several concurrent deletes with the same revision may have removed the key", () => {
  const history = [put("a", 0, { revision: 2 }), remove(3, 9, 3), remove(2, 4, 3), remove(5, 6, 3)];
  assert.equal(check(...history).verdict, "linearizable");
});

test("a delete may find the key absent after another delete with an unknown outcome", () => {
  const lost: StoreOperation = { process: "x", input: { kind: "delete", key: "k" }, invokedAt: 2, returned: undefined };
  const known = get("other", 4, { revision: 3, key: "l" });
  const other = put("other", 3, { revision: 3, key: "l" });
  const history = [put("a", 0, { revision: 1 }), lost, other, known, remove(6, 7, 3)];
  assert.equal(check(...history).verdict, "linearizable");
});
