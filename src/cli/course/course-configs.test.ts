import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { PACKAGE_ROOT } from "../package.ts";
import { loadConfigs } from "./course-configs.ts";

test("a config saved in UTF-16, as PowerShell does, is the same config", () => {
  const directory = mkdtempSync(path.join(tmpdir(), "keelson-configs-"));
  try {
    const own = path.join(PACKAGE_ROOT, "configs", "simple-1.json");
    const file = path.join(directory, "simple-1.json");
    writeFileSync(file, `\uFEFF${readFileSync(own, "utf8")}`, "utf16le");
    assert.deepEqual(loadConfigs([file])[0]?.config, loadConfigs([own])[0]?.config);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
