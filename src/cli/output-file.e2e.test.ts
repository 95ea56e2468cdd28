// No lab or course command replaces a file of another kind, an input, or the report of an unfinished batch.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, globSync, linkSync, lstatSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { REPORT_FORMATS, STEP_REPORT_FORMATS } from "../course/report/index.ts";
import type { OutputKind } from "../lab/trace/index.ts";
import { requireOutput } from "./output-file.ts";
import { PACKAGE_ROOT } from "./package.ts";

const PROGRAM = path.join(PACKAGE_ROOT, "bin/keelson");
const cwd = temporaryDirectory();
const at = (name: string): string => path.join(cwd, name);
const read = (name: string): string => readFileSync(at(name), "utf8");
const run = (line: string) => spawnSync(PROGRAM, line.split(" "), { cwd, encoding: "utf8" });

function succeed(line: string): void {
  const { status, stderr } = run(line);
  assert.equal(status, 0, `${line}: ${stderr}`);
}

function assertRefused(line: string, file: string, reason: RegExp): void {
  const before = read(file);
  const { status, stdout, stderr } = run(line);
  assert.deepEqual([status, stdout, read(file)], [2, "", before], line);
  assert.match(stderr, reason);
}

const [scenario = ""] = globSync(path.join(PACKAGE_ROOT, "test/lab/simulator/replay/*.scenario")).sort();
copyFileSync(scenario, at("a.scenario"));
writeFileSync(at("h.jsonl"), '{"process":1,"f":"read","output":7,"call":0,"return":1}\n');
succeed("replay --quiet --trace t.jsonl a.scenario");
succeed("simulate --seeds 1..1 --jobs 1 --report r.json");

test("every output flag keeps a file of another kind, and exits with 2 before any work", () => {
  writeFileSync(at("key"), "-----BEGIN PRIVATE KEY-----\n");
  const course = "course simple-1 --replica true --seed 1";
  for (const line of [
    "check h.jsonl --html key",
    "replay a.scenario --trace key",
    "trace html t.jsonl -o key",
    "trace export t.jsonl --perfetto -o key",
    "simulate --seed 1 --trace key",
    "simulate --report key",
    "shrink --seed 1 -o key",
    "merge r.json --report key",
    `${course} --trace key`,
    `${course} --report junit=key`,
    "course steps --replica true --report json=key",
  ])
    assertRefused(line, "key", /^keelson: --\w+ key: this would replace a certificate or key; [^\n]+\n$/);
  copyFileSync(at("key"), at("many-simple-1-2"));
  assertRefused(`${course} --repeat 2 --trace many`, "many-simple-1-2", /would replace a certificate or key/);
});

test("an output does not replace an input of its own kind, even through a link", () => {
  symlinkSync("r.json", at("soft.json"));
  linkSync(at("r.json"), at("hard.json"));
  for (const link of ["soft.json", "hard.json"]) assertRefused(`merge r.json --report ${link}`, "r.json", /an input/);
});

test("an output replaces a file of its kind that is cut off anywhere, and no other output", () => {
  succeed("trace html t.jsonl -o page");
  for (const format of ["perfetto", "mermaid", "shiviz"]) succeed(`trace export t.jsonl --${format} -o ${format}`);
  const contents: Record<OutputKind, string> = {
    "a trace": read("t.jsonl"),
    "a scenario": `// Shrunk from seed 17. ghost: R13\n//\n{\n  "format": "keelson-scenario"\n}`,
    "a report of keelson simulate": read("r.json"),
    "a report of keelson course": REPORT_FORMATS.json([]),
    "a report of keelson course steps": STEP_REPORT_FORMATS.json({ replica: "r", seed: "1", steps: [] }),
    "a Gradescope report": REPORT_FORMATS.gradescope([]),
    "a JUnit report": REPORT_FORMATS.junit([]),
    "an HTML page": read("page"),
    "a Perfetto export": read("perfetto"),
    "a Mermaid diagram": read("mermaid"),
    "a ShiViz log": read("shiviz"),
  };
  const all = Object.keys(contents) as OutputKind[];
  const replace = (content: Uint8Array | string, kinds: readonly OutputKind[]): void => {
    writeFileSync(at("old"), content);
    requireOutput(at("old"), { flag: "--out", kinds });
  };
  for (const kind of all) {
    const content = contents[kind];
    for (let length = 0; length < 150; length++) replace(content.slice(0, length), [kind]);
    assert.throws(() => replace(content, all.toSpliced(all.indexOf(kind), 1)), /this would replace/, kind);
  }
  const gzipped = gzipSync(contents["a trace"]);
  for (let length = 2; length < 400; length++) replace(gzipped.subarray(0, length), ["a trace"]);
  for (const other of ["notes\n", "{}\n", '{\n  "output": "dist"\n}\n', gzipSync(read("h.jsonl"))])
    assert.throws(() => replace(other, all), /this would replace/);
});

test("the report of an unfinished batch is resumed, and never replaced", () => {
  const batch = "simulate --seeds 1..2 --jobs 1 --report open.json";
  const unfinished = { ...JSON.parse(read("r.json")), interrupted: true };
  writeFileSync(at("open.json"), JSON.stringify(unfinished));
  assertRefused(batch, "open.json", /unfinished batch; .*--resume, or delete the file/);
  assertRefused("merge r.json --report open.json", "open.json", /unfinished batch/);
  succeed(`${batch} --resume`);
  succeed(batch);
  const command = "keelson simulate --stop-on-failure";
  writeFileSync(at("open.json"), JSON.stringify({ ...unfinished, passed: false, command }));
  succeed(batch);
});

test("an output goes into a pipe or through a link, which stays in place", () => {
  for (const line of ["merge r.json --report", "trace export t.jsonl --mermaid -o"]) {
    const script = `rm -f pipe; mkfifo pipe; timeout 20 cat pipe > piped & "$0" ${line} pipe && wait`;
    assert.equal(spawnSync("sh", ["-c", script, PROGRAM], { cwd }).status, 0);
    assert.match(read("piped"), /keelson-simulation-report|^sequenceDiagram/);
    assert.ok(lstatSync(at("pipe")).isFIFO());
  }
  writeFileSync(at("target.json"), "");
  symlinkSync("target.json", at("latest.json"));
  succeed("merge r.json --report latest.json");
  assert.match(read("target.json"), /keelson-simulation-report/);
});
