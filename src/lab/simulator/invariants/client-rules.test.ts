import assert from "node:assert/strict";
import test from "node:test";
import { OperationTable, recordCommit, requireSameResult, tookEffectAt } from "./client-rules.ts";

const command = (seq: number) => ({ client: 0, seq, kind: "put", key: 0, value: `${seq}`, expected: "" }) as const;

test("tookEffectAt returns undefined for a write that commits after its client's next write", () => {
  const operationTable = new OperationTable();
  for (const seq of [1, 2]) operationTable.begin(0, seq, 0);
  recordCommit(operationTable, command(2), 1);
  requireSameResult(operationTable, { command: command(2), result: "ok", id: "n1" });
  recordCommit(operationTable, command(1), 2);
  requireSameResult(operationTable, { command: command(1), result: "old", id: "n1" });

  assert.equal(tookEffectAt(operationTable.get(0, 2), "put"), 1);
  assert.equal(tookEffectAt(operationTable.get(0, 1), "put"), undefined);
  assert.equal(tookEffectAt({ minReadIndex: 0, committedAt: 2 }, "get"), 2, "a read takes effect at its applied index");
});
