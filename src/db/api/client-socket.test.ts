import assert from "node:assert/strict";
import net from "node:net";
import test from "node:test";
import { AssertionError } from "../../base/index.ts";
import { failConnection } from "./client-socket.ts";

test("failConnection rethrows an AssertionError, so that a violated invariant stops the process", () => {
  const reported: unknown[] = [];
  const broken = new AssertionError("every revision in the index has its record");
  assert.throws(() => failConnection(new net.Socket(), broken, (error) => reported.push(error)), broken);
  assert.deepEqual(reported, []);
});
