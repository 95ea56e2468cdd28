import assert from "node:assert/strict";
import { truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { readBytes, readCredentialFile, readTextFile, SETTINGS_BYTES_MAX } from "./index.ts";

const file = path.join(temporaryDirectory(), "input");

test("the input size limit is exact, and applies to devices and to decompressed gzip data", () => {
  const text = "x".repeat(100);
  for (const content of [text, gzipSync(text)]) {
    writeFileSync(file, content);
    assert.equal(readTextFile(file, { bytesMax: 100 }), text);
    assert.throws(() => readTextFile(file, { bytesMax: 99 }), /larger than 99 bytes/);
  }
  assert.throws(() => readBytes("/dev/zero", { bytesMax: 200_000 }), /larger than 200000 bytes/);
});

test("the error for an oversized credential file includes the file name", async () => {
  writeFileSync(file, "");
  truncateSync(file, SETTINGS_BYTES_MAX + 1);
  await assert.rejects(readCredentialFile(file), /input: larger than/);
});
