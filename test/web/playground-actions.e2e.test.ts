// Browser tests that the playground does what the visitor asked for, or says why it did not.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { BrowserContextOptions, Page } from "playwright-core";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { assertAccessible, saveScreenshot, skip, useBrowser, useBuiltSite } from "./browser.ts";

const place = `${useBuiltSite()}index.html`;
const newPage = useBrowser();

async function visit(hash: string, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await newPage({ viewport: { width: 1280, height: 720 }, ...options });
  page.on("pageerror", (error) => assert.fail(String(error)));
  await page.goto(place + hash);
  return page;
}

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const notice = (page: Page, text: string | RegExp) => page.locator("[data-is-notice]").getByText(text).waitFor();
const title = (page: Page, text: RegExp) => page.getByRole("heading", { level: 1, name: text }).waitFor();
const member = (page: Page, name: string, part: RegExp) =>
  page.locator(`[data-member="${name}"]`).filter({ hasText: part }).waitFor();

test("a write that no client can send is reported and marked", { skip }, async () => {
  const page = await visit("#seed=1&at=1000");
  await member(page, "a3", /leads/);
  await click(page, "More");
  for (let key = 0; key < 6; key++) {
    await page.getByRole("textbox", { name: /Key and value/ }).fill(`k${key}=v`);
    await click(page, "Write");
  }
  await notice(page, /^“put k5=v” had no effect: its client is still waiting/);
  assert.deepEqual(await page.locator("[data-is-rejected]").allTextContents(), ["put k5=v"]);
  await saveScreenshot(page, "playground-rejected-write");
});

test("a rejected action pauses playback, so that its notice stays", { skip }, async () => {
  const page = await visit("#seed=1&at=2500&do=add:a3:a6@1500");
  await member(page, "a6", /term 1/);
  await click(page, "More");
  await click(page, "Play");
  await click(page, "Add a7");
  await notice(page, /“add a7” had no effect: the cluster already has a learner/);
  await page.getByRole("button", { name: "Play", exact: true }).waitFor();
  await saveScreenshot(page, "playground-rejected-add");
});

/** The lines of "What happens" up to the displayed time. */
const past = (page: Page) => page.locator(".happenings li:not([data-time=later])");

for (const [key, event] of [
  ["e", /a3 wins the election/],
  ["c", /commits?: /],
] as const) {
  test(`a crash applies after the event on screen: ${event.source}`, { skip }, async () => {
    const page = await visit("#seed=1&at=0");
    await title(page, /No leader/);
    await page.keyboard.press(key);
    await past(page).filter({ hasText: event }).waitFor();
    await click(page, "Crash a3");
    await member(page, "a3", /down/);
    assert.match((await past(page).allTextContents()).join("\n"), new RegExp(`${event.source}.*a3 crashes$`, "s"));
    await saveScreenshot(page, `playground-crash-after-${key}`);
  });
}

test("after rewinding, a member that restarts later can be restarted earlier", { skip }, async () => {
  const page = await visit("#seed=1&at=1500&do=crash:a1@1000,restart:a1@2000");
  await click(page, "Restart a1");
  await member(page, "a1", /follower/);
  await page.waitForURL(/&do=crash:a1@1000,restart:a1@1500\.001&/);
});

test("the ignored parts of a link are named", { skip }, async () => {
  const page = await visit("#seed=1&members=9&bug=nope&at=1000&do=crash:a9@100");
  await notice(page, /not recognized: members=9, bug=nope, crash:a9@100\. “crash a9” had no effect/);
  await saveScreenshot(page, "playground-ignored-parts");
});

test("Copy link copies the displayed moment, even right after a step", { skip }, async () => {
  const page = await visit("#seed=1&at=100");
  await title(page, /No leader/);
  await page.waitForURL(/&v=/);
  // The key and the click are in one task, so the periodic update of the URL cannot run between them.
  const copied = await page.evaluate<string>(`new Promise((resolve) => {
    navigator.clipboard.writeText = async (text) => resolve(text);
    dispatchEvent(new KeyboardEvent("keydown", { key: "0" }));
    document.querySelector("button.copy").click();
  })`);
  assert.match(copied, /#seed=1&at=0&/);
  await page.getByRole("button", { name: "Copied" }).waitFor();
});

test("an injected bug stays visible in a changed run, after a reload, and in a saved scenario", { skip }, async () => {
  const sign = (page: Page) => page.getByText("Injected bug: Read without asking a majority");
  const page = await visit("#seed=1&at=100", { reducedMotion: "reduce" });
  await click(page, "Break it");
  await page.getByRole("button", { name: /^Read without/ }).click();
  await click(page, "Heal the network");
  await page.getByRole("button", { name: "Undo: heal" }).waitFor();
  await page.waitForURL((url) => url.hash.includes("bug=lonely-reads&at=1220.001"));
  await page.reload();
  await sign(page).waitFor();
  await member(page, "n5", /leads/);
  await saveScreenshot(page, "playground-injected-bug");
  await assertAccessible(page);

  const file = path.join(temporaryDirectory(), "bug.scenario");
  const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Save as scenario")]);
  await download.saveAs(file);
  const { status, stderr } = await runKeelson(["replay", "--quiet", file]);
  assert.equal(status, 0);
  assert.match(stderr, /replayed without its injected bug lonely-reads; .*keelson playground /);

  const other = await visit("#seed=1&at=100");
  await title(other, /No leader/);
  assert.equal(await sign(other).count(), 0);
  await other.locator("input[type=file]").setInputFiles(file);
  await other.getByRole("button", { name: "Undo: heal" }).waitFor();
  await sign(other).waitFor();
  // An edited setting takes precedence over the link in the file's comment.
  writeFileSync(file, readFileSync(file, "utf8").replace('"delayMs": 20', '"delayMs": 21'));
  await other.locator("input[type=file]").setInputFiles(file);
  await other.getByRole("button", { name: "Undo: heal" }).waitFor({ state: "detached" });
  await sign(other).waitFor();
});

test("a learner is labelled as such until it is promoted", { skip }, async () => {
  const page = await visit("#seed=1&at=2500&do=add:a3:a6@1500");
  await member(page, "a6", /learner, term 1/);
  await saveScreenshot(page, "playground-learner");
  await click(page, "Promote a6");
  await page.getByRole("button", { name: "Undo: promote a6" }).waitFor();
  await page.evaluate("location.hash = '#seed=1&at=3000&do=add:a3:a6@1500,promote:a3:a6@2500'");
  await member(page, "a6", /follower, term 1/);
});

test("a click on a step of an explanation shows its moment, and keeps the explanation", { skip }, async () => {
  const page = await visit("#seed=1&at=1000");
  await member(page, "a3", /leads/);
  const before = await page.locator(".why").textContent();
  await page.locator(".causes button").last().click();
  await page.locator('[data-member="a3"]').filter({ hasNotText: /leads/ }).waitFor();
  assert.equal(await page.locator(".why").textContent(), before);
  await page.keyboard.press("ArrowRight");
  await page.getByRole("heading", { name: "Why does a3 lead?" }).waitFor({ state: "detached" });
});

test("the reason why a member is down is a sentence", { skip }, async () => {
  const page = await visit("#seed=1&at=2000&do=wipe:a1@1500");
  await page.locator('[data-member="a1"]').click();
  await page.locator(".why").getByText("the run killed a1 and erased its disk").waitFor();
});
