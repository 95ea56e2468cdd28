// Tests the column view: conversion of logs and traces, filters, and the exact output.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogLine } from "../../../../course/log/index.ts";
import type { TraceEvent } from "../../../../lab/trace/index.ts";
import { paintFor, wantsColors } from "../../../../platform/terminal/index.ts";
import { drawColumns } from "./column-layout.ts";
import { type ColumnEntry, entryOfLine } from "./entries.ts";
import { entriesOf } from "./recorded-run.ts";
import { filterEntries, type LogSelection } from "./selection.ts";

const REPLICAS = ["0000", "0001", "0002"];

function line(at: number, replica: string | undefined, text: string, rest: Partial<LogLine> = {}): LogLine {
  return { at, replica, role: replica === undefined ? undefined : "follower", source: "out", text, ...rest };
}

function draw(
  entries: readonly ColumnEntry[],
  { width = 60, colors = false, replicas = REPLICAS } = {},
): readonly string[] {
  return [...drawColumns(entries, { replicas, width, paint: paintFor({ colors }) })];
}

/** Returns only a trace's message entries, by combining the trace with an empty log. */
function messagesOf(trace: readonly TraceEvent[], replicas = REPLICAS): readonly ColumnEntry[] {
  return entriesOf({ lines: [], trace }, replicas);
}

function send(
  at: number,
  id: number,
  from: string,
  to: string,
  message = "append",
): Extract<TraceEvent, { type: "send" }> {
  return { type: "send", at, id, from, to, message, bytes: 10 };
}

function deliver(at: number, id: number, from: string, to: string, message = "append"): TraceEvent {
  return { type: "deliver", at, id, from, to, message };
}

test("the column view has one column per replica, and run-wide events span all columns", () => {
  const entries = [
    line(10.4, "0000", "up"),
    line(10.4, "0001", "up too"),
    line(2000, undefined, "partition 0000 | 0001 0002", { source: "run" }),
    line(3000, "0002", "Traceback", { source: "err" }),
    line(4000, "0001", "kill SIGTERM", { source: "run", role: "dead" }),
  ].map(entryOfLine);
  assert.deepEqual(draw(entries), [
    "  seconds │ 0000           │ 0001           │ 0002",
    "    0.010 │ up             │                │",
    "          │                │ up too         │",
    "    2.000 ══ partition 0000 | 0001 0002",
    "    3.000 │                │                │ ! Traceback",
    "    4.000 │                │ kill SIGTERM   │",
  ]);
});

test("the column view wraps at spaces, splits overlong words, and truncates cells at six lines", () => {
  const text = `became leader of term 12 ${"x".repeat(20)} ${"word ".repeat(40)}`;
  assert.deepEqual(draw([entryOfLine(line(1, "0001", text))], { width: 57 }), [
    "  seconds │ 0000          │ 0001          │ 0002",
    "    0.001 │               │ became leader │",
    "          │               │ of term 12    │",
    "          │               │ xxxxxxxxxxxxx │",
    "          │               │ xxxxxxx word  │",
    "          │               │ word word     │",
    "          │               │ word word wo… │",
  ]);
});

test("the column view wraps a long camel-case name at a word boundary", () => {
  const trace = [
    send(1, 1, "0000", "0001", "AppendEntriesResponse"),
    deliver(1, 1, "0000", "0001", "AppendEntriesResponse"),
  ];
  assert.deepEqual(draw(messagesOf(trace), { width: 63 }).slice(1), [
    "    0.001 │ AppendEntries   │ ← AppendEntries │",
    "          │ Response →0001  │ Response        │",
  ]);
});

for (const width of [80, 120, 200]) {
  test(`the column view fits a width of ${width} characters`, () => {
    const replicas = ["0000", "0001", "0002", "0003", "0004"];
    const entries = replicas.map((replica) => entryOfLine(line(1, replica, "abc def ".repeat(100))));
    const lengths = draw(entries, { width, replicas }).map((text) => text.length);
    assert.ok(Math.max(...lengths) <= width);
    assert.ok(Math.max(...lengths) > width - 10, "and the width is used");
  });
}

test("the column view shows a broadcast in one row, with the delivery or loss at each receiver", () => {
  const trace: TraceEvent[] = [
    send(1, 1, "0000", "0001"),
    deliver(1.1, 1, "0000", "0001"),
    send(1.2, 2, "0000", "0002"),
    { type: "drop", at: 1.2, id: 2, from: "0000", to: "0002", message: "append", reason: "loss" },
    send(7, 3, "0001", "0000", "ack"),
    deliver(7.1, 3, "0001", "0000", "ack"),
  ];
  assert.deepEqual(draw(messagesOf(trace), { width: 72 }).slice(1), [
    "    0.001 │ append →all        │ ← append           │ ✗ append (loss)",
    "    0.007 │ ← ack              │ ack →0000          │",
  ]);
});

