// Tests that the lease and lock checkers detect violations in hand-built histories.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { earlyExpiries, wrongHolders } from "./lock-verdict.ts";
import type { LeaseRecord } from "./locks.ts";

const lease: LeaseRecord = {
  key: "lock/1",
  ttlMs: 3000,
  renewedAt: 1000,
  isRevokeRequested: false,
  expiredAt: undefined,
};
const put = (revision: number, key: string, value = "waits"): SeenEvent => ({ revision, type: "put", key, value });
const remove = (revision: number, key: string): SeenEvent => ({ revision, type: "delete", key, value: "" });

test("earlyExpiries reports a leased key that was deleted before its TTL elapsed", () => {
  const log = [put(2, "lock/1"), remove(3, "lock/1")];
  assert.deepEqual(earlyExpiries([lease], log, new Map([[3, 4000]])), []);
  assert.match(earlyExpiries([lease], log, new Map([[3, 3990]])).join(), /lock\/1 was gone 10 ms before/);
});

test("earlyExpiries reports a keep-alive that found no lease before the TTL elapsed", () => {
  assert.deepEqual(earlyExpiries([{ ...lease, expiredAt: 4001 }], [], new Map()), []);
  assert.match(earlyExpiries([{ ...lease, expiredAt: 3500 }], [], new Map()).join(), /500 ms before/);
});

test("earlyExpiries ignores a lease that its client revoked", () => {
  const log = [put(2, "lock/1"), remove(3, "lock/1")];
  assert.deepEqual(earlyExpiries([{ ...lease, isRevokeRequested: true }], log, new Map([[3, 1500]])), []);
});

test("wrongHolders reports a guarded write by a client that is not first in the lock's queue", () => {
  const sound = [put(2, "lock/1"), put(3, "lock/2"), put(4, "guarded", "lock/1@2"), remove(5, "lock/1")];
  assert.deepEqual(wrongHolders([...sound, put(6, "guarded", "lock/2@3")]), []);
  const second = [...sound.slice(0, 3), put(5, "guarded", "lock/2@3")];
  assert.match(wrongHolders(second).join(), /lock\/2@3 wrote under the lock at revision 5, but lock\/1@2 held it/);
  assert.match(wrongHolders([...sound, put(6, "guarded", "lock/1@2")]).join(), /lock\/2@3 held it/);
  const again = [...sound, remove(6, "lock/2"), put(7, "lock/1"), put(8, "guarded", "lock/1@2")];
  assert.match(wrongHolders(again).join(), /lock\/1@7 held it/);
});
