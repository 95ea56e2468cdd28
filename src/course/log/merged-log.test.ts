// Tests the merged log's line format, output limits and files.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as fc from "fast-check";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import { formatLogLine, type LogLine, logEventOf, parseLogLine, RunLogWriter } from "./index.ts";
import { LINE_CHARACTERS_MAX, LineSplitter } from "./line-splitter.ts";
import { DEFAULT_OUTPUT_LIMITS, OutputLimiter, type OutputLimits } from "./output-limiter.ts";

const SEED = Number(process.env["KEELSON_SEED"] ?? 20260718);

/** The lines of a run's merged log without its heading. */
function mergedLines(directory: string): readonly string[] {
  return readFileSync(join(directory, "run.log"), "utf8").trimEnd().split("\n").slice(1);
}

test("formatLogLine prints time, replica, role and source in fixed columns", () => {
  assert.equal(
    formatLogLine({ at: 5012.345, replica: "0001", role: "leader", source: "out", text: "hello  world" }),
    "  5.012345 0001 leader   out hello  world",
  );
  assert.equal(
    formatLogLine({ at: 100_000, replica: undefined, role: undefined, source: "run", text: "heal" }),
    "100.000000 -    -        run heal",
  );
});

test("log lines round-trip through format and parse, except for control characters", async () => {
  const line: fc.Arbitrary<LogLine> = fc.record({
    at: fc.integer({ min: 0, max: 10 ** 9 }).map((micros) => micros / 1000),
    replica: fc.constantFrom("0000", "00A1", undefined),
    role: fc.constantFrom("leader" as const, "follower" as const, "paused" as const, "dead" as const, undefined),
    source: fc.constantFrom("out" as const, "err" as const, "run" as const),
    text: fc.string({ unit: "binary" }),
  });
  await fc.assert(
    fc.property(line, (written) => {
      const text = formatLogLine(written);
      assert.ok(!/[^\P{Cc}\t]|[\u2028\u2029\u202e]/u.test(text));
      const read = parseLogLine(text);
      assert.deepEqual({ ...read, text: "" }, { ...written, text: "" });
      if (!/[\p{Cc}\u2028-\u2069]/u.test(written.text)) assert.equal(read?.text, written.text);
    }),
    { seed: SEED },
  );
});

test("parseLogLine rejects malformed lines", () => {
  for (const text of ["", "hello", "5.0 0001 leader out x", "  5.012345 0001 king     out x"]) {
    assert.equal(parseLogLine(text), undefined, text);
  }
});

test("LineSplitter reassembles lines across arbitrary chunk boundaries", async () => {
  await fc.assert(
    fc.property(fc.array(fc.stringMatching(/^[ab\n]{0,6}$/)), (pieces) => {
      const splitter = new LineSplitter();
      const lines = pieces.flatMap((piece) => splitter.push(piece));
      const rest = splitter.end();
      const expected = pieces.join("").split("\n");
      assert.deepEqual([...lines, rest ?? ""], expected);
    }),
    { seed: SEED },
  );
});

test("LineSplitter strips the carriage return of a CRLF line ending", () => {
  assert.deepEqual(new LineSplitter().push("a\r\nb\r\n"), ["a", "b"]);
});

test("LineSplitter truncates an overlong line", () => {
  const splitter = new LineSplitter();
  for (let piece = 0; piece < 100; piece++) assert.deepEqual(splitter.push("x".repeat(1000)), []);
  const [line = ""] = splitter.push("\n");
  assert.equal(line, `${"x".repeat(LINE_CHARACTERS_MAX)} ... (96000 characters left out)`);
  assert.deepEqual(splitter.push("next\n"), ["next"]);
});

test("OutputLimiter enforces per-second and per-run limits, and counts dropped lines", () => {
  const loose = { linesPerSecondMax: 99, linesPerRunMax: 99, charactersPerSecondMax: 99, charactersPerRunMax: 99 };
  const admitted = (limits: Partial<OutputLimits>): string => {
    const gate = new OutputLimiter({ ...loose, ...limits });
    const marks = [0, 10, 20, 999, 1000, 1001, 2000].map((at) => (gate.admits({ at, characters: 2 }) ? "+" : "-"));
    assert.equal(gate.takeDroppedCount(), marks.filter((mark) => mark === "-").length);
    assert.equal(gate.takeDroppedCount(), 0);
    return marks.join("");
  };
  assert.equal(admitted({}), "+++++++");
  assert.equal(admitted({ linesPerSecondMax: 2 }), "++--+++");
  assert.equal(admitted({ linesPerRunMax: 3 }), "+++----");
  assert.equal(admitted({ charactersPerSecondMax: 3 }), "+---+-+");
  assert.equal(admitted({ charactersPerRunMax: 8 }), "++++---");
});

