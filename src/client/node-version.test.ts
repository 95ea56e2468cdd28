import assert from "node:assert/strict";
import { test } from "node:test";
import { requireNode } from "./node-version.ts";

test("requireNode rejects an old Node.js version and names it", () => {
  assert.throws(() => requireNode("20.20.2"), /needs Node 24 or newer, but this program runs on Node 20\.20\.2/);
  requireNode("24.0.0");
  requireNode(process.versions.node);
});
