import assert from "node:assert/strict";
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { pino } from "pino";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { RefusalLog } from "./refusal-log.ts";
import { Reloadable } from "./reloaded.ts";

test("files are reloaded when a symlink is replaced, as for a Kubernetes secret", async (t) => {
  const directory = temporaryDirectory();
  const write = (version: string): void => {
    mkdirSync(path.join(directory, version));
    writeFileSync(path.join(directory, version, "secret"), version);
    symlinkSync(version, path.join(directory, "next"));
    renameSync(path.join(directory, "next"), path.join(directory, "data"));
  };
  write("first");
  const { promise, resolve } = Promise.withResolvers<string>();
  const file = path.join(directory, "data", "secret");
  const reloaded = await Reloadable.open({
    files: [file],
    make: (files) => String(files.get(file)),
    changed: resolve,
    log: pino({ enabled: false }),
    pollMs: 5,
  });
  t.after(() => reloaded.close());
  assert.equal(reloaded.value, "first");
  write("second");
  assert.equal(await promise, "second");
  assert.equal(reloaded.value, "second");
});

test("RefusalLog counts every refused connection, but logs a bounded number of lines", () => {
  const lines: string[] = [];
  const log = new RefusalLog((address, reason) => lines.push(`${address} ${reason}`));
  for (let count = 0; count < 1000; count++) log.refused("10.0.0.1", `reason ${count % 100}`);
  log.refused("10.0.0.1", undefined);
  assert.equal(log.count, 1001);
  assert.equal(lines.length, 10);
});
