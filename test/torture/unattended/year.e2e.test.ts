// Runs a short version of `npm run torture -- --year`: three events, while writing 20 times a very small quota.
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithoutNamespaces } from "../../support/cluster/machines.ts";
import { eventsNamed, year, yearSummary } from "./run.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 1);

test("the cluster recovers automatically from full disks, a full quota and a flipped bit, without data loss", {
  skip: skipWithoutNamespaces(),
  timeout: 300_000,
}, async (t) => {
  const options = { seed, seconds: 10, quotaBytes: 1024 * 1024, events: eventsNamed("full,flipped") };
  const result = await year(options);
  const text = yearSummary(result, options);
  for (const line of text.split("\n")) t.diagnostic(line);
  assert.deepEqual([result.violations, result.played.length], [[], 3], text);
});
