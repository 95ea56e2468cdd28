// End-to-end tests of `keelson course`: exit statuses, messages, output files and Ctrl-C.
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { escapeXml } from "../../src/course/report/junit.ts";
import { claimRunDirectory } from "../../src/course/runner/processes/run-directory.ts";
import { eventually } from "../support/eventually.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { configText, faulty, untilGone } from "./runs.ts";

const KEELSON = fileURLToPath(new URL("../../bin/keelson", import.meta.url));
const OWN_REPLICA = fileURLToPath(new URL("../../3700kvstore", import.meta.url));
const TEXT_FILE = fileURLToPath(import.meta.url);
const directory = temporaryDirectory();
const config = path.join(directory, "short.json");
writeFileSync(config, configText());

for (const [name, args, message] of [
  ["an unknown flag", [config, "--sed", "3"], /unknown option '--sed'/],
  ["a non-numeric seed", [config, "--seed", "abc"], /--seed.*abc.*Allowed: an integer from 0/],
  ["conflicting flags", [config, "--strict", "--lenient"], /option '--strict' cannot be used with option '--lenient'/],
  ["--jobs 0", [config, "--jobs", "0"], /--jobs.*Allowed: an integer from 1 to 64/],
  [
    "an unknown report format",
    [config, "--report", "xml=a"],
    /--report.*Allowed: json=FILE, junit=FILE, gradescope=FILE/,
  ],
  [
    "an unwritable report path",
    [config, "--report", "json=/dev/null/a.json"],
    /--report \/dev\/null\/a\.json: ENOTDIR/,
  ],
  ["a replica that does not exist", [config, "--replica", "./no-such"], /--replica: there is no file "\.\/no-such"/],
  [
    "a replica that is not executable",
    [config, "--replica", TEXT_FILE],
    /command\.e2e\.test\.ts" is not executable; run chmod \+x/,
  ],
  ["a replica that is a directory", [config, "--replica", `${directory} x`], /" is a directory; specify the replica's/],
  ["an empty --replica", [config, "--replica", '""'], /--replica: the replica's command is empty/],
  ["an empty --trace", [config, "--trace", ""], /--trace: the file name is empty/],
  [
    "a config that does not exist",
    ["crash-9"],
    /there is no config "crash-9"; specify a file, all, or one of simple-1/,
  ],
] as const) {
  test(`keelson course rejects ${name} with a one-line error and exit status 2`, () => {
    const { status, stdout, stderr } = keelson(args);
    assert.match(stderr, message);
    assert.equal(stderr.trimEnd().split("\n").length, 1, stderr);
    assert.equal(stdout, "");
    assert.equal(status, 2);
  });
}

test("keelson course exits with status 2 if the run directory is in use or cannot be created", () => {
  const out = path.join(directory, "unused");
  claimRunDirectory(path.join(out, "short-1"));
  writeFileSync(path.join(out, "short-2"), "");
  for (const [seed, message] of [
    ["1", new RegExp(`keelson: .*short-1 is in use by another run \\(PID ${process.pid}\\); use a different --out\n$`)],
    ["2", /keelson: .*short-2/],
  ] as const) {
    const { status, stderr } = keelson([config, "--seed", seed]);
    assert.match(stderr, message);
    assert.equal(stderr.split("\n").filter((line) => line.startsWith("keelson: ")).length, 1, stderr);
    assert.equal(status, 2);
  }
});

test("keelson course prints each config error on its own line and exits with status 2", () => {
  const bad = path.join(directory, "bad.json");
  writeFileSync(bad, configText({ drop: 0.1, mix: 2 }));
  const { status, stderr } = keelson([bad]);
  assert.match(stderr, /keelson: .*bad\.json: mix is 2; it must be a number from 0 to 1\n/);
  assert.match(stderr, /keelson: .*bad\.json: drop is not a setting here/);
  assert.equal(status, 2);
});

test("keelson course writes logs, reports and traces, and exits with status 1 if a run fails", async () => {
  const out = path.join(directory, "runs");
  // A killed runner's stale PID file must not block the run, even if the PID has been reused.
  for (const [run, claim] of [
    ["short-5", "99999999 1"],
    ["short-6", `${process.pid} 1`],
  ] as const) {
    mkdirSync(path.join(out, run), { recursive: true });
    writeFileSync(path.join(out, run, "running.pid"), claim);
  }
  const reports = ["json", "junit", "gradescope"].map((format) => `--report=${format}=${path.join(directory, format)}`);
  const trace = path.join(directory, "trace.jsonl");
  // Lenient, because a busy machine may start the replicas late.
  const passing = run([
    config,
    "--replica",
    faulty("none"),
    "--lenient",
    "--seed=5",
    `--out=${out}`,
    `--trace=${trace}`,
  ]);
  const failing = run([
    config,
    `--replica=${faulty("answers-after-redirect")}`,
    "--lenient",
    "--seed=6",
    "--repeat=2",
    "--jobs=2",
    `--out=${out}`,
    ...reports,
  ]);
  const [passed, failed] = await Promise.all([passing, failing]);

  assert.equal(passed.status, 0, passed.stderr);
  assert.match(passed.stdout, /short {2}seed 5 {2}passed/);
  assert.match(passed.stderr, /short seed 5: started/);
  assert.match(readFileSync(trace, "utf8").split("\n")[0] ?? "", /"type":"run".*"seed":"5"/);
  for (const file of ["run.log", "result.json", "trace.jsonl"])
    assert.ok(existsSync(path.join(out, "short-5", file)), file);
  assert.ok(!existsSync(path.join(out, "short-5", "running.pid")));

  // This replica responds before replication is confirmed. Check that the suggested log command works as printed.
  const [, see = ""] = /^see: (.*)$/m.exec(passed.stdout) ?? [];
  const shown = spawnSync("/bin/sh", ["-c", see], { encoding: "utf8" });
  assert.deepEqual({ status: shown.status, stderr: shown.stderr }, { status: 0, stderr: "" }, see);
  assert.match(shown.stdout, /seconds │ 0000.*← put/s);

  assert.equal(failed.status, 1, failed.stderr);
  assert.match(failed.stdout, /0 of 2 runs passed/);
  assert.match(
    failed.stdout,
    /keelson course .*short\.json --seed 6 --replica '.*faulty\.ts" answers-after-redirect' --lenient/,
  );
  assert.match(failed.stdout, /^See why: .* trace view .*short-6.*\nWith --view, /m);
  const report = JSON.parse(readFileSync(path.join(directory, "json"), "utf8"));
  assert.deepEqual(
    report.runs.map((one: { seed: string }) => one.seed),
    ["6", "7"],
  );

  // Every output has the same failure, and after it the same first cause.
  const { failures, causes } = JSON.parse(readFileSync(path.join(out, "short-6", "result.json"), "utf8"));
  assert.deepEqual([report.runs[0].failures, report.summary[0].failed[0].cause], [failures, causes[0].text]);
  const junit = readFileSync(path.join(directory, "junit"), "utf8");
  const gradescope = JSON.parse(readFileSync(path.join(directory, "gradescope"), "utf8")).tests[0].output;
  const why = spawnSync(KEELSON, ["trace", "why", path.join(out, "short-6")], { encoding: "utf8" }).stdout;
  assert.match(why, /^short, seed 6: FAILED\n/);
  for (const text of [failed.stdout, gradescope, why, junit]) {
    const lines: string[] = [failures[0], causes[0].text.split("\n")[0]];
    const [failure = -1, cause = -1] = lines.map((line) => text.indexOf(text === junit ? escapeXml(line) : line));
    assert.ok(failure !== -1 && failure < cause, text);
  }
});

test("course run streams replica output, and then prints the summary in the original format", async () => {
  const replica = faulty("noisy").replaceAll('"', "");
  const { status, stdout, stderr } = await run(["run", config, "-r", replica], directory);
  assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
  assert.match(stdout, /^\[\d+\.\d{4} {2}Replica 000\d\]: /m);
  assert.match(stdout, /\n## Correctness Checks\nAll correctness tests passed\n\n## Performance Tests\n/);
});

test("course run --silence warns if the run was stopped at max_packets", async () => {
  const limited = path.join(directory, "limited.json");
  writeFileSync(limited, configText({ max_packets: 20 }));
  const { stderr } = await run(["run", "-s", limited, "-r", faulty("noisy")], directory);
  assert.match(stderr, /^warning: packet storm: the run was stopped at the limit of max_packets = 20 /);
});

test("Ctrl-C kills all replicas, even those that ignore SIGTERM", async () => {
  const out = path.join(directory, "interrupted");
  const replica = `--replica=${faulty("ignores-sigterm")}`;
  const child = start([config, replica, "--seed=1", `--out=${out}`]);
  const pids = await waitForReplicaPids(path.join(out, "short-1", "run.log"));
  child.kill("SIGINT");
  const [, signal] = await once(child, "exit");
  assert.equal(signal, "SIGINT");
  for (const pid of pids) await untilGone(pid);
});

for (const traceName of ["trace.jsonl", "trace.jsonl.gz"]) {
  test(`an interrupted run keeps its ${traceName}, which course log and trace why can read`, async () => {
    const out = temporaryDirectory();
    const runDirectory = path.join(out, "quiet-1");
    // The clients never start, so the trace grows slowly.
    const quiet = path.join(directory, "quiet.json");
    writeFileSync(quiet, configText({ start_wait: 600 }));
    const traceFile = path.join(temporaryDirectory(), traceName);
    const child = start([quiet, `--replica=${OWN_REPLICA}`, "--seed=1", `--out=${out}`, `--trace=${traceFile}`]);
    try {
      const written = await eventually("the trace has the election", () => {
        const bytes = traceName.endsWith(".gz") ? gunzipSync(readFileSync(traceFile)) : readFileSync(traceFile);
        return bytes.includes('"role":"leader"') && bytes;
      });
      assert.ok(written.length < 100_000, "the trace was written only because its buffer was full");
    } finally {
      child.kill("SIGINT");
      await once(child, "exit");
    }
    const log = await run(["log", runDirectory]);
    assert.match(log.stdout, /leader/, log.stderr);
    const why = spawnSync(KEELSON, ["trace", "why", runDirectory], { encoding: "utf8" });
    assert.match(why.stdout, /the trace has no verdict/, why.stderr);
  });
}

test("killing the runner with SIGKILL leaves no orphaned replicas", async () => {
  const out = path.join(directory, "killed");
  const child = start([config, `--replica=${faulty("ignores-sigterm")}`, "--seed=1", `--out=${out}`]);
  const pids = await waitForReplicaPids(path.join(out, "short-1", "run.log"));
  child.kill("SIGKILL");
  for (const pid of pids) await untilGone(pid);
});

interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function keelson(args: readonly string[]): Outcome {
  const out = path.join(directory, "unused");
  return spawnSync(KEELSON, ["course", ...args, "--out", out], { encoding: "utf8" });
}

function start(args: readonly string[], cwd?: string): ChildProcess {
  return spawn(KEELSON, ["course", ...args], { cwd, stdio: ["ignore", "pipe", "pipe"] });
}

async function run(args: readonly string[], cwd?: string): Promise<Outcome> {
  const child = start(args, cwd);
  let stdout = "";
  let stderr = "";
  child.stdout?.setEncoding("utf8").on("data", (text) => {
    stdout += text;
  });
  child.stderr?.setEncoding("utf8").on("data", (text) => {
    stderr += text;
  });
  const [status] = await once(child, "close");
  return { status, stdout, stderr };
}

/** Waits until three replicas have printed their process ids. */
function waitForReplicaPids(log: string): Promise<number[]> {
  return eventually("three replicas have printed their process ids", () => {
    const pids = [...readFileSync(log, "utf8").matchAll(/ out (\d+)$/gm)].map((match) => Number(match[1]));
    return pids.length === 3 && pids;
  });
}
