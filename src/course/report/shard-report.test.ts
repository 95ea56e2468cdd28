// Tests that merged course shards yield the same reports as an unsharded command, and that mismatched shards are
// rejected.
import "../../../test/support/seeded-properties.ts";
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { FAILED, PASSED } from "../../../test/course/report/results.ts";
import { Prng } from "../../base/index.ts";
import type { RunResult } from "../runner/result/result.ts";
import { formatSummary, REPORT_FORMATS } from "./index.ts";
import { jsonReportOf } from "./json.ts";
import { asCourseReport, type CourseShard, mergeRuns, ShardRuns } from "./shard-report.ts";

const SHARD: CourseShard = {
  index: 1,
  count: 2,
  provenance: { version: "1.0.0", build: "aaaa", node: "v24.0.0", platform: "linux x64", cores: 2 },
  replica: { command: "python3 kv.py", digest: "1111" },
  lenient: false,
  configs: [
    { name: "simple-1", digest: "2222", seed: 9 },
    { name: "crash-1", digest: "3333", seed: 0 },
  ],
  repeat: 2,
};

/** The results of the whole command. Their scores are fractions, whose mean depends on their order. */
function resultsOf({ configs, repeat }: CourseShard): RunResult[] {
  return configs.flatMap(({ name, seed }) =>
    Array.from({ length: repeat }, (_, at) => {
      const prng = new Prng(`${name}/${at}`);
      const run = prng.pick([PASSED, FAILED]);
      const scores = run.scores.map((score) => ({ ...score, value: prng.float() }));
      return { ...run, scores, config: name, seed: String(seed + at) };
    }),
  );
}

function reportOf(changes: Partial<CourseShard>, results = resultsOf({ ...SHARD, ...changes })) {
  const runs = new ShardRuns({ ...SHARD, ...changes });
  for (const result of results) if (runs.isDue(result)) runs.add(result);
  return runs.report;
}

function merged(reports: readonly object[]) {
  const read = (report: object, at: number) => ({ file: `${at + 1}.json`, report: JSON.parse(JSON.stringify(report)) });
  return mergeRuns(reports.map(read).map(asCourseReport));
}

test("merged course shards yield the unsharded reports, for any shard count and order", async () => {
  const size = (max: number) => fc.integer({ min: 1, max });
  const property = fc.property(size(12), size(5), fc.nat(), (count, repeat, seed) => {
    const order = new Prng(seed);
    const single = resultsOf({ ...SHARD, repeat });
    const shards = Array.from({ length: count }, (_, at) =>
      reportOf({ index: at + 1, count, repeat }, order.shuffle(single)),
    );
    const runs = merged(order.shuffle(shards));
    for (const format of Object.values(REPORT_FORMATS)) assert.equal(format(runs), format(single));
    assert.equal(formatSummary(runs, { colors: false }), formatSummary(single, { colors: false }));
  });
  await fc.assert(property, { numRuns: 20 });
});

test("a shard report is not marked as passed until all its runs have finished", () => {
  const passing = resultsOf(SHARD).map((run) => ({ ...run, passed: true }));
  assert.deepEqual([reportOf({}, passing.slice(0, 1)).passed, reportOf({}, passing).passed], [false, true]);
});

test("merging a single unsharded report returns its runs unchanged", () => {
  const single = resultsOf(SHARD);
  assert.equal(REPORT_FORMATS.junit(merged([jsonReportOf(single)])), REPORT_FORMATS.junit(single));
});

test("shards merge only if the source files that both recorded are equal, whatever each machine has built", () => {
  const built = (digest: string) => ({ "kv.jar": digest, "build/Makefile": digest });
  const first = reportOf({ files: { "raft.py": "1111", "generated.py": "2222", ...built("4444") } });
  assert.equal(merged([first, reportOf({ index: 2, files: { "raft.py": "1111", ...built("5555") } })]).length, 4);
  const changed = reportOf({ index: 2, files: { "raft.py": "3333" } });
  assert.throws(() => merged([first, changed]), /1\.json and 2\.json tested different versions of raft\.py/);
});

const FIRST = reportOf({});
const second = (changes: Partial<CourseShard>) => reportOf({ index: 2, ...changes });

for (const [other, message] of [
  [undefined, /gap: shard 2\/2 is missing/],
  [FIRST, /overlap: 1\.json and 2\.json are both shard 1\/2/],
  [reportOf({ index: 2 }, resultsOf(SHARD).slice(0, 3)), /unfinished: 2\.json has 1 of the 2 runs/],
  [
    { ...second({}), runs: FIRST.runs },
    /2\.json is damaged: simple-1 seed 9 is duplicated or belongs to another shard/,
  ],
  [{ ...second({}), runs: [{}] }, /2\.json is damaged: runs\.0\.config/],
  [jsonReportOf([PASSED]), /2\.json was written without --shard/],
  [second({ provenance: { ...SHARD.provenance, build: "bbbb" } }), /mixed versions/],
  [second({ replica: { ...SHARD.replica, command: "./kv" } }), /mixed settings: --replica is "python3 kv.py"/],
  [second({ replica: { ...SHARD.replica, digest: "9999" } }), /mixed settings: the digest of the replica's files/],
  [second({ lenient: true }), /mixed settings: --lenient/],
  [second({ repeat: 3 }), /mixed settings: --repeat/],
  [second({ configs: SHARD.configs.toReversed() }), /mixed settings: the list of configs/],
  [second({ configs: SHARD.configs.map((one) => ({ ...one, seed: 9 })) }), /mixed settings: the --seed of crash-1/],
  [second({ configs: SHARD.configs.map((one) => ({ ...one, digest: "2222" })) }), /the digest of config crash-1/],
] as const) {
  test(`merging course shards fails with: ${message.source.replaceAll("\\", "")}`, () => {
    assert.throws(() => merged(other === undefined ? [FIRST] : [FIRST, other]), { name: "ReportError", message });
  });
}
