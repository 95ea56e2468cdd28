import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import "../../../../test/support/seeded-properties.ts";
import { LeaseClock } from "./lease-clock.ts";

test("a new leader resets each lease to its full TTL, or to its checkpointed remaining TTL", () => {
  const leases = [
    { id: 1n, ttlSeconds: 10, remainingSeconds: 0 },
    { id: 2n, ttlSeconds: 10, remainingSeconds: 3 },
  ];
  const clock = new LeaseClock(leases, { now: 5000, graceMs: 1000 });
  assert.equal(clock.expiryOf(1n), 16_000);
  assert.equal(clock.expiryOf(2n), 9000);
  assert.deepEqual(clock.takeExpired(8999, 10), []);
  assert.deepEqual(clock.takeExpired(9000, 10), [2n]);
  assert.equal(clock.expiryOf(2n), undefined, "a lease that is being revoked cannot be renewed");
});

test("LeaseClock expires leases in deadline order across grants, renewals and revocations", async () => {
  const step = fc.oneof(
    fc.record({ type: fc.constant("grant" as const), lease: fc.bigInt({ min: 1n, max: 30n }), ttl: fc.nat(50) }),
    fc.record({ type: fc.constant("renew" as const), lease: fc.bigInt({ min: 1n, max: 30n }), ttl: fc.nat(50) }),
    fc.record({ type: fc.constant("revoke" as const), lease: fc.bigInt({ min: 1n, max: 30n }) }),
    fc.record({ type: fc.constant("wait" as const), duration: fc.nat(40), most: fc.integer({ min: 1, max: 5 }) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
      const clock = new LeaseClock([], { now: 0, graceMs: 0 });
      const model = new Map<bigint, number>();
      let now = 0;
      for (const each of steps) {
        if (each.type === "grant" && !model.has(each.lease)) {
          model.set(each.lease, now + each.ttl);
          clock.grant(each.lease, now + each.ttl);
        } else if (each.type === "renew") {
          const expiresAt = Math.max(model.get(each.lease) ?? 0, now + each.ttl);
          if (model.has(each.lease)) model.set(each.lease, expiresAt);
          clock.renew(each.lease, expiresAt);
        } else if (each.type === "revoke") {
          model.delete(each.lease);
          clock.revoked(each.lease);
        } else if (each.type === "wait") {
          now += each.duration;
          const expired = clock.takeExpired(now, each.most);
          const due = [...model].filter(([, at]) => at <= now).sort(([, a], [, b]) => a - b);
          assert.deepEqual(
            expired.map((lease) => model.get(lease)),
            due.slice(0, each.most).map(([, at]) => at),
          );
          for (const lease of expired) model.delete(lease);
        }
        for (const [lease, at] of model) assert.equal(clock.expiryOf(lease), at);
      }
    }),
  );
});
