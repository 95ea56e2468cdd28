// The course table. Each cell is a config for the build's own `simulate --config`, which runs 3700kvstore in virtual
// time. A cell has one outcome: the checks that any seed failed, and the median latency and message count of the seeds.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import type { CampaignReport } from "../../../../src/lab/campaign/report.ts";
import { runProgram } from "../../../support/run-program.ts";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import type { Outcome } from "../outcome.ts";
import type { Row, RowRequest, RowResults } from "../row.ts";

const SEEDS_PER_ROUND = 9;
const TOLERANCE = { factor: 1.25, marginMs: 75 };
const BASE_CONFIG = {
  replicas: 5,
  lifetime: 10,
  requests: 170,
  mix: 0.3,
  end_wait: 10,
  // In a short run, many gets come before their client's first put.
  tests: { benchmarks: {}, maximum_get_generation_fail_fraction: 1 },
};

const NETWORKS: Readonly<Record<string, object>> = {
  healthy: {},
  lossy: { drops: 0.15 },
  delayed: { faults: { delay_ms: 100 } },
  jitter: { faults: { jitter_ms: 200 } },
  "heavy-jitter": { faults: { jitter_ms: 1000 } },
  "held-messages": { faults: { reorder: 0.3, reorder_ms: 5000 } },
};

const WORKLOADS: Readonly<Record<string, object>> = {
  steady: {},
  // The leader crashes every two seconds, so that the median latency depends on the failover time.
  failovers: {
    events: [0.1, 2.1, 4.1, 6.1, 8.1].flatMap((time) => [
      { type: "kill_leader", time },
      { type: "restart", time: time + 1.5 },
    ]),
  },
  partition: {
    events: [
      { type: "part_hard", time: 1 },
      { type: "part_end", time: 7 },
    ],
  },
};

export const COURSE_ROWS: readonly Row[] = Object.entries(NETWORKS).map(([name, network]) => ({
  name: `course/${name}`,
  operations: Object.keys(WORKLOADS),
  inapplicable: [],
  isSimulated: true,
  tolerance: TOLERANCE,
  run: (request) => runRow(network, request),
}));

async function runRow(network: object, { directory, operations, round }: RowRequest): Promise<RowResults> {
  const results: RowResults = {};
  const seeds = `${round * SEEDS_PER_ROUND + 1}..${(round + 1) * SEEDS_PER_ROUND}`;
  for (const name of operations) {
    const file = path.join(temporaryDirectory(), `${name}.json`);
    writeFileSync(file, JSON.stringify({ ...BASE_CONFIG, ...network, ...WORKLOADS[name] }));
    const words = ["simulate", "--config", file, "--seeds", seeds, "--jobs", "1", "--json"];
    const { stdout, stderr } = await runProgram(path.join(directory, "bin/keelson"), words);
    results[name] = stdout === "" ? { notRun: stderr } : { outcomes: [outcomeOf(JSON.parse(stdout))] };
  }
  return results;
}

function outcomeOf({ totals, distributions }: CampaignReport): Outcome {
  const medianOf = (name: string) => distributions?.[0]?.measures.find(({ measure }) => measure === name)?.median;
  const latencyMs = medianOf("end-to-end median ms");
  // A replica that completes no request has no latency.
  if (latencyMs === undefined) return { problems: [{ kind: "cannot run" }], durationMs: 0 };
  return {
    problems: totals.failures.map(({ rule, detail }) => ({ kind: "wrong result", subject: rule, detail })),
    durationMs: latencyMs,
    costs: { messages: medianOf("messages") ?? assert.fail("the report has no message count") },
  };
}
