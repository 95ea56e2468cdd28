import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { PACKAGE_ROOT } from "../package.ts";
import { loadConfigs } from "./course-configs.ts";

test("loadConfigs reads a config file with a byte order mark and CRLF", () => {
  const directory = temporaryDirectory();
  const own = path.join(PACKAGE_ROOT, "configs", "simple-1.json");
  const file = path.join(directory, "simple-1.json");
  writeFileSync(file, `\uFEFF${readFileSync(own, "utf8").replaceAll("\n", "\r\n")}`);
  assert.deepEqual(loadConfigs([file])[0]?.config, loadConfigs([own])[0]?.config);
});
