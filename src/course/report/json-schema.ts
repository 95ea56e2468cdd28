// The fields of a course's JSON report that resuming, merging and the other formats rely on.
import * as z from "zod";
import { PROVENANCE, SHARD } from "../../lab/shards/index.ts";
import { METRICS } from "../runner/result/result.ts";

const COUNTERS = [
  "died",
  "killed",
  "restarted",
  "totalMessages",
  "droppedMessages",
  "blockedMessages",
  "bytesBetweenReplicas",
  "messagesDuplicated",
  "messagesReordered",
  "gets",
  "puts",
  "getsNotGenerated",
  "incorrect",
  "duplicates",
  "redirects",
  "getFailures",
  "putFailures",
  "unansweredGets",
  "unansweredPuts",
];

const count = z.int().min(0);
const measurement = z.number().optional();
const latency = z.object({ count, mean: measurement, median: measurement, p99: measurement, max: measurement });

const score = z.object({
  metric: z.enum(METRICS),
  value: measurement,
  thresholds: z.object({ bonus: z.number(), full: z.number(), partial: z.number() }),
  tier: z.enum(["bonus", "full", "partial", "none"]),
});

const verdict = z.object({
  severity: z.enum(["failure", "warning"]),
  code: z.string(),
  at: z.number(),
  text: z.string(),
  times: count,
});

const run = z.object({
  config: z.string(),
  seed: z.string(),
  replica: z.string(),
  passed: z.boolean(),
  checks: z.array(z.object({ name: z.string(), passed: z.boolean(), detail: z.string() })),
  scores: z.array(score),
  verdicts: z.array(verdict),
  statistics: z.object({
    ...Object.fromEntries(COUNTERS.map((name) => [name, count])),
    leaders: z.array(z.string()),
    hopLatency: latency,
    endToEndLatency: latency,
    messagesLost: z.record(z.string(), count),
    messagesByType: z.record(z.string(), count),
  }),
  durationMs: z.number(),
  directory: z.string().optional(),
  busyMachine: z.object({ totalMs: count, longestMs: count, text: z.string() }).optional(),
  failures: z.array(z.string()).optional(),
  causes: z.array(z.object({ text: z.string() })).optional(),
});

const shard = SHARD.safeExtend({
  provenance: PROVENANCE,
  replica: z.object({ command: z.string(), digest: z.string() }),
  files: z.record(z.string(), z.string()).optional(),
  lenient: z.boolean(),
  configs: z.array(z.object({ name: z.string(), digest: z.string(), seed: z.int() })).min(1),
  repeat: z.int().min(1).max(10_000),
});

export const JSON_FIELDS = z.object({ runs: z.array(run), shard: shard.optional() });
