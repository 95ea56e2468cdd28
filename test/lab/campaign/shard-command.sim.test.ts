// `keelson simulate --shard` and `keelson merge` as a user types them, with real seeds and a real kill -9.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { UsageError } from "../../../src/base/index.ts";
import { mergeCommand } from "../../../src/cli/lab/commands/merge.ts";
import { simulateCommand } from "../../../src/cli/lab/commands/simulate.ts";
import type { CampaignReport } from "../../../src/lab/campaign/index.ts";
import { configText } from "../../course/runs.ts";
import { eventually } from "../../support/eventually.ts";
import { KEELSON, ROOT } from "../../support/repository.ts";
import { type Outcome, RunningProgram, runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { reportWithoutMachines, summaryWithoutMachines } from "./without-machines.ts";

const cwd = temporaryDirectory();
const at = (file: string) => path.join(cwd, file);
const keelson = (line: string) => runKeelson(line.split(" "), { cwd });
const reportIn = (file: string) => JSON.parse(readFileSync(at(file), "utf8")) as CampaignReport;

const cut = (from: string) => ({ type: "part_oneway", time: 0, from: [from], to: "others" });
writeFileSync(at("calm.json"), configText());
writeFileSync(at("hopeless.json"), configText({ events: ["0000", "0001", "0002"].map(cut) }));

/** Merges a directory, and compares everything with a single run of `command`. */
async function assertAsSingleRun(directory: string, command: string): Promise<Outcome> {
  const [merge, single] = await Promise.all([
    keelson(`merge ${directory} --report merged.json`),
    keelson(`${command} --report single.json`),
  ]);
  assert.deepEqual([merge.status, merge.stderr], [single.status, ""]);
  assert.equal(summaryWithoutMachines(merge.stdout), summaryWithoutMachines(single.stdout));
  assert.equal(reportWithoutMachines(reportIn("merged.json")), reportWithoutMachines(reportIn("single.json")));
  return merge;
}

test("more shards than seeds, counted from 0, give the report, summary and exit status of a single run", async () => {
  const command = "simulate --system members --seeds 1..2 --twice --jobs 1";
  const shard = (index: number) =>
    keelson(`${command} --shard ${index}/3 --shard-base 0 --report members/${index}.json --resume`);
  const shards = await Promise.all([0, 1, 2].map(shard));
  assert.deepEqual(
    shards.map(({ status, stdout }) => `${status} ${stdout.split(":")[0]}`),
    ["0 shard 1/3, seeds 1", "0 shard 2/3, seeds 2", "0 shard 3/3, no seeds"],
  );
  assert.equal((await assertAsSingleRun("members", command)).status, 0);
});

test("a killed shard resumes, cannot be merged until it finishes, and exits with status 1 if seeds fail", async () => {
  const command = "simulate --config hopeless.json calm.json --seeds 1..12 --jobs 1";
  const shard = (index: number) => `${command} --shard ${index}/2 --report killed/${index}.json --resume`;
  const second = keelson(shard(2));
  await eventually("a kill comes before the shard's end", async () => {
    rmSync(at("killed/1.json"), { force: true });
    await using first = new RunningProgram(KEELSON, shard(1).split(" "), { cwd });
    await eventually("the report has a run", () => reportIn("killed/1.json"), { intervalMs: 5 });
    await first.stop("SIGKILL");
    return reportIn("killed/1.json").totals.runs < 12;
  });
  await second;
  const { startedAt, totals } = reportIn("killed/1.json");

  const early = await keelson("merge killed");
  assert.match(
    early.stderr,
    /^keelson: cannot merge: unfinished: killed\/1\.json has \d+ of the 12 runs of shard 1\/2; .*\n$/,
  );
  assert.deepEqual([early.status, early.stdout], [2, ""]);
  const other = await keelson(`${command} --shard 2/2 --report killed/1.json --resume`);
  assert.match(
    other.stderr,
    /^keelson: --resume: killed\/1\.json is from another campaign \(--shard is 1\/2 there, but 2\/2 here\)/,
  );

  const resumed = await keelson(shard(1));
  assert.equal(resumed.status, 1);
  assert.equal(reportIn("killed/1.json").startedAt, startedAt);
  assert.equal(resumed.stderr.match(/^failed seed/gm)?.length, 6 - totals.failing, "finished runs are not repeated");
  assert.equal((await assertAsSingleRun("killed", command)).status, 1);
});

test("an interrupted shard exits with the signal's status even after a failure, so that it is restarted", async () => {
  const words = "simulate --config hopeless.json --seeds 1..999999 --shard 1/2 --jobs 1".split(" ");
  await using shard = new RunningProgram(KEELSON, words, { cwd });
  await shard.prints("failed seed 1 ", { on: "stderr" });
  assert.equal(await shard.stop("SIGTERM"), 143);
});

const RELEASED = path.join(ROOT, "test/fixtures/releases/915ba75/campaign-report.json");
const text = readFileSync(RELEASED, "utf8");
mkdirSync(at("none"));

function file(name: string, content: string): string {
  writeFileSync(at(name), content);
  return at(name);
}

for (const [command, words, message] of [
  [simulateCommand, ["--shard", "2"], /Allowed: I\/N, such as 2\/4/],
  [simulateCommand, ["--shard", "1/0"], /Allowed: I\/N, such as 2\/4/],
  [simulateCommand, ["--shard", "5/4"], /^--shard 5\/4: I must be from 1 to 4$/],
  [simulateCommand, ["--shard", "0/4"], /from 1 to 4; to count from 0, add --shard-base 0$/],
  [simulateCommand, ["--shard", "4/4", "--shard-base", "0"], /I must be from 0 to 3$/],
  [simulateCommand, ["--shard-base", "0"], /--shard-base needs --shard/],
  [simulateCommand, ["--shard", "1/2", "--seed", "1"], /--shard and --seed are mutually exclusive/],
  [simulateCommand, ["--shard", "1/2", "--minutes", "1"], /--shard and --minutes are mutually exclusive/],
  [simulateCommand, ["--shard", "1/2", "--exhaustive"], /--shard and --exhaustive are mutually exclusive/],
  [simulateCommand, ["--shard", "1/2", "--stop-on-failure"], /--shard and --stop-on-failure are mutually exclusive/],
  [mergeCommand, [at("missing.json")], /cannot read .*missing\.json: no such file/],
  [mergeCommand, [at("none")], /none has no \*\.json file/],
  [mergeCommand, [file("empty.json", "")], /empty\.json is empty: its shard is unfinished/],
  [mergeCommand, [file("cut.json", text.slice(0, 500))], /cut\.json: not JSON, or cut off/],
  [mergeCommand, [file("lines.json", "a\nb\n")], /lines\.json: not JSON/],
  [mergeCommand, [file("null.json", "null")], /null\.json is not a JSON report of keelson/],
  [mergeCommand, [file("newer.json", text.replace('"version": 1', '"version": 2'))], /has format version 2, not 1/],
  [mergeCommand, [file("odd.json", text.replace('"events"', '"event"'))], /odd\.json is damaged: totals\.events: /],
  [mergeCommand, [RELEASED, file("course.json", '{"format": "keelson-course-report"}')], /mixed commands: /],
  [mergeCommand, [RELEASED, "--report", `junit=${at("r.xml")}`], /--report junit is for keelson course/],
  [mergeCommand, [file("own.json", text), "--report", at("own.json")], /is also an input/],
] as const) {
  test(`sharding and merging report a one-line usage error: ${message.source.replaceAll("\\", "")}`, async () => {
    const quiet = command().configureOutput({ outputError: () => {} });
    await assert.rejects(quiet.exitOverride().parseAsync(words, { from: "user" }), (error: Error) => {
      assert.match(error.message, message);
      assert.ok(error instanceof UsageError || error.name === "CommanderError", error.name);
      return !error.message.includes("\n");
    });
  });
}
