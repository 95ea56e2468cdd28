// Browser tests for the playground's lessons: starting a lesson, hiding hints during a question, and changing the run.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { BrowserContextOptions, Page } from "playwright-core";
import { assertAccessible, saveScreenshot, skip, useBrowser, useBuiltSite } from "./browser.ts";
import { assertFitsEveryWindow } from "./playground-layout.ts";

const site = useBuiltSite();
const newPage = useBrowser();

async function visit(hash: string, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await newPage({ viewport: { width: 1280, height: 720 }, ...options });
  page.on("pageerror", (error) => assert.fail(String(error)));
  await page.goto(`${site}index.html${hash}`);
  return page;
}

const headline = (page: Page, name: RegExp) => page.getByRole("heading", { level: 1, name }).waitFor();
const click = (page: Page, name: string) => page.getByRole("button", { name }).click();

test("lesson 1 starts from the welcome panel, detects a changed run, and survives a reload", { skip }, async () => {
  const page = await visit("");
  await page.getByRole("heading", { name: /This is Raft/ }).waitFor();
  await click(page, "Start lesson 1");
  await page.getByRole("listitem").filter({ hasText: "Five servers" }).waitFor();
  await page.keyboard.press("e");
  await headline(page, /What does a3 do\?/);

  await page.locator('[data-member="a3"]').click();
  await click(page, "Crash");
  await headline(page, /has left the lesson/);
  await page.getByText("You changed the run: crash a3.").waitFor();
  assert.equal(await page.getByRole("button", { name: "It asks the others for votes" }).count(), 0);
  await click(page, "Back to the lesson");

  await click(page, "It asks the others for votes");
  await page.getByText("Correct.").waitFor();
  await page.waitForFunction("location.hash === '#lesson=election&question=1&answer=2&at=596'");
  await page.reload();
  await page.getByText("Correct.").waitFor();
  await assertAccessible(page);
  await click(page, "Next question");
  await headline(page, /How many more votes/);
  await page.context().close();
});

test("an unanswered lesson question hides suggestions, branches and verdicts", { skip }, async () => {
  const page = await visit("#lesson=log-repair&question=2&at=3000");
  await headline(page, /What happens to kiwi and plum/);
  await page.locator(".entry", { hasText: "k0=kiwi" }).first().waitFor();
  await saveScreenshot(page, "lesson-question");
  assert.equal(await page.locator(".acting, .branches, .happenings, .verdict, [data-state~=conflicting]").count(), 0);
  assert.equal(await page.getByText("not committed").count(), 0);
  await page.evaluate("location.hash = '#lesson=election&question=2'");
  await page.locator('[data-row="a3"]').getByText("1 vote", { exact: true }).waitFor();
  await page.context().close();
});

test("the fencing lesson marks the late write as having no effect", { skip }, async () => {
  const page = await visit("#lesson=fencing&question=2&answer=2&at=5070");
  await page.getByText("Correct.").waitFor();
  await page.getByText("no effect", { exact: true }).first().waitFor();
  assert.deepEqual(await page.locator("[data-is-ineffective] .entry").allInnerTexts(), Array(5).fill("file=old"));
  assert.deepEqual(await page.locator(".store code", { hasText: "file" }).allInnerTexts(), Array(5).fill("file=new"));
  await page.getByText("That was the last lesson.").waitFor();
  await page.context().close();
});

test("on a phone with reduced motion, a lesson stops at its explanation", { skip }, async () => {
  const phone = { viewport: { width: 390, height: 844 }, reducedMotion: "reduce" } as const;
  const page = await visit("#lesson=figure-8&at=3010", phone);
  await click(page, "Yes, 4 of 5 are a majority");
  await page.getByText("The answer is “No, a majority isn't enough here”.").waitFor();
  await page.getByRole("button", { name: "Play", exact: true }).waitFor();
  await saveScreenshot(page, "lesson-narrow");
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390);
  await page.context().close();
});

// These questions need the most room for messages, entries and stored values.
for (const [link, subjects] of [
  ["split-vote&question=1&at=352", ["candidate", "1 vote"]],
  ["log-repair&question=2&at=3000", ["k0=kiwi", "k1=plum"]],
  ["figure-8&question=2&at=3100", ["k0=fig", "term 2", "term 3"]],
  ["fencing&question=2&at=4990", ["job=lease 2", "file=new"]],
] as const) {
  test(`every window shows what the lesson asks about: ${link}`, { skip }, async () => {
    const page = await visit(`#lesson=${link}`);
    await page.locator(".row").first().waitFor();
    await assertFitsEveryWindow(page, subjects);
  });
}
