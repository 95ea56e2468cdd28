// Chromium helpers for the browser tests, which are skipped if Chromium is not installed.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, afterEach, before } from "node:test";
import { pathToFileURL } from "node:url";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { buildSite } from "../../scripts/build-site.ts";
import { ROOT } from "../support/repository.ts";
import { findProgram } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** The directory for screenshots. It is not under version control. */
const SCREENSHOTS = path.join(ROOT, "test-output", "web");

const WAIT_MS_MAX = 120_000;

/** The path from KEELSON_CHROMIUM, or else the installed Chromium, if any. */
const chromiumPath = process.env["KEELSON_CHROMIUM"] ?? findProgram("chromium");

/** For `test(name, { skip }, ...)`. */
export const skip = chromiumPath === undefined ? "needs Chromium: install it, or name it in KEELSON_CHROMIUM" : false;

/** Launches headless Chromium with background networking disabled. The caller must close it. */
export function openBrowser(): Promise<Browser> {
  if (chromiumPath === undefined) throw new Error("Chromium was not found");
  const args = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  return chromium.launch({ executablePath: chromiumPath, args });
}

/**
 * Gives the calling test file one browser, and returns a function that opens a page with a context of its own. Pages
 * are closed after each test: an open one would keep simulating or polling while the later tests run.
 */
export function useBrowser(): (options?: BrowserContextOptions) => Promise<Page> {
  let opened: Promise<Browser> | undefined;
  afterEach(async () => {
    for (const context of (await opened)?.contexts() ?? []) await context.close();
  });
  after(async () => (await opened)?.close());
  return async (options = {}) => {
    opened ??= openBrowser();
    const page = await (await opened).newPage(options);
    page.context().setDefaultTimeout(WAIT_MS_MAX);
    return page;
  };
}

/** Builds the site for the calling test file, and returns the file: URL of its directory, with a slash at the end. */
export function useBuiltSite(): string {
  const outDirectory = temporaryDirectory();
  before(() => skip === false && buildSite({ outDirectory }));
  return `${pathToFileURL(outDirectory)}/`;
}

/** A list that receives the page's uncaught exceptions and console errors from now on. */
export function errorsOf(page: Page): string[] {
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  return errors;
}

/** Saves a screenshot as test-output/web/NAME.png. */
export async function saveScreenshot(page: { screenshot(): Promise<Buffer> }, name: string): Promise<void> {
  mkdirSync(SCREENSHOTS, { recursive: true });
  writeFileSync(path.join(SCREENSHOTS, `${name}.png`), await page.screenshot());
}

/** Asserts that axe-core finds no accessibility violations in the page's current state. */
export async function assertAccessible(page: Page): Promise<void> {
  // Inject axe-core with `evaluate`, because the content security policy blocks added script tags.
  if (await page.evaluate("window.axe === undefined")) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(
    'axe.run({ resultTypes: ["violations"], preload: false })',
  );
  const findings = violations.flatMap(({ id, nodes }) =>
    nodes.map(({ target, failureSummary }) => `${id} at ${target.join(" ")}: ${failureSummary}`),
  );
  assert.deepEqual(findings, []);
}
