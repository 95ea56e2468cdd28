// Tests the commands that read files, using control characters, Object.prototype property names, deeply nested values
// and oversized input. The commands run in this process, with standard output faking a color terminal.
import assert from "node:assert/strict";
import { globSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { mock, test } from "node:test";
import { Prng } from "../../src/base/index.ts";
import { JSON_DEPTH_MAX } from "../../src/base/json.ts";
import { ConfigError } from "../../src/cli/flags.ts";
import { programFor } from "../../src/cli/program.ts";
import { storedEvents } from "../lab/explain/recordings.ts";
import { RUN, SMALL } from "../lab/trace/traces.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { KEELSON, ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { chosenSeeds } from "../support/seed-range.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const directory = temporaryDirectory();
const file = path.join(directory, "input");
const ESC = "\u001b";
/** The first sequence is also a color that the CLI itself uses. */
const CONTROLS = [`${ESC}[31m`, `${ESC}[2J`, `${ESC}]0;`, ..."\0\u0007\b\r\u007f\u009b\u202e\u2028"];
/** Matches the CLI's own color codes. Color codes from the input are enclosed in § signs. */
const OWN_COLOR = new RegExp(`(?<!§)${ESC}\\[\\d+m|${ESC}\\[\\d+m(?!§)`, "g");
/** Fields that have a fixed set of values. */
const KEYWORDS = ["type", "format", "role", "action", "phase", "outcome", "kind", "reason", "status", "stream"];
const TRACE_COMMANDS = [
  ...["why", "why --at=0.205", "print --all", "stats", "stats --json"].map((words) => `trace ${words}`),
  ...["mermaid --to=0.3", "shiviz --to=0.3", "perfetto"].map((format) => `trace export --${format}`),
  "course log",
  "check",
];

process.stdout.isTTY = true;
process.env["NO_COLOR"] = "";

/** Runs a command on `file`, and returns all that it writes. */
async function outputOf(command: string): Promise<string> {
  let output = "";
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write.bind(stream);
    mock.method(stream, "write", (chunk: string | Buffer) => {
      if (typeof chunk !== "string") return write(chunk); // The test runner reports in bytes.
      output += chunk;
      return true;
    });
  }
  const words = [...command.split(" "), file];
  try {
    await (await programFor(words)).parseAsync(words, { from: "user" });
  } catch (error) {
    // The checker rejects an operation whose name was changed.
    if (!(error instanceof ConfigError && command === "check")) throw error;
  } finally {
    mock.reset();
    process.exitCode = 0;
  }
  return output;
}

