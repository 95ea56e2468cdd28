// Tests that docs/reference/trace-format.md has valid examples and lists every event type and field.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FIELD_RULES } from "../../../src/lab/trace/field-checks.ts";
import { parseReplicaLine, RunState, TRACE_VERSION, TraceReader } from "../../../src/lab/trace/index.ts";

const page = readFileSync(new URL("../../../docs/reference/trace-format.md", import.meta.url), "utf8");

function blocks(language: string): readonly string[] {
  return [...page.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, "gms"))].map(([, text = ""]) => text);
}

test("every example trace in trace-format.md is valid", () => {
  const traces = blocks("jsonl");
  assert.ok(traces.length >= 2);
  for (const text of traces) {
    const reader = new TraceReader();
    for (const line of text.trimEnd().split("\n")) {
      const result = reader.read(line);
      assert.ok(result.kind !== "error" && result.kind !== "skip", `${line}\n${JSON.stringify(result)}`);
    }
  }
});

test("every example of replica output in trace-format.md parses as an event", () => {
  const [text = ""] = blocks("replica");
  const lines = text.trimEnd().split("\n");
  assert.ok(lines.length >= 5);
  for (const line of lines) {
    const result = parseReplicaLine(line, { replica: "0000", at: 5 });
    assert.equal(result?.kind, "event", `${line}\n${JSON.stringify(result)}`);
  }
});

test("the example keyframe and index in trace-format.md match the preceding events", () => {
  const text = blocks("jsonl").find((block) => block.includes('"keyframe"')) ?? "";
  const reader = new TraceReader();
  const state = new RunState();
  for (const line of text.trimEnd().split("\n")) {
    const result = reader.read(line);
    if (result.kind === "event") state.apply(result.event);
    if (result.kind === "keyframe") {
      const { type, at, events, ...view } = result.keyframe;
      assert.deepEqual(view, state.view());
      assert.deepEqual([type, at, events], ["keyframe", 4, reader.eventCount]);
    }
    if (result.kind === "index") {
      const offset = Buffer.from(text).indexOf('{"type":"keyframe"');
      assert.deepEqual(result.index.keyframes, [{ at: 4, events: 4, offset }]);
      assert.equal(result.index.events, reader.eventCount);
    }
  }
});

test("trace-format.md mentions every line type and every field", () => {
  assert.match(page, new RegExp(`^# The trace format, version ${TRACE_VERSION}$`, "m"));
  for (const [type, rules] of FIELD_RULES) {
    assert.ok(page.includes(`\`${type}\``) || page.includes(`"type":"${type}"`), type);
    for (const { name } of rules) assert.match(page, new RegExp(`\\b${name}\\b`), `${type}.${name}`);
  }
});
