// docs/lab/simulator.md names only flags that exist.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { simulateCommand } from "../../../src/cli/lab/commands/simulate.ts";

const page = readFileSync(new URL("../../../docs/lab/simulator.md", import.meta.url), "utf8");

test("every flag in docs/lab/simulator.md exists in keelson simulate", () => {
  const flags = ["--help", ...simulateCommand().options.map(({ long }) => long)];
  const named = page.match(/--[a-z][a-z-]*/g) ?? [];
  assert.ok(named.length > 5, `${named.length} flags`);
  assert.deepEqual(
    named.filter((flag) => !flags.includes(flag)),
    [],
  );
});
