// Tests `keelson simulate` from the command line: exit statuses, messages, reports, traces and Ctrl-C.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { simulateCommand } from "../../../src/cli/lab/commands/simulate.ts";
import type { CampaignReport } from "../../../src/lab/campaign/report.ts";
import { simulateFullSeed } from "../../../src/lab/full/index.ts";
import { eventually } from "../../support/eventually.ts";
import { searchSeeds } from "../../support/seed-range.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const PROGRAM = fileURLToPath(new URL("../../../bin/keelson", import.meta.url));
const directory = temporaryDirectory();

const BENCHMARKS = {
  total_msgs: [100, 200, 300],
  failures: [1, 2, 3],
  duplicates: [1, 2, 3],
  median_latency: [1, 2, 3],
};
const TESTS = { benchmarks: BENCHMARKS, maximum_get_generation_fail_fraction: 1 };

/** A config whose runs are short. */
const SHORT = { lifetime: 8, end_wait: 1, replicas: 3, requests: 60, mix: 0.5, tests: TESTS };

interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function simulate(...words: readonly string[]): Outcome {
  const env = { ...process.env, NO_COLOR: "1" };
  return spawnSync(PROGRAM, ["simulate", ...words], { encoding: "utf8", cwd: directory, env });
}

function reportSize(file: string): number {
  return statSync(path.join(directory, file)).size;
}

function reportIn(file: string): CampaignReport {
  return JSON.parse(readFileSync(path.join(directory, file), "utf8")) as CampaignReport;
}

for (const [words, message] of [
  [["--seeds", "9..3"], /--seeds.*'9\.\.3'.*ends before it begins\. Allowed: 3\.\.9/],
  [["--seeds", "many"], /--seeds.*Allowed: a range such as 1\.\.1000/],
  [["--minutes", "0"], /--minutes.*Allowed: minutes, more than 0/],
  [["--jobs", "0"], /--jobs.*Allowed: an integer from 1 to 256/],
  [["--replicas", "10"], /--replicas.*Allowed: an integer from 1 to 9/],
  [["--seed", "1", "--seeds", "1..2"], /--seed and --seeds are mutually exclusive/],
  [["--seed", "1", "--minutes", "1"], /--seed and --minutes are mutually exclusive/],
  [["--trace", "t.jsonl"], /--trace needs --seed/],
  [["--exhaustive", "elections=2"], /--exhaustive.*Allowed: timeouts/],
  [["--exhaustive", "--seeds", "1..2"], /--exhaustive and --seeds are mutually exclusive/],
  [["--seed", "1", "--trace", "/dev/null/t.jsonl"], /--trace \/dev\/null\/t\.jsonl: ENOTDIR/],
  [["--seed", "1", "--config", "all", "--trace", "t.jsonl"], /--trace needs a single config/],
  [["--system", "store"], /--system.*'store'.*Allowed choices are core, members/],
  [["--system", "full", "--config", "all"], /--config and --system full are mutually exclusive/],
  [["--system", "join", "--config", "all"], /--config and --system join are mutually exclusive/],
  [["--system", "full", "--exhaustive"], /--exhaustive and --system full are mutually exclusive/],
  [["--system", "members", "--config", "all"], /--config and --system members are mutually exclusive/],
  [["--config", "crash-9"], /there is no config "crash-9"; specify a file, all, or one of simple-1/],
  [["--config", "crash-1", "--replicas", "3"], /--replicas cannot be used with --config/],
  [["--resume"], /--resume needs --report/],
  [["--report", "/dev/null/r.json"], /--report \/dev\/null\/r\.json: /],
  [["surplus"], /too many arguments/],
] as const) {
  test(`simulate prints a one-line usage error for ${words.join(" ")}`, async () => {
    const command = simulateCommand().configureOutput({ outputError: () => {} });
    await assert.rejects(
      command.exitOverride().parseAsync(words, { from: "user" }),
      ({ message: line }: Error) => message.test(line) && !line.includes("\n"),
    );
  });
}