/** Writes JSON Lines, applying `change` to every free-text field. */
function writeChanged(lines: readonly unknown[], change: (text: string) => string): void {
  const replacer = (name: string, value: unknown) =>
    typeof value === "string" && !KEYWORDS.includes(name) ? change(value) : value;
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line, replacer)}\n`).join(""));
}

function assertPrintable(output: string, context: string): void {
  const [line] = /.*(?:[^\P{Cc}\n\t]|[\u202e\u2028])/u.exec(output.replace(OWN_COLOR, "")) ?? [];
  assert.equal(line, undefined, `${context}: ${JSON.stringify(line)}`);
}

test("no control character of a trace reaches the terminal", async () => {
  const traces = [SMALL, SMALL, SMALL.slice(0, -1), await storedEvents("stale-read")];
  for (const seed of chosenSeeds(6)) {
    writeChanged(traces[Number(seed) % traces.length] ?? SMALL, (text) => {
      const prng = new Prng(`${seed} ${text}`);
      return prng.chance(0.6) ? `${text}§${CONTROLS[0]}§${prng.pick(CONTROLS)}` : text;
    });
    for (const command of TRACE_COMMANDS) assertPrintable(await outputOf(command), `KEELSON_SEED=${seed}, ${command}`);
  }
});

test("no control character in a scenario or report reaches the terminal", async () => {
  const marked = JSON.stringify(`§${CONTROLS.join("§")}`).slice(1, -1);
  const scenario = readFileSync(
    path.join(ROOT, "test/lab/simulator/replay/forwarded-batch-taken-twice.scenario"),
    "utf8",
  );
  writeFileSync(file, scenario.replace('"passes"', `{"oracle":"ghost","rule":"${marked}"}`));
  assertPrintable(await outputOf("replay"), "replay");
  truncateSync(file); // a report may not replace a scenario
  await outputOf("simulate --seeds=1..2 --shard=1/1 --report");
  writeFileSync(file, readFileSync(file, "utf8").replace('"coverage": {', `$& "${marked}": 0,`));
  assertPrintable(await outputOf("merge"), "merge");
});

test("commands write text only through the functions that escape it", () => {
  const sources = globSync("src/cli/**/*.ts", { cwd: ROOT, exclude: ["**/*.test.ts"] });
  const direct = sources.filter((source) =>
    /std(?:out|err)\.write\(|console\.\w+\(/.test(readFileSync(path.join(ROOT, source), "utf8")),
  );
  // A pipe gets the exact bytes of keys and values; `render` escapes them for a terminal.
  assert.deepEqual(direct, ["src/cli/db/session.ts"]);
});

test("trace commands handle names such as constructor and __proto__", async () => {
  for (const name of ["constructor", "__proto__"]) {
    for (const replaced of ["n1", "n3", "c1", "x", "put", "RequestVote", "election", "linearizable"]) {
      writeChanged(SMALL, (text) => (text === replaced ? name : text));
      for (const command of TRACE_COMMANDS)
        assert.doesNotMatch(
          await outputOf(command),
          /native code|\[object|NaN|undefined/,
          `${command}: ${replaced} as ${name}`,
        );
    }
  }
});

test("trace commands accept JSON at the nesting limit, and reject deeper values", async () => {
  for (const [open, close] of [
    ["[", "]"],
    ['{"a":', "}"],
  ] as const) {
    const nested = (depth: number): string => `${open.repeat(depth)}12345678901234567890${close.repeat(depth)}`;
    const deepest = nested(JSON_DEPTH_MAX - 1);
    const send = (body: string) =>
      `${JSON.stringify(RUN)}\n{"type":"send","at":300,"id":1,"from":"n1","to":"n2","message":"m","body":${body}}\n`;
    writeFileSync(file, send(deepest));
    for (const command of TRACE_COMMANDS) await outputOf(command);
    writeFileSync(file, send(nested(JSON_DEPTH_MAX)));
    await assert.rejects(outputOf("trace why"), /:2: nested deeper than/);
    const write = `{"process":1,"f":"write","value":${deepest},"call":0,"return":1}`;
    const read = (value: string) => `{"process":1,"f":"read","output":${value},"call":2,"return":3}`;
    for (const value of [deepest, deepest.replace("1", "2")]) {
      writeFileSync(file, `${write}\n${read(value)}\n`);
      assert.match(await outputOf("check"), /linearizable/i);
    }
  }
});

test("commands reject a huge file or an endless device, and report the size limit", async () => {
  writeFileSync(file, "");
  truncateSync(file, 600_000_000);
  const client = `--endpoints=127.0.0.1:${await freePorts(1)}`;
  for (const command of [
    ...["check", "check - <", "replay", "merge", "course log", `put k ${client} <`].map((words) => `${words} input`),
    ...["course", "trace stats", "cert show", "serve --config-file"].map((words) => `${words} /dev/zero`),
    ...["auth apply", "txn <", "get k --user=u <", "get k --cacert"].map((words) => `${words} /dev/zero ${client}`),
  ]) {
    const { status, stderr } = await runProgram("sh", ["-c", `exec "$0" ${command}`, KEELSON], { cwd: directory });
    assert.match(stderr, /^keelson: .* than \d+ \w+, which is the limit\n$/, command);
    assert.equal(status, 2, command);
  }
});

test("a trace may come from a pipe that is named as a file", async () => {
  writeChanged(SMALL, (text) => text);
  const { status, stderr } = await runProgram("sh", ["-c", 'cat "$1" | "$0" trace stats /dev/stdin', KEELSON, file]);
  assert.equal(status, 0, stderr);
});
