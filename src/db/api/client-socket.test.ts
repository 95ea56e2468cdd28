import assert from "node:assert/strict";
import net from "node:net";
import test from "node:test";
import { AssertionError } from "../../base/index.ts";
import { failConnection } from "./client-socket.ts";

test("a broken invariant of the replica or its store is passed on, so that it ends the process", () => {
  const reported: unknown[] = [];
  const broken = new AssertionError("every revision in the index has its record");
  assert.throws(() => failConnection(new net.Socket(), broken, (error) => reported.push(error)), broken);
  assert.deepEqual(reported, []);
});
