// The curl and Python examples of docs/use/other-languages.md.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster/cluster.ts";
import { RunningProgram } from "../support/run-program.ts";
import { skipWithout, skipWithoutPython } from "../support/system-programs.ts";
import { stepsOf } from "./manual/page.ts";
import { assertProgramWorks, blocksOf, outputOf } from "./other-languages.ts";

function abbreviated(output: string): string {
  return `${output.replaceAll(/"header":\{.*?\}/g, '"header":{...}').trimEnd()}\n`;
}

test("the curl examples work as written", { skip: skipWithout("curl") }, async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 1 });
  const steps = blocksOf("curl", cluster).flatMap(stepsOf);
  const watch = steps.pop();
  const put = steps.find(({ command }) => command.includes("/kv/put"));
  assert.ok(watch !== undefined && put !== undefined);
  for (const { command, shown } of steps) {
    const output = await outputOf(command);
    if (shown !== undefined) assert.equal(abbreviated(output), shown);
  }

  await using watcher = new RunningProgram("sh", ["-c", `exec ${watch.command}`]);
  await watcher.prints("created");
  await outputOf(put.command);
  await watcher.prints(/events.*\n/);
  assert.equal(abbreviated(watcher.stdout), watch.shown);
});

test("the Python example works as written", { skip: skipWithoutPython("etcd3") }, () =>
  assertProgramWorks("Python", "example.py"),
);
