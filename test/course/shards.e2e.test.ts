// End-to-end tests of `keelson course --shard` and `keelson merge`, with real replicas and kill -9.
import assert from "node:assert/strict";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { courseCommand } from "../../src/cli/course/course.ts";
import { formatSummary, type JsonReport, REPORT_FORMATS } from "../../src/course/report/index.ts";
import type { RunResult } from "../../src/course/runner/index.ts";
import { KEELSON } from "../support/repository.ts";
import { RunningProgram, runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { configText, faulty } from "./runs.ts";

const cwd = temporaryDirectory();
const at = (file: string) => path.join(cwd, file);
const read = (file: string) => readFileSync(at(file), "utf8");
const keelson = (line: string) => runKeelson(line.split(" "), { cwd });

test("a course shard resumes after kill -9, and every merged report format contains each run once", async () => {
  // Only seed 2 has working replicas. The other runs fail, which takes no time.
  const script = `#!/bin/sh\ncase $KEELSON_STATE_DIR in */short-2/*) exec ${faulty("none")} "$@" ;; esac\n`;
  writeFileSync(at("kv.sh"), script, { mode: 0o755 });
  writeFileSync(at("short.json"), configText({ start_wait: 2, end_wait: 1 }));
  const command = "course short.json --replica ./kv.sh --lenient --seed 1 --repeat 3";
  const shard = (index: number) => `${command} --shard ${index}/2 --report json=shards/${index}.json --resume`;

  const second = keelson(shard(2));
  await using first = new RunningProgram(KEELSON, shard(1).split(" "), { cwd });
  await first.prints("seed 2: started", { on: "stderr" });
  await first.stop("SIGKILL");
  assert.equal((await second).status, 1);
  const early = await keelson("merge shards");
  assert.match(
    early.stderr,
    /^keelson: cannot merge: unfinished: shards\/1\.json has 1 of the 2 runs of shard 1\/2; .*\n$/,
  );
  assert.equal(early.status, 2);

  const resumed = await keelson(shard(1));
  assert.deepEqual(resumed.stderr.match(/seed \d: started/g), ["seed 2: started"]);
  assert.equal(resumed.status, 1, "the failure from before the kill counts");

  const merge = await keelson("merge shards --report json --report junit=junit --report gradescope=gradescope");
  const results = [1, 2, 3].map((seed) => JSON.parse(read(`runs/short-${seed}/result.json`)) as RunResult);
  for (const [name, format] of Object.entries(REPORT_FORMATS)) assert.equal(read(name), format(results), name);
  assert.ok(merge.stdout.startsWith(formatSummary(results, { colors: false })), merge.stdout);
  assert.equal(merge.status, 1);

  const again = await keelson(shard(1));
  assert.deepEqual([again.status, again.stderr], [1, ""], "runs and reports are not changes to the replica");

  writeFileSync(at("forgotten.py"), "pass\n");
  assert.match((await keelson(shard(1))).stderr, /^keelson: --resume: forgotten\.py has changed since shards\/1\.json/);

  appendFileSync(at("kv.sh"), "# resubmitted\n");
  const changed = await keelson(shard(1));
  assert.match(
    changed.stderr,
    /^keelson: --resume: shards\/1\.json is from another campaign \(the digest of the replica's files/,
  );
  assert.equal((JSON.parse(read("shards/1.json")) as JsonReport).runs.length, 2, "the report is kept");
});

test("a course shard with no runs writes an empty report", async () => {
  const { status, stdout } = await keelson(
    "course simple-1 --replica true --seed 1 --shard 2/2 --report json=empty.json",
  );
  assert.deepEqual([status, stdout], [0, "This shard has no runs: there are more shards than runs.\n"]);
  assert.deepEqual((JSON.parse(read("empty.json")) as JsonReport).runs, []);
});

for (const [words, message] of [
  ["--shard 1/2", /^--shard needs --seed: simple-1 has no seed/],
  ["--resume --report json=r.json", /^--resume needs --seed/],
  ["--seed 1 --resume --report junit=r.xml", /^--resume needs one --report json=FILE/],
  ["--seed 1 --shard 1/2 --view", /^--shard and --view are mutually exclusive/],
  ["--seed 1 --shard 1/2 --report gradescope=r.json", /^--shard and --report gradescope are mutually exclusive/],
] as const) {
  test(`keelson course rejects ${words}`, async () => {
    const parsing = courseCommand().parseAsync(["simple-1", ...words.split(" ")], { from: "user" });
    await assert.rejects(parsing, { name: "ConfigError", message });
  });
}
