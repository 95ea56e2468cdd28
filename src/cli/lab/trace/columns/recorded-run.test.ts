// The files of a run, read as entries of the column view.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../../test/support/temporary-directory.ts";
import { RunLogWriter } from "../../../../course/log/index.ts";
import { ConfigError } from "../../../flags.ts";
import { entriesOf, readRun } from "./recorded-run.ts";

test("readRun accepts a run directory, a log or a trace, and takes messages from the trace", async () => {
  const directory = temporaryDirectory();
  const log = new RunLogWriter({ directory });
  log.event({ type: "heal", text: "", at: 1 });
  log.output({ replica: "0001", role: "leader", stream: "stdout", text: "hello\n", at: 3 });
  log.close();
  const run = {
    type: "run",
    at: 0,
    format: "keelson-trace",
    version: 0,
    producer: "test",
    name: "x",
    seed: "1",
    replicas: ["0000", "0001"],
    clients: [],
  };
  const events = [
    run,
    { type: "heal", at: 1 },
    { type: "send", at: 2, id: 1, from: "0000", to: "0001", message: "ping", bytes: 9 },
  ];
  const tracePath = join(directory, "trace.jsonl");
  writeFileSync(tracePath, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
  const types = async (place: string): Promise<unknown> => {
    const recorded = await readRun(place);
    return [recorded.replicas, ...entriesOf(recorded, recorded.replicas).map(({ type }) => type)];
  };
  assert.deepEqual(await types(directory), [["0000", "0001"], "heal", "ping", "out"]);
  assert.deepEqual(await types(join(directory, "run.log")), [["0001"], "heal", "out"]);
  assert.deepEqual(await types(tracePath), [["0000", "0001"], "run", "heal", "ping"]);
});

test("readRun rejects an invalid log with the file, line and reason", async () => {
  const directory = temporaryDirectory();
  const reason = async (place: string): Promise<string> => {
    try {
      await readRun(place);
      return "no error";
    } catch (error) {
      assert.ok(error instanceof ConfigError);
      return error.message.replaceAll(directory, "DIR");
    }
  };
  const reasonFor = (text: string): Promise<string> => {
    writeFileSync(join(directory, "x"), text);
    return reason(join(directory, "x"));
  };
  const heading = "# keelson course log 1: seconds, replica, role, source, text";
  assert.match(await reasonFor("hello\n"), /^DIR\/x:1: not a merged log: the first line must be /);
  assert.equal(
    await reasonFor(`${heading}\nhello\n  0.001000 -    -        run heal\n`),
    "DIR/x:2: not a line of a merged log",
  );
  assert.equal(
    await reasonFor(`${heading}\n  0.001000 -    -        run heal\n  0.00`),
    "no error",
    "a killed run's last line",
  );
  assert.equal(
    await reasonFor('{"type":"heal","at":1}\n'),
    "DIR/x:1: not a trace: its first line must be the run line",
  );
  assert.equal(await reasonFor('{"type":"heal"}\n'), 'DIR/x:1: field "at" is missing or not a number');
  assert.match(await reason(join(directory, "y")), /y: no such file or directory$/);
  assert.match(await reason(directory), /: holds neither run\.log nor trace\.jsonl$/);
});
