import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, closeSync, constants, existsSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import type { AccessEvent } from "../../db/api/index.ts";
import { type LogLine, openLog } from "./log.ts";

const FULL = "/dev/full"; // every write fails: no space left on device

/** A named pipe, and a descriptor to read from it. Its capacity is 64 KiB. */
function makePipe(t: TestContext): { readonly file: string; readonly reader: number } {
  const file = path.join(temporaryDirectory(), "pipe");
  execFileSync("mkfifo", [file]);
  const reader = openSync(file, constants.O_RDWR | constants.O_NONBLOCK);
  t.after(() => closeSync(reader));
  return { file, reader };
}

test("forwarded log lines carry the level and event as fields, and the console format omits the event", () => {
  const lines: LogLine[] = [];
  const forward = (line: LogLine): void => void lines.push({ ...line, text: line.text.replace(/^\S+ /, "") });
  const { logger } = openLog({ logLevel: "info", logOutputs: ["stderr"], logFormat: "console" }, { forward });
  logger.warn({ event: "transfer-failed", to: "2" }, "words");
  assert.deepEqual(lines, [{ text: "WARN  words to=2", stream: "stderr", level: "warn", event: "transfer-failed" }]);
});

test("a failing log output affects neither the member nor the other outputs", {
  skip: !existsSync(FULL) && "needs Linux",
}, async () => {
  const file = path.join(temporaryDirectory(), "new", "member.log");
  const log = openLog({ logLevel: "info", logOutputs: [FULL, file], logFormat: "json" });
  for (let line = 1; line <= 3; line++) {
    log.logger.info({ line }, "told");
    await turn(); // an error without a listener would crash the process here
  }
  await log.written();
  assert.equal(readFileSync(file, "utf8").match(/"line":/g)?.length, 3);
});

test("each line has the fields of etcd's log, and names the file that wrote it", async () => {
  const file = path.join(temporaryDirectory(), "member.log");
  const log = openLog({ logLevel: "info", logOutputs: [file], logFormat: "json" });
  log.logger.info("started");
  await log.written();
  const line: Record<string, string> = JSON.parse(readFileSync(file, "utf8"));
  assert.deepEqual(Object.keys(line), ["level", "ts", "caller", "msg"]);
  assert.match(line["caller"] ?? "", /^log\.e2e\.test\.ts:\d+$/);
});

test("a new access log is readable only by its owner, and an existing file keeps its mode", async () => {
  const file = path.join(temporaryDirectory(), "access.log");
  const openAccessLog = () => openLog({ logLevel: "info", logOutputs: ["stderr"], logFormat: "json", accessLog: file });
  openAccessLog();
  assert.equal(statSync(file).mode & 0o777, 0o600);
  chmodSync(file, 0o640);
  openAccessLog();
  assert.equal(statSync(file).mode & 0o777, 0o640);
});

test("logging to a full pipe does not block: lines are dropped, counted, and reported on recovery", async (t) => {
  const { file, reader } = makePipe(t);
  const log = openLog({ logLevel: "info", logOutputs: [file], logFormat: "json" });
  let lines = 0;
  while (log.droppedLines() < 10) log.logger.info({ line: ++lines, text: "x".repeat(1000) }, "told");
  let text = "";
  const bytes = Buffer.alloc(65_536);
  while (!text.includes("dropped log lines")) {
    try {
      text += bytes.toString("utf8", 0, readSync(reader, bytes));
    } catch {
      await turn(); // empty now
    }
  }
  const rows = text.trimEnd().split("\n");
  const told = rows.map((row): Record<string, unknown> => JSON.parse(row));
  assert.deepEqual(
    told.slice(0, -1).map(({ line }) => line),
    Array.from({ length: lines - 10 }, (_, at) => at + 1),
    "the earlier lines are complete and in order",
  );
  assert.equal(told.at(-1)?.["lines"], 10);
  assert.equal(log.droppedLines(), 10);
});

test("a log file on a hung disk blocks neither the process nor its exit", (t) => {
  const { file } = makePipe(t);
  const { status, stdout, signal } = spawnSync(
    process.execPath,
    [path.resolve(import.meta.dirname, "../../../test/server/process/hanging-log.ts"), file],
    { encoding: "utf8", timeout: 60_000, killSignal: "SIGKILL" },
  );
  assert.equal(signal, null, "it had to be killed");
  assert.equal(stdout, "still running\n");
  assert.equal(status, 7);
});

for (const logFormat of ["json", "console"] as const) {
  test(`untrusted text cannot inject lines or terminal control codes into the ${logFormat} log`, async () => {
    const file = path.join(temporaryDirectory(), "member.log");
    const log = openLog({ logLevel: "info", logOutputs: [file], logFormat });
    const foreign = "x\n00:00:00.000 FATAL forged\r\u001b[31m\u009b\u2028\u202e";
    log.logger.warn({ reason: foreign, list: [foreign], [foreign]: 1 }, `refused ${foreign}`);
    await log.written();
    const line = readFileSync(file, "utf8");
    assert.match(line, /^[ -~]+\n$/);
    if (logFormat === "json") assert.equal(JSON.parse(line).reason, foreign);
  });
}

function accessEvent(key: string, { isWrite }: { readonly isWrite: boolean }): AccessEvent {
  return { call: "KV/Txn", user: "ann", client: undefined, outcome: "ok", ms: 1, request: { key }, isWrite };
}

test("the access log writes a line of several megabytes", async () => {
  const file = path.join(temporaryDirectory(), "access.log");
  const log = openLog({ logLevel: "info", logOutputs: ["stderr"], logFormat: "json", accessLog: file });
  const key = "k".repeat(3_000_000);
  log.accessed?.(accessEvent(key, { isWrite: false }));
  await log.written();
  assert.ok(JSON.parse(readFileSync(file, "utf8")).request.key === key);
});

test("a slow access log gives priority to write requests, and reports those that it drops", async () => {
  const [accessLog = "", memberLog = ""] = ["access.log", "member.log"].map((name) =>
    path.join(temporaryDirectory(), name),
  );
  const log = openLog({ logLevel: "info", logOutputs: [memberLog], logFormat: "json", accessLog });
  // Within one turn of the event loop no write to a file completes.
  const key = "k".repeat(1_048_576);
  while (log.droppedLines() === 0) log.accessed?.(accessEvent(key, { isWrite: false }));
  let writes = 0;
  for (; log.droppedLines() === 1; writes++) log.accessed?.(accessEvent(`write ${key}`, { isWrite: true }));
  assert.equal(writes, 64);
  while (!readFileSync(memberLog, "utf8").includes("\n")) await log.written();
  assert.match(readFileSync(memberLog, "utf8"), /"lines":2,"writes":1,/);
  assert.equal(readFileSync(accessLog, "utf8").match(/"write /g)?.length, 63);
});