for (const [words, message] of [
  [["--sed", "3"], /^keelson: unknown option '--sed' .*; allowed: --seeds, .*\n$/],
  [["--seed", "1", "--seeds", "1..2"], /^keelson: --seed and --seeds are mutually exclusive\n$/],
] as const) {
  test(`simulate exits with status 2 for ${words.join(" ")}`, () => {
    const { status, stdout, stderr } = simulate(...words);
    assert.match(stderr, message);
    assert.deepEqual([status, stdout], [2, ""]);
  });
}

test("simulate --help lists every flag, shows examples and fits in 80 columns", () => {
  const { status, stdout } = simulate("--help");
  assert.equal(status, 0);
  for (const { long } of simulateCommand().options) assert.ok(stdout.includes(long ?? "none"), long);
  assert.match(stdout, /Examples:\n {2}keelson simulate --seeds/);
  assert.deepEqual(
    stdout.split("\n").filter((line) => line.length > 80),
    [],
  );
});

test("simulate --seeds prints results and coverage, and a resumed batch has the same totals as a full run", () => {
  const first = simulate("--seeds", "1..3", "--report", "cluster.json");
  assert.equal(first.status, 0, first.stdout + first.stderr);
  assert.match(first.stdout, /^seeds 1\.\.3: 3 runs, none failed, in /);
  assert.match(first.stdout, /virtual hours per hour, \d+ times real time per core/);
  assert.match(first.stdout, /^ +\d+ {2}elections won$/m);
  const report = reportIn("cluster.json");
  assert.deepEqual([report.passed, report.interrupted, report.seeds], [true, false, [{ from: 1, to: 3 }]]);
  assert.equal(report.command, "keelson simulate --seeds 1..3 --report cluster.json");
  const { virtualMs, operations, answered, events, coverage, traceDigest } = report.totals;
  assert.ok(virtualMs >= 3 * 20_000 && operations > 0 && events > operations, JSON.stringify(report.totals));
  assert.ok((coverage["elections won"] ?? 0) > 0);
  assert.deepEqual([answered, operations], [coverage["operations answered"], coverage["operations begun"]]);
  assert.match(first.stdout.replaceAll(",", ""), new RegExp(`operations +${answered} of ${operations} answered`));

  const twice = simulate("--seeds", "2..3", "--twice", "--json", "--jobs", "1");
  assert.equal(twice.status, 0, twice.stdout);
  const one = simulate("--seed", "1", "--json");
  const parsed = JSON.parse(twice.stdout) as CampaignReport;
  assert.equal(parsed.totals.runs, 2);
  assert.notEqual(parsed.totals.traceDigest, traceDigest, "other seeds");
  assert.match(one.stdout, /"traceHash": "[0-9a-f]+"/);

  const rest = simulate("--seeds", "1..4", "--report", "cluster.json", "--resume");
  assert.equal(rest.status, 0, rest.stderr);
  const whole = simulate("--seeds", "1..4", "--json");
  const { totals: resumed, seeds } = reportIn("cluster.json");
  const { totals: straight } = JSON.parse(whole.stdout) as CampaignReport;
  assert.deepEqual(seeds, [{ from: 1, to: 4 }]);
  assert.deepEqual({ ...resumed, busyMs: 0 }, { ...straight, busyMs: 0 }, "in two parts or in one");
  const other = simulate("--seeds", "1..4", "--twice", "--report", "cluster.json", "--resume");
  assert.match(other.stderr, /^keelson: --resume: cluster\.json is from another campaign .*\n$/);
  assert.equal(other.status, 2);
});

test("simulate --seed prints a summary and can write a gzipped trace", () => {
  const { status, stdout } = simulate("--seed", "1", "--trace", "seed.jsonl.gz", "--replicas", "3");
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^seed 1 {2}passed {2}[\d.]+ s of virtual time, \d+ events, \d+ of \d+ operations answered\n/);
  const lines = gunzipSync(readFileSync(path.join(directory, "seed.jsonl.gz")))
    .toString("utf8")
    .trimEnd()
    .split("\n");
  assert.match(lines[0] ?? "", /"type":"run".*"seed":"1"/);
  assert.ok(lines.length > 1_000, `${lines.length} events`);
});

