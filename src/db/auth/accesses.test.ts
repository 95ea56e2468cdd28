import assert from "node:assert/strict";
import { test } from "node:test";
import { accessesOf } from "./accesses.ts";

test("a transaction checks a lease's permissions once, however many keys it attaches to the lease", () => {
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
  const put = (key: string) => ({ type: "put", request: { key: bytes(key), value: bytes("1"), lease: 7n } }) as const;
  const request = { compare: [], success: [put("a"), put("b")], failure: [put("c")] };
  const accesses = [...accessesOf({ type: "txn", request })];
  assert.deepEqual(accesses.slice(3), [{ mode: "write", lease: 7n }]);
});

test("a put or a deletion with prevKv also requires read permission", () => {
  const request = { key: Uint8Array.of(1), value: Uint8Array.of(2) };
  for (const type of ["put", "delete-range"] as const) {
    const modesOf = (prevKv: boolean) =>
      [...accessesOf({ type, request: { ...request, prevKv } })].map(({ mode }) => mode);
    assert.deepEqual([modesOf(false), modesOf(true)], [["write"], ["write", "read"]], type);
  }
});
