import assert from "node:assert/strict";
import { test } from "node:test";
import { requireNode } from "./node-version.ts";

test("requireNode rejects an old Node.js version and names it", () => {
  assert.throws(() => requireNode("24.18.1"), /needs Node 26 or newer, but this program runs on Node 24\.18\.1/);
  requireNode("26.0.0");
  requireNode(process.versions.node);
});
