// Tests that plain and gzipped trace files can be read back, both from the start and from any keyframe.
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { type OpenTraceOptions, readTrace, type TraceItem } from "../../../src/cli/lab/trace/open-trace.ts";
import { TraceFile } from "../../../src/course/log/index.ts";
import { encodeTraceEvent, parseTraceLine, RunState, type TraceIndex } from "../../../src/lab/trace/index.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { courseRun, SMALL, writeTrace } from "./traces.ts";

const directory = temporaryDirectory();
const events = courseRun("advanced-1", "5");
const plain = writeTrace(path.join(directory, "run.jsonl"), events, { keyframeEvents: 300 });
const gzipped = writeTrace(path.join(directory, "run.jsonl.gz"), events, { keyframeEvents: 300 });

async function itemsOf(file: string, options: OpenTraceOptions = {}): Promise<TraceItem[]> {
  const items: TraceItem[] = [];
  for await (const some of readTrace(file, options)) items.push(...some);
  return items;
}

function indexOf(text: string): TraceIndex {
  const parsed = parseTraceLine(text.trimEnd().split("\n").at(-1) ?? "");
  assert.ok(parsed.kind === "index");
  return parsed.index;
}

test("a gzipped trace decompresses to the plain trace with standard gzip", () => {
  const text = readFileSync(plain, "utf8").split("\n");
  const unpacked = gunzipSync(readFileSync(gzipped)).toString("utf8").split("\n");
  assert.deepEqual(unpacked.slice(0, -2), text.slice(0, -2), "all but the index");
  assert.ok(text.length > events.length);
});

test("trace events round-trip through a file, in order and numbered", async () => {
  for (const file of [plain, gzipped]) {
    const read = (await itemsOf(file)).flatMap((item) => (item.kind === "event" ? [item] : []));
    assert.equal(read.length, events.length);
    assert.deepEqual(
      read.map(({ number }) => number),
      events.map((_, index) => index + 1),
    );
    for (const [index, { event }] of read.entries()) {
      assert.equal(encodeTraceEvent(event), encodeTraceEvent(events[index] ?? event));
    }
  }
});

test("the trace index holds the byte offset of each keyframe, or of the gzip member that starts with it", () => {
  const bytes = readFileSync(plain);
  const packed = readFileSync(gzipped);
  const places = indexOf(bytes.toString("utf8")).keyframes;
  const packedPlaces = indexOf(gunzipSync(packed).toString("utf8")).keyframes;
  assert.ok(places.length >= 5, `${places.length} keyframes`);
  assert.equal(packedPlaces.length, places.length);
  for (const [texts, found] of [
    [places.map(({ offset }) => bytes.subarray(offset)), places],
    [packedPlaces.map(({ offset }) => gunzipSync(packed.subarray(offset))), packedPlaces],
  ] as const) {
    for (const [index, { at, events: before }] of found.entries()) {
      const line = texts[index]?.toString("utf8").split("\n", 1)[0] ?? "";
      const parsed = parseTraceLine(line);
      assert.ok(parsed.kind === "keyframe", line.slice(0, 100));
      assert.deepEqual([parsed.keyframe.at, parsed.keyframe.events], [at, before]);
    }
  }
});

test("seeking in a trace starts at the preceding keyframe, with the same state and event numbers", async () => {
  const whole = await itemsOf(plain);
  const fromMs = events.at(-1)?.at ?? 0;
  for (const file of [plain, gzipped]) {
    const [run, keyframe, ...rest] = await itemsOf(file, { fromMs: fromMs / 2 });
    assert.ok(run?.kind === "event" && run.event.type === "run");
    assert.ok(keyframe?.kind === "keyframe");
    assert.ok(keyframe.keyframe.at < fromMs / 2 && keyframe.keyframe.at > 0);
    const seeked = new RunState(keyframe.keyframe);
    const read = new RunState();
    for (const item of whole) if (item.kind === "event") read.apply(item.event);
    for (const item of rest) if (item.kind === "event") seeked.apply(item.event);
    assert.deepEqual(seeked.view(), read.view());
    assert.deepEqual(rest.at(-1), whole.at(-1), "the last event has its number");
  }
});

