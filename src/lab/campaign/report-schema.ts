// The fields of a campaign report that resuming, merging and the summary rely on. Reports of every release have them.
import * as z from "zod";
import { PROVENANCE, SHARD } from "../shards/index.ts";

const count = z.int().min(0);
const amount = z.number().min(0);
const seed = z.string().regex(/^\d+$/);
const histogram = z.record(z.string().regex(/^\d+$/), count);
const range = z.object({ from: count, to: count }).refine(({ from, to }) => from <= to, "the range is reversed");

const failure = z.object({
  seed,
  config: z.string().optional(),
  oracle: z.string(),
  rule: z.string(),
  detail: z.string(),
  at: z.number().optional(),
});

const totals = z.object({
  runs: count,
  failing: count,
  failures: z.array(failure),
  coverage: z.record(z.string(), count),
  virtualMs: amount,
  leastSafetyMs: amount.optional(),
  leastOperations: count.optional(),
  leastAnswered: count.optional(),
  events: count,
  operations: count,
  answered: count.optional(),
  busyMs: amount,
  firstWrite: histogram,
  converged: histogram,
  traceDigest: z.string().regex(/^[0-9a-f]{16}$/),
});

const sample = z.object({
  config: z.string(),
  seed,
  passed: z.boolean(),
  values: z.record(z.string(), z.number()),
  tiers: z.record(z.string(), z.string()),
});

const distribution = z.object({
  config: z.string(),
  runs: count,
  passes: count,
  passRate: z.object({ low: amount, high: amount }),
  measures: z.array(
    z.object({ measure: z.string(), min: amount, p10: amount, median: amount, p90: amount, max: amount }),
  ),
  failed: z.array(z.object({ seed, reason: z.string() })),
});

const shard = SHARD.safeExtend({
  seeds: range,
  limitSeconds: amount,
  samples: z.array(sample).optional(),
  partlyDone: z.array(z.object({ seed, config: count })).optional(),
});

export const REPORT_FIELDS = z.object({
  passed: z.boolean(),
  interrupted: z.boolean(),
  provenance: PROVENANCE,
  startedAt: z.string(),
  wallMs: amount,
  job: z.object({
    kind: z.string(),
    replicas: count.optional(),
    twice: z.boolean(),
    configs: z.array(z.string()).optional(),
    configContents: z.array(z.object({ name: z.string(), digest: z.string() })).optional(),
  }),
  seeds: z.array(range),
  totals,
  figures: z.object({ virtualHours: amount, timesRealTimePerCore: amount, eventsPerSecond: amount }),
  distributions: z.array(distribution).optional(),
  shard: shard.optional(),
});
