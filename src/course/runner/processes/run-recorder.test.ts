import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import type { TraceEvent } from "../../../lab/trace/index.ts";
import { RunRecorder } from "./run-recorder.ts";

const replica = "0000";

test("RunRecorder traces only the first stderr lines and the last ones before a crash", () => {
  const events = record((recorder) => {
    recorder.output({ replica, stream: "stdout", text: "hello\n", at: 1 });
    for (let line = 1; line <= 1000; line++)
      recorder.output({ replica, stream: "stderr", text: `${line}\n`, at: line });
    recorder.event({ type: "crash", at: 1001, replica, detail: "exit status 1" });
  });
  const texts = events.map((event) => (event.type === "replica-output" ? event.text : event.type));
  assert.deepEqual(texts.slice(499, 504), ["499", "500", "annotation", "901", "902"]);
  assert.deepEqual(texts.slice(-3), ["1000", "crash", "verdict"]);
  assert.ok(!texts.includes("hello"));
});

test("RunRecorder keeps only the short scalar fields of a large message, including nested ones", () => {
  const body = { term: 3, entries: [1], data: { commit: 2, log: [1], blob: "x".repeat(3000) } };
  const [, sent] = record((recorder) =>
    recorder.message({ type: "send", at: 1, id: 1, from: replica, to: "0001", message: "append", bytes: 3100, body }),
  );
  assert.deepEqual(sent?.type === "send" && sent.body, { term: 3, data: { commit: 2 } });
});

test("RunRecorder does not trace replica output during the post-run probes", () => {
  const events = record((recorder) => {
    recorder.beginProbes();
    recorder.output({ replica, stream: "stderr", text: 'KeyError\n{"keelson": "state", "term": 9}\n', at: 1 });
  });
  assert.deepEqual(
    events.map(({ type }) => type),
    ["run", "verdict"],
  );
});

test("RunRecorder traces a state line that preceded a kill, but none between the kill and a restart", () => {
  const printTerm = (recorder: RunRecorder, term: number) =>
    recorder.output({ replica, stream: "stdout", text: `{"keelson": "state", "term": ${term}}\n`, at: term });
  const events = record((recorder) => {
    printTerm(recorder, 1);
    recorder.event({ type: "kill", at: 2, replica });
    printTerm(recorder, 3);
    recorder.event({ type: "restart", at: 4, replica });
    printTerm(recorder, 5);
  });
  assert.deepEqual(
    events.slice(1, -1).map(({ type, at }) => `${type} ${at}`),
    ["state 1", "kill 2", "restart 4", "state 5"],
  );
});

/** Runs `play` and returns the traced events. Asserts that the trace file and the diagnosis got the same events. */
function record(play: (recorder: RunRecorder) => void): TraceEvent[] {
  const directory = temporaryDirectory();
  const traced: TraceEvent[] = [];
  const recorder = new RunRecorder({
    ...{ directory, traceFile: undefined, roleOf: () => "follower", notify: () => {} },
    traced: (event) => traced.push(event),
  });
  recorder.message({
    ...{ type: "run", at: 0, format: "keelson-trace", version: 1, producer: "test", name: "x", seed: "1" },
    ...{ replicas: [replica], clients: [] },
  });
  play(recorder);
  recorder.close({ type: "verdict", at: 2000.000_4, passed: true, failed: [] });
  const lines = readFileSync(path.join(directory, "trace.jsonl"), "utf8").trimEnd().split("\n");
  assert.deepEqual(
    lines.slice(0, -1).map((line) => JSON.parse(line)),
    traced,
  );
  return traced;
}
