import assert from "node:assert/strict";
import { test } from "node:test";
import { type Allowance, classify, type Failure, MISSED_EVENT } from "./verdict.ts";

const FAILOVER = { fromMs: 100, toMs: 200, error: /./ };

function put(fromMs: number, toMs: number, message = "timed out"): Failure {
  return { client: "etcdctl", activity: "put", message, period: { fromMs, toMs } };
}

function violates(failure: Failure, allowance: Allowance = FAILOVER, etcdctlFailsOnEtcd = false): boolean {
  const etcdctlMayFail = etcdctlFailsOnEtcd ? { fromMs: 100, toMs: 400 } : undefined;
  return classify([failure], { allowances: [allowance], etcdctlMayFail }).violations.length > 0;
}

test("the availability checker allows a failed call only if it overlapped the failover", () => {
  const calls = [put(10, 99), put(90, 110), put(199, 5000), put(201, 210)];
  assert.deepEqual(
    calls.map((call) => violates(call)),
    [true, false, false, true],
  );
});

test("during an alarm, the availability checker allows only that alarm's error", () => {
  const alarm = { ...FAILOVER, error: /space exceeded/ };
  assert.equal(violates(put(150, 160, "database space exceeded"), alarm), false);
  assert.equal(violates(put(150, 160), alarm), true);
});

test("the availability checker reports a lease that expired during a failover", () => {
  assert.equal(violates({ client: "etcdctl", activity: "lease", message: "expired" }), true);
});

test("the etcdctlMayFail exemption does not cover later calls, Keelson's client or missed watch events", () => {
  assert.equal(violates(put(300, 310), FAILOVER, true), false);
  assert.equal(violates(put(401, 410), FAILOVER, true), true);
  assert.equal(violates({ ...put(300, 310), client: "keelson" }, FAILOVER, true), true);
  assert.equal(violates({ client: "etcdctl", activity: "watch", message: MISSED_EVENT }, FAILOVER, true), true);
});
