// A short run of the course, with real processes of our replica.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { KEELSON, ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { configText } from "./runs.ts";

test("our replica passes a run of keelson course", () => {
  const directory = temporaryDirectory();
  writeFileSync(path.join(directory, "short.json"), configText({ requests: 30 }));
  // On a busy machine a replica may start late.
  const words = ["course", "short.json", "--seed", "1", "--lenient", "--replica", path.join(ROOT, "3700kvstore")];
  const { status, stdout, stderr } = spawnSync(KEELSON, words, {
    cwd: directory,
    encoding: "utf8",
  });
  assert.equal(status, 0, `${stdout}${stderr}`);
  assert.match(stdout, /^short +seed 1 +passed /m);
});
