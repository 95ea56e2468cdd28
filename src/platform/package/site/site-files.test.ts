import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { readSiteFile } from "./site-files.ts";

test("readSiteFile returns undefined for a missing file, and reports why a file is unreadable", async () => {
  const site = temporaryDirectory();
  writeFileSync(path.join(site, "style.css"), "body {}");
  mkdirSync(path.join(site, "trace.html"));
  const style = await readSiteFile("style.css", site);
  assert.deepEqual(style, { type: "text/css; charset=utf-8", body: Buffer.from("body {}") });
  assert.equal(await readSiteFile("cluster.html", site), undefined);
  assert.equal(await readSiteFile("../style.css", site), undefined);
  const file = path.join(site, "trace.html");
  await assert.rejects(readSiteFile("trace.html", site), {
    message: `cannot read ${file}: illegal operation on a directory`,
  });
});
