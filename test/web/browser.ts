// Opens the pages in Chromium, as people do. Without Chromium the tests of the pages are skipped.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import path from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { ROOT } from "../support/repository.ts";

/** Where tests leave pictures of what they saw; not part of the repository. */
const PICTURES = path.join(ROOT, "test-output", "web");

const WAIT_MS_MAX = 120_000;

/** Debian's Chromium, or the one that KEELSON_CHROMIUM names; undefined where there is none. */
const chromiumPath = process.env["KEELSON_CHROMIUM"] ?? onPath("chromium");

/** For `test(name, { skip }, ...)`. */
export const skip = chromiumPath === undefined ? "needs Chromium: install it, or name it in KEELSON_CHROMIUM" : false;

/** Starts Chromium without a window, and without any request of its own. Close it at the end. */
export function openBrowser(): Promise<Browser> {
  if (chromiumPath === undefined) throw new Error("there is no Chromium");
  const args = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  return chromium.launch({ executablePath: chromiumPath, args });
}

/** A page with a context of its own, which closes with it. It waits long enough for a busy machine. */
export async function newPage(browser: Browser, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage(options);
  page.context().setDefaultTimeout(WAIT_MS_MAX);
  return page;
}

/** Keeps a picture of a page in test-output/web/NAME.png. */
export async function keepPicture(page: Page, name: string): Promise<void> {
  mkdirSync(PICTURES, { recursive: true });
  await page.screenshot({ path: path.join(PICTURES, `${name}.png`) });
}

/** Fails with each rule of axe-core that the page breaks in its current state, and the elements that break it. */
export async function assertAccessible(page: Page): Promise<void> {
  // Evaluated, because the pages' content security policy refuses added scripts.
  if (await page.evaluate("window.axe === undefined")) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(
    'axe.run({ resultTypes: ["violations"], preload: false })',
  );
  const findings = violations.flatMap(({ id, nodes }) =>
    nodes.map(({ target, failureSummary }) => `${id} at ${target.join(" ")}: ${failureSummary}`),
  );
  assert.deepEqual(findings, []);
}

function onPath(program: string): string | undefined {
  const { stdout, status } = spawnSync("sh", ["-c", `command -v ${program}`], { encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}