test("simulate --system members runs a batch of seeds and replays one of them", () => {
  const words = ["--system", "members", "--replicas", "3"];
  const { status, stdout } = simulate(...words, "--seeds", "1..2", "--report", "members.json");
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^seeds 1\.\.2: 2 runs, none failed/);
  assert.match(stdout, /operations completed/);
  const { job, totals } = reportIn("members.json");
  assert.deepEqual(job, { kind: "members", twice: false, replicas: 3 });
  const one = simulate(...words, "--seed", "2", "--twice", "--trace", "members.jsonl");
  assert.equal(one.status, 0, one.stdout);
  assert.match(one.stdout, /^seed 2 {2}passed/);
  assert.match(readFileSync(path.join(directory, "members.jsonl"), "utf8"), /"text":"member-publish/);
  const checked = spawnSync(PROGRAM, ["check", "members.jsonl"], { cwd: directory, encoding: "utf8" });
  assert.match(checked.stdout, /linearizable/, checked.stderr);
  assert.ok(totals.operations > 20);
});

/** Extends a batch by `step` seeds until these coverage counters are nonzero. Returns the last seed. */
async function campaignThatReaches(
  situations: readonly string[],
  { words, report, step }: { readonly words: readonly string[]; readonly report: string; readonly step: number },
): Promise<number> {
  const steps = await searchSeeds(situations.join(", "), 25, (count) => {
    const last = count * step;
    const { status, stdout } = simulate(...words, "--seeds", `1..${last}`, "--report", report, "--resume");
    assert.equal(status, 0, stdout);
    assert.match(stdout, new RegExp(`^seeds 1\\.\\.${last}: ${last} runs.*, none failed`));
    return situations.every((situation) => Number(reportIn(report).totals.coverage[situation]) > 0);
  });
  return steps * step;
}

test("simulate --system full runs a batch, and a traced seed has the same hash as when run from source", async () => {
  const situations = ["calls answered", "calls denied", "events delivered", "locks acquired", "members removed"];
  await campaignThatReaches(situations, { words: ["--system", "full", "--jobs", "1"], report: "full.json", step: 4 });
  const { job, totals } = reportIn("full.json");
  assert.deepEqual(job, { kind: "full", twice: false });
  assert.equal(totals.operations, totals.coverage["calls answered"]);
  const one = simulate("--system", "full", "--seed", "2", "--twice", "--trace", "full.jsonl");
  assert.equal(one.status, 0, one.stdout);
  // In a clone that is set up, the command runs the bundle. It must behave as its sources do.
  assert.match(one.stdout, new RegExp(`^trace hash ${(await simulateFullSeed("2")).traceHash}$`, "m"));
  assert.match(
    readFileSync(path.join(directory, "full.jsonl"), "utf8"),
    /"type":"client-invoke".*"name":"(get|put|update)"/,
  );
  const stats = spawnSync(PROGRAM, ["trace", "stats", "full.jsonl"], { cwd: directory, encoding: "utf8" });
  assert.deepEqual([stats.status, stats.stderr], [0, ""]);
});

test("simulate --system join is deterministic, merges shards exactly and writes a readable trace", async () => {
  const words = ["--system", "join", "--twice", "--jobs", "1"];
  const situations = ["starts: new cluster", "starts: join", "starts: replacement", "disks wiped"];
  const last = await campaignThatReaches(situations, { words, report: "join.json", step: 10 });
  const { totals } = reportIn("join.json");
  for (const shard of [1, 2])
    simulate(...words, "--seeds", `1..${last}`, "--report", `join-${shard}.json`, "--shard", `${shard}/2`);
  const run = (...command: string[]) => spawnSync(PROGRAM, command, { cwd: directory, encoding: "utf8" });
  const merged = JSON.parse(run("merge", "join-1.json", "join-2.json", "--json").stdout);
  assert.deepEqual({ ...merged.totals, busyMs: 0 }, { ...totals, busyMs: 0 });
  assert.equal(simulate("--system", "join", "--seed", "2", "--replicas", "4", "--trace", "join.jsonl").status, 0);
  assert.match(readFileSync(path.join(directory, "join.jsonl"), "utf8"), /"replicas":\["h1","h2","h3","h4"\]/);
  const stats = run("trace", "stats", "join.jsonl");
  assert.deepEqual([stats.status, stats.stderr], [0, ""]);
});

