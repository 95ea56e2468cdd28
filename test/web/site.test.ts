// The site as `npm run site` builds it: static files that also work from disk.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import type { Browser } from "playwright-core";
import { buildSite } from "../../scripts/build-site.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { newPage, openBrowser, skip } from "./browser.ts";

const site = temporaryDirectory();
let browser: Browser;

before(async () => {
  if (skip !== false) return;
  await buildSite({ outDirectory: site });
  browser = await openBrowser();
});
after(async () => {
  await browser?.close();
});

// cluster.html needs a member that serves it: see cluster-page.test.ts.
for (const file of ["index.html", "trace.html"]) {
  test(`${file} opens from disk without an error`, { skip }, async () => {
    const page = await newPage(browser);
    const errors: string[] = [];
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
    await page.goto(pathToFileURL(path.join(site, file)).href);
    await page.getByRole("banner").waitFor();
    assert.deepEqual(errors, []);
  });
}

test("all that the playground loads is under 300 KB gzipped", { skip }, async (t) => {
  const page = await newPage(browser, { viewport: { width: 1440, height: 900 } });
  const files: URL[] = [];
  page.on("request", (request) => request.url().startsWith("file:") && files.push(new URL(request.url())));
  await page.goto(pathToFileURL(path.join(site, "index.html")).href);
  const drawn = await page.waitForFunction("document.querySelector('[data-member]') && performance.now()");
  const sizes = files.map((file) => ({
    name: path.basename(file.pathname),
    bytes: gzipSync(readFileSync(file)).length,
  }));
  const bytes = sizes.reduce((sum, size) => sum + size.bytes, 0);
  t.diagnostic(`${bytes} bytes gzipped: ${sizes.map((size) => `${size.name} ${size.bytes}`).join(", ")}`);
  t.diagnostic(`the members are drawn after ${Math.round(Number(await drawn.jsonValue()))} ms`);
  assert.ok(sizes.some(({ name }) => name === "playground.js"));
  assert.ok(bytes < 300_000, `${bytes} bytes`);
});
