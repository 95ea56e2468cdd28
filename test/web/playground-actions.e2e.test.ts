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
  await click(page, "Without it");
  await page.waitForURL(/without=lonely-reads/);
  await page.reload();
  await click(page, "With the bug");
  await sign(page).waitFor();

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

test("the fields keep what is typed during playback", { skip }, async () => {
  const page = await visit("");
  const typeSlowly = async (text: string) => {
    for (const key of text) {
      await page.keyboard.press(key);
      const clock = await page.locator(".clock").innerText();
      await page.locator(".clock").filter({ hasNotText: clock }).waitFor();
    }
  };
  await member(page, "a1", /term/);
  await click(page, "More");
  const [write, seed] = [page.getByRole("textbox", { name: /Key and value/ }), page.getByLabel("seed")];
  await write.selectText();
  await typeSlowly("k7=x");
  await seed.selectText();
  await typeSlowly("42");
  assert.equal(await seed.inputValue(), "42");
  await page.keyboard.press("Enter");
  await page.waitForURL(/#seed=42&/);
  await page.locator('[data-member="a1"]').click();
  await click(page, "Done");
  assert.equal(await write.inputValue(), "k7=x");
});

test("the background client leaves the visitor's value alone, and a store lists all values", { skip }, async () => {
  const page = await visit("#seed=1&writer=1&at=2000", { viewport: { width: 900, height: 700 } });
  await member(page, "a3", /leads/);
  await click(page, "More");
  await click(page, "Write");
  await click(page, "Write a value");
  await page.waitForURL(/do=put.*,put/);
  await page.goto(page.url().replace(/at=[\d.]+/, "at=4000"));
  await page.getByText("4.000 s", { exact: true }).waitFor();
  await page.locator(".simulating").waitFor({ state: "detached" });
  const store = page.locator('[data-row="a1"] .store');
  assert.match(await store.innerText(), /2 more/);
  await store.press("Enter");
  assert.match(await page.locator(":popover-open").innerText(), /k0=\w+\nk1=\w+\nk2=hello\nk3=kiwi/);
  await assertAccessible(page);
  await page.keyboard.press("Escape");
  assert.equal(await page.locator(":popover-open").count(), 0);
  await page.getByRole("textbox", { name: /Key and value/ }).fill("k0=mine");
  await page.getByText("A background client also writes k0").waitFor();
});

test("the keyboard selects entries, links and messages, and a second delay adds to the first", { skip }, async () => {
  const page = await visit("#seed=1&at=1510&do=put:a3:k0:fig@1480");
  await member(page, "a3", /leads/);
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Tab");
  assert.equal(await page.locator(":focus").innerText(), "term 1");
  await page.getByRole("button", { name: "a1 – a2" }).press("Enter");
  await page.getByRole("button", { name: "Cut a1 → a2 only" }).waitFor();
  for (const flightMs of [320, 620]) {
    await page.getByRole("button", { name: "a3 → a1: k0=fig" }).press("Enter");
    await click(page, "Delay it by 300 ms");
    await page.waitForURL(new RegExp(`@1480,delay:a3(>|%3E)a1\\*\\d+:${flightMs}@[\\d.]+&`));
  }
});
