// Tests that the build digest in a report depends only on the code that runs.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { provenanceOf } from "./provenance.ts";

function buildOf(files: Readonly<Record<string, string>>): string | undefined {
  const root = temporaryDirectory();
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), text);
  }
  return provenanceOf({ root, version: "1.0.0" }).build;
}

for (const [kind, code, other] of [
  ["an image or a package", "dist/programs/worker.mjs", "docs/lab/simulator.md"],
  ["a clone", "src/raft/log.ts", "src/raft/log.test.ts"],
] as const) {
  test(`the build digest of ${kind} depends only on its code, not on its directory`, () => {
    assert.equal(buildOf({ [code]: "one" }), buildOf({ [code]: "one", [other]: "" }));
    assert.notEqual(buildOf({ [code]: "one" }), buildOf({ [code]: "two" }));
  });
}