test("without an index, or before the first keyframe, a reader begins at the start", async () => {
  const lines = readFileSync(plain, "utf8").split("\n");
  const bare = path.join(directory, "bare.jsonl");
  writeFileSync(bare, lines.filter((line) => !line.startsWith('{"type":"index"')).join("\n"));
  const whole = path.join(directory, "one-member.gz");
  writeFileSync(whole, gzipSync(readFileSync(bare)));
  for (const file of [bare, whole]) assert.equal((await itemsOf(file, { fromMs: 20_000 }))[1]?.kind, "event");
  assert.equal((await itemsOf(plain, { fromMs: 1 }))[1]?.kind, "event");
});

test("a trace that other tools recompressed or re-encoded is readable despite its stale index", async () => {
  const text = readFileSync(plain, "utf8");
  const windows = `\uFEFF${text.replaceAll("\n", "\r\n")}`;
  const last = (await itemsOf(plain)).at(-1);
  for (const [name, bytes] of Object.entries({
    packed: gzipSync(text),
    unpacked: gunzipSync(readFileSync(gzipped)),
    windows: Buffer.from(windows),
  })) {
    const file = path.join(directory, name);
    writeFileSync(file, bytes);
    assert.deepEqual((await itemsOf(file)).at(-1), last, name);
    assert.deepEqual((await itemsOf(file, { fromMs: 20_000 })).at(-1), last, `${name}, from 20 s on`);
  }
});

test("a truncated trace is read up to its last complete line", async () => {
  const small = writeTrace(path.join(directory, "small.jsonl"), SMALL);
  const text = readFileSync(small, "utf8");
  const cut = path.join(directory, "cut.jsonl");
  for (let end = text.indexOf("\n") + 1; end < text.length; end += 97) {
    writeFileSync(cut, text.slice(0, end));
    const warnings: string[] = [];
    const read = await itemsOf(cut, { warn: (warning) => warnings.push(warning) });
    const whole = text.slice(0, end).split("\n").filter(isWhole).length;
    assert.ok(read.length === whole, `cut at ${end}: ${read.length} of ${whole}`);
    const isCut = !isEmptyOrWhole(text.slice(0, end).split("\n").at(-1) ?? "");
    assert.equal(warnings.length, isCut ? 1 : 0, `cut at ${end}`);
  }
  const packed = readFileSync(gzipped);
  const cutPacked = path.join(directory, "cut.jsonl.gz");
  writeFileSync(cutPacked, packed.subarray(0, packed.length / 2));
  const read = await itemsOf(cutPacked, { warn: () => {} });
  assert.ok(read.length > events.length / 4 && read.length < events.length);
});

test("a trace from which lines were removed is read, with a warning", async () => {
  const shortened = path.join(directory, "shortened.jsonl");
  writeFileSync(shortened, readFileSync(plain, "utf8").split("\n").toSpliced(100, 50).join("\n"));
  const warnings: string[] = [];
  const read = await itemsOf(shortened, { warn: (warning) => warnings.push(warning) });
  assert.equal(read.filter(({ kind }) => kind === "event").length, events.length - 50);
  assert.deepEqual(warnings, [`${shortened}: 50 events are missing from the trace`]);
});

function isEmptyOrWhole(line: string): boolean {
  return line === "" || isWhole(line) || line.endsWith("]}");
}

function isWhole(line: string): boolean {
  try {
    JSON.parse(line);
    return !line.startsWith('{"type":"index"');
  } catch {
    return false;
  }
}

test("creating a trace at an invalid path fails immediately", () => {
  assert.throws(() => writeTrace(path.join(plain, "below-a-file.jsonl"), SMALL), /EEXIST|ENOTDIR/);
});

test("a full disk stops the trace, not the run", { skip: !existsSync("/dev/full") && "needs Linux" }, () => {
  const trace = new TraceFile("/dev/full");
  for (const event of SMALL) trace.write(event);
  trace.close();
  assert.match(trace.failure ?? "", /^\/dev\/full: ENOSPC/);
});