test("shrink rejects systems that have no scenario files with a one-line error", () => {
  for (const system of ["full", "join"]) {
    const words = ["shrink", "--system", system, "--seed", "1", "-o", `${system}.scenario`];
    const { status, stderr } = spawnSync(PROGRAM, words, { cwd: directory, encoding: "utf8" });
    assert.equal(status, 2);
    assert.match(stderr, new RegExp(`^keelson: --system ${system} has no scenario files.*--seed 1 --view\n$`));
  }
});

test("simulate --exhaustive prints its bounds and the number of explored states", () => {
  const { status, stdout } = simulate("--exhaustive", "timeouts=1,proposals=0,crashes=0");
  assert.equal(status, 0, stdout);
  assert.match(stdout, /up to 1 timeout,.*\n231 states, .*: no rule is broken/);
});

test("simulate --exhaustive exits with 3 if --minutes ends the search", () => {
  const { status, stdout } = simulate("--exhaustive", "--minutes", "0.0001");
  assert.equal(status, 3, stdout);
  assert.match(stdout, /stopped before the end/);
});

test("simulate --config reports the score distribution over many seeds", () => {
  writeFileSync(path.join(directory, "short.json"), JSON.stringify({ ...SHORT, drops: 0.2 }));
  const { status, stdout } = simulate("--config", "short.json", "--seeds", "1..6", "--json");
  assert.equal(status, 0, stdout);
  const [distribution] = (JSON.parse(stdout) as CampaignReport).distributions ?? [];
  assert.deepEqual([distribution?.config, distribution?.runs, distribution?.passes], ["short", 6, 6]);
  const messages = distribution?.measures.find(({ measure }) => measure === "messages");
  assert.ok(messages !== undefined && messages.min > 20);
  assert.ok(messages.min < messages.max, "seeds differ");
  assert.deepEqual(
    Object.values(messages.tiers ?? {}).reduce((sum, times) => sum + times, 0),
    6,
  );
  const one = simulate("--config", "short.json", "--seed", messages.worstSeed, "--json");
  assert.equal(JSON.parse(one.stdout)[0].statistics.totalMessages, messages.max, "the seed replays its run");
});

test("simulate --config lists failing seeds with a reason and a replay command, and exits with status 1", () => {
  const cut = { type: "part_oneway", time: 0, from: ["0000", "0001", "0002"], to: "others" };
  const events = [["0000"], ["0001"], ["0002"]].map((from) => ({ ...cut, from }));
  writeFileSync(path.join(directory, "hopeless.json"), JSON.stringify({ ...SHORT, events }));
  writeFileSync(path.join(directory, "calm.json"), JSON.stringify(SHORT));
  const { status, stdout } = simulate("--config", "hopeless.json", "calm.json", "--seeds", "3..4");
  assert.equal(status, 1, stdout);
  assert.match(stdout, /^hopeless {2}0 of 2 passed \(95 % CI: 0\.\.66 %\)/);
  assert.match(stdout, /^failed hopeless seed 3: .+\n {2}again: .*keelson simulate --config hopeless\.json --seed 3$/m);
  assert.match(stdout, /^calm {2}2 of 2 passed/m);
  assert.ok(stdout.indexOf("hopeless") < stdout.indexOf("calm"), "in the order that was asked for");
  assert.equal(simulate("--config", "hopeless.json", "--seed", "3").status, 1);
});

test("Ctrl-C makes simulate print partial results and write a resumable report", async () => {
  const words = ["simulate", "--config", "simple-1", "--seeds", "1..100000", "--report", "cut.json"];
  const child = spawn(PROGRAM, words, { cwd: directory, stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  await eventually("the report has a run", () => reportSize("cut.json") > 0);
  child.kill("SIGINT");
  const [status] = await once(child, "close");
  assert.equal(status, 130, stdout);
  assert.match(stdout, /interrupted, \d+ runs/);
  assert.equal(reportIn("cut.json").interrupted, true);
  assert.ok(!existsSync(path.join(directory, "cut.json.part")));
});
