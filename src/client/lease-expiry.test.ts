import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseExpiry } from "./lease-expiry.ts";

test("after a pause of the process, a lease counts as lost before any timer has run", (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const expiry = new LeaseExpiry();
  t.after(() => expiry.release());
  expiry.extend(nowMs, 600_000);
  assert.equal(expiry.signal.aborted, false);
  nowMs += 600_000;
  assert.equal(expiry.signal.aborted, true);
});
