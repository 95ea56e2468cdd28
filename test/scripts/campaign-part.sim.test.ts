// Checks that a seed batch of `npm run reliability` resumes from the shards of an earlier invocation.
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { campaignPart } from "../../scripts/evidence/campaign-part.ts";
import type { PartContext } from "../../scripts/evidence/part.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

test("a reliability seed batch can pause, and reuses a finished shard when it resumes", async () => {
  const { measure } = campaignPart("--system core --jobs 1", { seeds: 1000, minutes: 1 });
  const unfinished = temporaryDirectory();
  const context: PartContext = { scale: (_, tiny) => tiny, timeUp: new AbortController().signal, unfinished };
  assert.equal(await measure({ ...context, timeUp: AbortSignal.abort() }), undefined);
  const whole = await measure(context);
  assert.equal(whole?.totals.runs, 6);

  const first = path.join(unfinished, "1.json");
  const report = JSON.parse(readFileSync(first, "utf8"));
  rmSync(path.join(unfinished, "2.json"));
  assert.equal((await measure(context))?.totals.traceDigest, whole.totals.traceDigest);
  assert.equal(JSON.parse(readFileSync(first, "utf8")).startedAt, report.startedAt);
});
