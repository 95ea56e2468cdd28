// Runs a short version of `npm run torture`, with few kills but all checks.
import assert from "node:assert/strict";
import { test } from "node:test";
import { torture } from "./run.ts";
import { summary } from "./summary.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20_261_124);

test("no acknowledged write is lost under random member faults, with TLS and authentication enabled", {
  timeout: 240_000,
}, async (t) => {
  const options = { product: "keelson", seed, until: { kills: 1 }, clients: 8, secure: true } as const;
  const result = await torture(options);
  const text = summary(result, options);
  for (const line of text.split("\n")) t.diagnostic(line);
  assert.deepEqual(result.violations, [], text);
  assert.ok(
    result.transactions > 0 && result.serializableReads > 0 && result.leases > 0 && result.compactions > 0,
    text,
  );
  assert.ok(result.acknowledgedWrites > 0 && result.faults.kills >= 1, text);
});