test("the column view shows delayed and duplicate deliveries in separate rows", () => {
  const trace: TraceEvent[] = [
    send(1, 1, "0000", "0001"),
    deliver(9, 1, "0000", "0001"),
    send(20, 2, "0000", "0001"),
    deliver(20.1, 2, "0000", "0001"),
    deliver(20.2, 2, "0000", "0001"),
  ];
  assert.deepEqual(draw(messagesOf(trace), { width: 72 }).slice(1), [
    "    0.001 │ append →0001       │                    │",
    "    0.009 │                    │ ← append 0000      │",
    "    0.020 │ append →0001       │ ← append           │",
    "          │                    │ ← append 0000      │",
  ]);
});

test("the column view shows the client ID and MID prefix of requests and responses", () => {
  const trace: TraceEvent[] = [
    { ...send(1, 1, "0015", "0001", "put"), body: { MID: "ABCDEFGHIJKLMNOP" } },
    deliver(1, 1, "0015", "0001", "put"),
    { ...send(2, 2, "0001", "0015", "ok"), body: { MID: "ABCDEFGHIJKLMNOP" } },
    deliver(2, 2, "0001", "0015", "ok"),
  ];
  assert.deepEqual(draw(messagesOf(trace)).slice(1), [
    "    0.001 │                │ ← put 0015     │",
    "          │                │ #ABCD          │",
    "    0.002 │                │ ok →0015 #ABCD │",
  ]);
});

test("the column view shows the term of peer messages, and marks rejections", () => {
  const trace: TraceEvent[] = [
    { ...send(1, 1, "0000", "0001", "vote"), body: { term: 5, lastLogTerm: 2 } },
    deliver(1, 1, "0000", "0001", "vote"),
    { ...send(2, 2, "0001", "0000", "voted"), body: { term: 6, voteGranted: false, isHeartbeat: false } },
    deliver(2, 2, "0001", "0000", "voted"),
  ];
  assert.deepEqual(draw(messagesOf(trace), { width: 110 }).slice(1), [
    "    0.001 │ vote →0001 t5                  │ ← vote                         │",
    "    0.002 │ ← voted                        │ voted →0000 t6 refused         │",
  ]);
});

test("the column view filters by replica, type and time, and the replica filter keeps banners", () => {
  const entries = [
    line(1000, "0000", "a"),
    line(2000, "0001", "b", { source: "err" }),
    line(3000, undefined, "heal", { source: "run" }),
    line(4000, "0002", "kill SIGTERM", { source: "run" }),
  ].map(entryOfLine);
  const types = (selection: LogSelection) => filterEntries(entries, selection).map(({ type }) => type);
  assert.deepEqual(types({}), ["out", "err", "heal", "kill"]);
  assert.deepEqual(types({ replicas: ["0001"] }), ["err", "heal"]);
  assert.deepEqual(types({ types: ["kill", "out"] }), ["out", "kill"]);
  assert.deepEqual(types({ fromSeconds: 2, toSeconds: 3 }), ["err", "heal"]);
  assert.deepEqual(types({ replicas: ["0000"], types: ["err"] }), []);
});

test("a broadcast filtered to one replica keeps that replica's cell and shows the sender", () => {
  const trace = [send(1, 1, "0000", "0001"), deliver(1, 1, "0000", "0001"), send(1, 2, "0000", "0002")];
  assert.deepEqual(draw(messagesOf(trace, ["0001"]), { replicas: ["0001"] }).slice(1), ["    0.001 │ ← append 0000"]);
});

test("the column view colors roles and errors only when colors are enabled", () => {
  const entries = [
    line(1, "0000", "x", { role: "leader" }),
    line(2, "0000", "y", { source: "err" }),
    line(3, "0000", "z", { role: "dead", source: "run" }),
  ].map(entryOfLine);
  const colored = draw(entries, { colors: true, replicas: ["0000"], width: 22 }).slice(1);
  assert.deepEqual(
    colored.map((text) => /│ .\[(\d+)m/.exec(text)?.[1]),
    ["32", "31", "36"],
  );
  assert.ok(draw(entries).every((text) => !text.includes("\u001b")));
});

test("colors are enabled only on a terminal without NO_COLOR", () => {
  assert.equal(wantsColors({ isTTY: true }, {}), true);
  assert.equal(wantsColors({ isTTY: true }, { NO_COLOR: "" }), true, "an empty NO_COLOR is ignored");
  assert.equal(wantsColors({ isTTY: true }, { NO_COLOR: "1" }), false);
  assert.equal(wantsColors({}, {}), false);
});
