// The short form of `npm run torture -- --endurance`: one round of events on smaller volumes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithoutNamespaces } from "../../../support/cluster/machines.ts";
import { endurance, enduranceSummary } from "./run.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 1);

test("members on small volumes survive slow readers, maintenance and a crash under writes at full speed", {
  skip: skipWithoutNamespaces(),
  timeout: 600_000,
}, async (t) => {
  const options = { seed, seconds: 0, quotaBytes: 40 * 1024 * 1024 };
  const result = await endurance(options);
  const text = enduranceSummary(result, options);
  for (const line of text.split("\n")) t.diagnostic(line);
  assert.deepEqual([result.violations, result.rounds], [[], 1], text);
});
