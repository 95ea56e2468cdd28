import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { callerAt } from "./log-caller.ts";

test("a log line names the source that wrote it, also from a bundle", () => {
  const directory = temporaryDirectory();
  const bundle = path.join(directory, "a chunk.mjs");
  writeFileSync(
    bundle,
    "import 1;\n// src/server/peers/peers.ts\nlog();\nlog();\n// src/server/tls/security.ts\nlog();\n",
  );
  const at = (line: number): string => callerAt(`    at Peers.warn (${pathToFileURL(bundle)}:${line}:7)`);
  assert.deepEqual([3, 4, 6].map(at), ["peers.ts", "peers.ts", "security.ts"]);
  assert.equal(at(1), "a%20chunk.mjs:1");
  assert.equal(callerAt("    at file:///keelson/src/server/peers.ts:126:9"), "peers.ts:126");
  assert.equal(callerAt("    at async Promise.all (file:///gone/chunk.mjs:5:9)"), "chunk.mjs:5");
  assert.equal(callerAt(""), "unknown");
});
