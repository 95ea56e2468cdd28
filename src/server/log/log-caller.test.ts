import assert from "node:assert/strict";
import { test } from "node:test";
import { callerAt } from "./log-caller.ts";

test("a log line names the source that wrote it, also from a bundle", () => {
  const sources = [
    [2, "peers.ts"],
    [5, "security.ts"],
  ] as const;
  const at = (line: number): string =>
    callerAt(`    at Peers.warn (file:///a%20b/chunk.mjs:${line}:7)`, { "chunk.mjs": sources });
  assert.deepEqual([1, 2, 4, 5, 6].map(at), ["chunk.mjs:1", "peers.ts", "peers.ts", "security.ts", "security.ts"]);
  assert.equal(callerAt("    at file:///keelson/src/server/peers.ts:126:9"), "peers.ts:126");
  assert.equal(callerAt("    at async Promise.all (file:///gone/chunk.mjs:5:9)"), "chunk.mjs:5");
  assert.equal(callerAt(""), "unknown");
});
