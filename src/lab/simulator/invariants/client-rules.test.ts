import assert from "node:assert/strict";
import test from "node:test";
import { answersAlike, noteCommand, Sessions, tookEffectAt } from "./client-rules.ts";

const command = (seq: number) => ({ client: 0, seq, kind: "put", key: 0, value: `${seq}`, expected: "" }) as const;

test("a write that is committed after its client has gone on took effect nowhere, and the claimed order says so", () => {
  const sessions = new Sessions();
  for (const seq of [1, 2]) sessions.begin(0, seq, 0);
  noteCommand(sessions, command(2), 1);
  answersAlike(sessions, { command: command(2), result: "ok", id: "n1" });
  noteCommand(sessions, command(1), 2);
  answersAlike(sessions, { command: command(1), result: "old", id: "n1" });

  assert.equal(tookEffectAt(sessions.of(0, 2), "put"), 1);
  assert.equal(tookEffectAt(sessions.of(0, 1), "put"), undefined);
  assert.equal(tookEffectAt({ floor: 0, committedAt: 2 }, "get"), 2, "a read is placed where its state was");
});