test("RunLogWriter writes a chronological merged log and a raw log per replica", () => {
  const directory = temporaryDirectory();
  const log = new RunLogWriter({ directory: join(directory, "new", "run") });
  log.output({ replica: "0000", role: "follower", stream: "stdout", text: "one\ntw", at: 10 });
  log.output({ replica: "0001", role: "follower", stream: "stderr", text: "oops\n", at: 20 });
  log.output({ replica: "0000", role: "leader", stream: "stdout", text: "o\n", at: 30 });
  log.event({ type: "partition", text: "0000 | 0001", at: 40 });
  log.event({ type: "kill", text: "", at: 50, about: { replica: "0000", role: "dead" } });
  log.output({ replica: "0001", role: "leader", stream: "stdout", text: "unfinished", at: 60 });
  log.output({ replica: "0001", role: "leader", stream: "stderr", text: "\u001b[2Jgone\n", at: 59.9 });
  log.close();
  assert.equal(log.failure, undefined);
  const run = join(directory, "new", "run");
  assert.deepEqual(mergedLines(run), [
    "  0.010000 0000 follower out one",
    "  0.020000 0001 follower err oops",
    "  0.030000 0000 leader   out two",
    "  0.040000 -    -        run partition 0000 | 0001",
    "  0.050000 0000 dead     run kill",
    "  0.059900 0001 leader   err \\x1b[2Jgone",
    "  0.059900 0001 leader   out unfinished",
  ]);
  assert.equal(readFileSync(join(run, "0000.log"), "utf8"), "one\ntwo\n");
  assert.equal(readFileSync(join(run, "0001.log"), "utf8"), "oops\n\u001b[2Jgone\nunfinished\n");
});

test("RunLogWriter limits excessive output and logs the number of dropped lines", () => {
  const directory = temporaryDirectory();
  const log = new RunLogWriter({ directory, limits: { ...DEFAULT_OUTPUT_LIMITS, linesPerSecondMax: 3 } });
  for (let line = 0; line < 1000; line++) {
    log.output({ replica: "0000", role: "follower", stream: "stdout", text: `${line}\n`, at: 500 });
  }
  log.output({ replica: "0000", role: "follower", stream: "stdout", text: "calm again\n", at: 1500 });
  log.close();
  assert.deepEqual(
    mergedLines(directory).map((line) => line.slice(25)),
    ["out 0", "out 1", "out 2", "run flood 997 lines left out", "out calm again"],
  );
  assert.match(
    readFileSync(join(directory, "0000.log"), "utf8"),
    /^0\n1\n2\n\(flood 997 lines left out\)\ncalm again\n$/,
  );
});

test("RunLogWriter logs the leader only when it changes", () => {
  const directory = temporaryDirectory();
  const log = new RunLogWriter({ directory });
  ["0000", "0000", "0001", "0001", "0000"].forEach((replica, at) => {
    log.event({ type: "leader", text: "", at, about: { replica, role: "leader" } });
  });
  log.close();
  assert.deepEqual(
    mergedLines(directory).map((line) => line.slice(11, 15)),
    ["0000", "0001", "0000"],
  );
});

test("RunLogWriter records a write error instead of throwing", () => {
  const directory = temporaryDirectory();
  const log = new RunLogWriter({ directory });
  log.output({ replica: "no/such/folder", role: "follower", stream: "stdout", text: "x\n", at: 1 });
  assert.match(log.failure ?? "", /ENOENT/);
  log.output({ replica: "0000", role: "follower", stream: "stdout", text: "x\n", at: 2 });
  log.close();
});

test("logEventOf converts runner events, and ignores messages and client operations", () => {
  const events: TraceEvent[] = [
    { type: "kill", at: 1, replica: "0000", signal: "SIGTERM" },
    { type: "crash", at: 2, replica: "0001", detail: "exit status 1" },
    { type: "pause", at: 3, replica: "0002" },
    { type: "resume", at: 4, replica: "0002" },
    { type: "partition", at: 5, groups: [["0000", "0001"], ["0002"]], oneWay: [{ from: "0000", to: "0001" }] },
    { type: "violation", at: 6, rule: "one answer", detail: "two", replica: "0001" },
    { type: "state", at: 7, replica: "0001", role: "leader" },
    { type: "send", at: 8, id: 1, from: "0000", to: "0001", message: "x", bytes: 1 },
    { type: "client-invoke", at: 9, operation: 1, client: "0015", name: "get", key: "k" },
  ];
  assert.deepEqual(
    events.map((event) => {
      const told = logEventOf(event);
      return told === undefined ? undefined : [told.type, told.text, told.about?.role].filter(Boolean).join(" / ");
    }),
    [
      "kill / SIGTERM / dead",
      "crash / exit status 1 / dead",
      "pause / paused",
      "resume / follower",
      "partition / 0000 0001 | 0002, 0000 cannot reach 0001",
      "violation / 0001: one answer: two",
      "leader / leader",
      undefined,
      undefined,
    ],
  );
});

test("runner stalls are logged only if they last at least 100 ms", () => {
  const entryFor = (longestMs: number) =>
    logEventOf({ type: "annotation", at: 1, topic: "lateness", text: "late", lateness: { totalMs: 400, longestMs } });
  assert.equal(entryFor(99), undefined);
  assert.equal(entryFor(100)?.text, "late");
  assert.equal(logEventOf({ type: "annotation", at: 1, text: "any other remark" })?.text, "any other remark");
});

test("RunLogWriter deletes replica logs from an earlier run", () => {
  const directory = temporaryDirectory();
  for (const file of ["0001.log", "notes.log"]) writeFileSync(join(directory, file), "earlier");
  new RunLogWriter({ directory }).close();
  assert.deepEqual(readdirSync(directory).sort(), ["notes.log", "run.log"]);
});
