// The short form of `npm run torture -- --availability`: some of its cases, with a smaller store and fewer writes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithoutNamespaces } from "../../support/cluster/machines.ts";
import { skipWithout, skipWithoutEtcd35 } from "../../support/system-programs.ts";
import { problemsOf, runAvailability, SMALL_SIZE } from "./run.ts";
import { availabilitySummary } from "./summary.ts";

const CASES = [
  "long outage (follower)",
  "reverted disk (follower)",
  "replace a member (leader)",
  "rolling restart (leader)",
  "stalled reader (leader)",
  "full disk (follower with passwords)",
];

test("etcdctl and Keelson's client keep working under load while one member fails or is maintained", {
  skip: skipWithoutNamespaces() || skipWithout("etcd", "etcdctl") || skipWithoutEtcd35(),
  timeout: 600_000,
}, async (t) => {
  const options = { ...SMALL_SIZE, product: "keelson", only: CASES.join() } as const;
  const results = await runAvailability(options, (line) => t.diagnostic(line));
  assert.deepEqual(
    results.map(({ name }) => name),
    CASES,
  );
  assert.deepEqual(results.flatMap(problemsOf), [], availabilitySummary(results, options));
});
