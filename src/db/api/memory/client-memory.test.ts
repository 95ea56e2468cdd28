import assert from "node:assert/strict";
import { once } from "node:events";
import { Socket } from "node:net";
import test from "node:test";
import { ClientMemory } from "./client-memory.ts";

test("ClientMemory divides its budget among connections, and an idle connection is never over its share", async () => {
  const memory = new ClientMemory({ sharedBytes: 1000 });
  const socket = new Socket();
  const [first, second, idle] = [memory.open(socket), memory.open(new Socket()), memory.open(new Socket())];
  memory.update(first, 500);
  assert.equal(memory.isOverShare(first), false);
  memory.update(second, 300);
  assert.deepEqual(
    [first, second, idle].map((one) => memory.isOverShare(one)),
    [true, true, false],
  );
  await once(socket.destroy(), "close");
  assert.equal(memory.isOverShare(second), false, "a closed connection uses no memory");
});

test("above the process limit, ClientMemory closes the largest connection and reports it once", () => {
  const reports: number[] = [];
  const memory = new ClientMemory({ bytesMax: 1000 }, (_, bytes) => reports.push(bytes));
  const [small, large] = [memory.open(new Socket()), memory.open(new Socket())];
  memory.update(large, 700);
  memory.update(small, 400);
  assert.deepEqual([small.socket.destroyed, large.socket.destroyed], [false, true]);
  memory.update(large, 900); // its socket is closing
  memory.update(small, 500);
  assert.equal(small.socket.destroyed, false);
  assert.deepEqual(reports, [700]);
});
