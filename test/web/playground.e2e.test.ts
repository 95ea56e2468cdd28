// Browser tests for the playground: playback, fault injection, branches, links and scenario files.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { BrowserContextOptions, Page } from "playwright-core";
import { serveSite } from "../../src/cli/site/index.ts";
import { runScenario } from "../../src/lab/simulator/index.ts";
import { parseScenarioFile } from "../../src/lab/simulator/scenario-file/index.ts";
import { readLink } from "../../web/playground/link.ts";
import { scenarioFor } from "../../web/playground/plan.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { assertAccessible, saveScreenshot, skip, useBrowser, useBuiltSite } from "./browser.ts";
import { assertFitsEveryWindow } from "./playground-layout.ts";

const directory = temporaryDirectory();
const place = `${useBuiltSite()}index.html`;
const newPage = useBrowser();

/** Opens the playground in a new browser context. Any uncaught page error fails the test. */
async function visit(hash = "", options: BrowserContextOptions = {}): Promise<Page> {
  const page = await newPage({ viewport: { width: 1440, height: 900 }, ...options });
  page.on("pageerror", (error) => assert.fail(String(error)));
  await page.goto(place + hash);
  return page;
}

const titleOf = (page: Page, text: RegExp) => page.getByRole("heading", { level: 1, name: text }).waitFor();
const member = (page: Page, name: string, part: RegExp) =>
  page.locator(`[data-member="${name}"]`).filter({ hasText: part }).waitFor();

/** Saves the run as a scenario file, and returns its text and trace hash. */
async function savedFile(page: Page): Promise<{ readonly text: string; readonly traceHash: string | undefined }> {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save as scenario" }).click(),
  ]);
  const text = readFileSync(await download.path(), "utf8");
  return { text, traceHash: /Trace hash (\w+)/.exec(text)?.[1] };
}

test("the playground plays an election automatically, and can step back and forth", { skip }, async () => {
  const playing = await visit();
  await titleOf(playing, /a3 leads/);
  await playing.context().close();
  // Use a new page, because a playing page keeps updating its URL, which would race with the navigation.
  const page = await visit("#seed=1&at=100");
  await titleOf(page, /No leader/);
  await page.keyboard.press("e");
  await titleOf(page, /a3 wins the election for term 1/);
  await member(page, "a3", /leads term 1/);
  await saveScreenshot(page, "playground-election");
  await page.keyboard.press("ArrowLeft");
  await member(page, "a3", /candidate/);
  await page.keyboard.press("ArrowRight");
  await member(page, "a3", /leads term 1/);
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await page.keyboard.press("Enter");
  await member(page, "a1", /down/);
  await page.context().close();
});

test("a URL entered during playback is not overwritten by the playground", { skip }, async () => {
  const page = await visit();
  await page.waitForFunction("/&v=/.test(location.hash)");
  // On a busy machine the page's timer can run between the change of the address and its event.
  await page.evaluate(`{
    history.replaceState(null, "", "#seed=7&at=100");
    setTimeout(() => dispatchEvent(new Event("hashchange")), 1000);
  }`);
  await page.getByText("seed 7", { exact: true }).waitFor();
  await page.waitForFunction("/seed=7.*&v=/.test(location.hash)");
  await page.context().close();
});

/** What was changed in each branch, and how it turned out. */
async function branchesOf(page: Page): Promise<readonly string[]> {
  const texts = await page.locator(".branch").allInnerTexts();
  return texts.map((text) => text.replace("\n", ": "));
}

test("an action creates a branch, and undoing it restores the original run", { skip }, async () => {
  const page = await visit("#seed=1&at=1000");
  await page.getByRole("button", { name: "Crash a3" }).click();
  await member(page, "a3", /down/);
  await page.keyboard.press("e");
  await titleOf(page, /wins the election for term 2/);
  assert.match((await branchesOf(page)).join(), /^No changes: a3 leads term 1,Crash a3: a[1245] leads term 2$/);
  await page.getByRole("button", { name: "Undo: crash a3" }).click();
  await titleOf(page, /a3 leads, and reaches all 5 members/);
  assert.match(page.url(), /seed=1/);
  await page.context().close();
});

test("dragging across several network links cuts them all in one branch", { skip }, async () => {
  const page = await visit("#seed=1&at=1000");
  await member(page, "a3", /leads/);
  const network = await page.locator("svg.network").boundingBox();
  assert.ok(network !== null);
  // Left of the ports, from the first member down to the last one.
  const x = network.x + network.width * 0.6;
  await page.mouse.move(x, network.y);
  await page.mouse.down();
  await page.mouse.move(x, network.y + network.height, { steps: 100 });
  await page.mouse.up();
  await page
    .getByRole("button", { name: /^Undo: cut a\d–a\d$/ })
    .nth(2)
    .waitFor();
  assert.equal(await page.locator(".branch").count(), 2);
  await page.context().close();
});

test("a link gives the same run in another browser and in Node", { skip }, async () => {
  const acts = "put:a3:k0:fig@900,crash:a3@1060,restart:a3@1800,cut:a1+a2@2210,put:a1:k1:%3Cb%3Ehi%3C%2Fb%3E@2300";
  const first = await visit(`#seed=1&at=2900&do=${acts}`);
  await titleOf(first, /It reaches 3 of 5 members, so writes still commit/);
  await first.waitForFunction("/&v=/.test(location.hash)");
  const link = new URL(first.url()).hash;
  const second = await visit(link, { colorScheme: "dark", viewport: { width: 1280, height: 720 } });
  await titleOf(second, /It reaches 3 of 5 members, so writes still commit/);
  await saveScreenshot(second, "playground-partition-dark");
  const files = [await savedFile(first), await savedFile(second)];
  const { plan, at } = await readLink(link);
  const { traceHash } = runScenario(scenarioFor(plan, at + 100));
  assert.deepEqual(
    files.map((file) => file.traceHash),
    [traceHash, traceHash],
  );
  await first.context().close();
  await second.context().close();
});

test("a saved scenario replays to the same hash, and reopens with the user's actions", { skip }, async () => {
  const page = await visit("#seed=2&at=1500&do=put:a1:k0:fig@1000,crash:a2@1200");
  await member(page, "a2", /down/);
  const { text, traceHash } = await savedFile(page);
  const { scenario, expect } = parseScenarioFile(text, "saved.scenario");
  assert.equal(expect, "passes");
  assert.equal(runScenario(scenario).traceHash, traceHash);
  const other = await visit("#seed=7&at=100");
  await titleOf(other, /No leader/);
  const name = "saved.scenario";
  await other.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
  await other.getByRole("button", { name: "Undo: crash a2" }).waitFor();
  await other.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from("{}") });
  await other.getByText(/saved\.scenario: format: must be "keelson-scenario"/).waitFor();
  await page.context().close();
  await other.context().close();
});

test("a link from another version runs only after confirmation, including on a phone", { skip }, async () => {
  const page = await visit("#seed=1&at=1000&v=0.0.7", { viewport: { width: 390, height: 844 } });
  await page
    .getByRole("dialog")
    .getByText(/made by Keelson 0\.0\.7/)
    .waitFor();
  await titleOf(page, /The run has not started/);
  await saveScreenshot(page, "playground-other-version");
  await page.keyboard.press("Enter");
  await titleOf(page, /a3 leads/);
  await page.waitForFunction("!location.hash.endsWith('v=0.0.7')");
  await page.evaluate("location.hash = '#seed=7&at=100&v=0.0.8'");
  await page.getByRole("button", { name: "Start a new run" }).click();
  await page.waitForFunction("location.hash.startsWith('#seed=1&writer=1')");
  await page.context().close();
});

const row = (page: Page, name: string) => page.locator(`[data-row="${name}"]`);

test("each injected bug causes a failure that the playground highlights, and that disappears without the bug", {
  skip,
}, async () => {
  const page = await visit("#seed=1&at=100", { viewport: { width: 1280, height: 720 }, reducedMotion: "reduce" });
  await page.getByRole("button", { name: "Break it" }).click();
  for (const [bug, title, marked] of [
    [/^Vote twice/, /n1 and n5 both won term 1/, ["n1", "n3", "n5"]],
    [/^Commit an entry/, /k0=fig was acknowledged, and is gone/, ["n5"]],
    [/^Forget the vote/, /n1 and n5 both won term 1/, ["n1", "n3", "n5"]],
    [/^Read without/, /c3 read fig after k0=kiwi was acknowledged/, ["n1"]],
  ] as const) {
    const panel = page.getByRole("region", { name: "Break it" });
    await panel.getByRole("button", { name: bug }).click();
    await titleOf(page, title);
    assert.equal(await page.locator("[data-row]").count(), 5);
    assert.deepEqual(await page.locator(".row[data-is-harm] .name").allInnerTexts(), marked);
    assert.equal(await page.locator(".story").count(), 1, "the broken rule is still explained");
    await panel.getByRole("button", { name: "Without it", exact: true }).click();
    await page.getByText("No rule broken").waitFor();
    assert.equal(await page.locator("[data-is-harm]").count(), 0);
    await panel.getByRole("button", { name: "Another bug" }).click();
  }
  await page.context().close();
});

test("a run with an injected bug survives a reload, and its file replays without the bug", { skip }, async () => {
  const page = await visit("#seed=1&at=100", { reducedMotion: "reduce" });
  await page.getByRole("button", { name: "Break it" }).click();
  await page.getByRole("button", { name: /^Commit an entry/ }).click();
  await page.waitForFunction("/bug=older-terms&at=1800/.test(location.hash)");
  await page.reload();
  await titleOf(page, /k0=fig was acknowledged, and is gone/);
  await page.getByRole("button", { name: "With the bug", pressed: true }).waitFor();
  await page.getByRole("region", { name: "Clients" }).getByText("written, then lost").waitFor();
  await saveScreenshot(page, "playground-broken");
  await assertAccessible(page);
  // Without the bug, this moment says that fig commits only with an entry of term 3.
  await page.getByRole("button", { name: /copies fig to n3 and n4/ }).click();
  await page.locator(".headline").getByText("copies fig to n3 and n4").waitFor();
  const { text, traceHash } = await savedFile(page);
  const { scenario, expect } = parseScenarioFile(text, "saved.scenario");
  assert.deepEqual([expect, runScenario(scenario).traceHash], ["passes", traceHash]);
  await page.context().close();
});

test("the playground shows timers, votes, stored values, and a write that had no effect", { skip }, async () => {
  const page = await visit("#seed=1&at=100");
  await row(page, "a3").getByText("450 ms").waitFor();
  await page.evaluate("location.hash = '#seed=1&at=620'");
  await row(page, "a3").getByText("1 of 3 votes").waitFor();
  await row(page, "a1").getByText("voted for a3").waitFor();
  await page.evaluate("location.hash = '#seed=1&at=12000&do=put:a3:k0:fig@1500,swap:a3:k0:plum:lime@1700'");
  await row(page, "a1").getByText("no effect").waitFor();
  assert.deepEqual(await page.locator("[data-is-ineffective] .entry").allInnerTexts(), Array(5).fill("k0=lime"));
  assert.deepEqual(await page.locator(".store code").allInnerTexts(), Array(5).fill("k0=fig"));
  // Ten quiet seconds later, this is still the last thing that happened.
  await page.locator(".happenings").getByText("c2 gets a response").waitFor();
  await page.getByRole("button", { name: "More", exact: true }).click();
  await page.getByRole("textbox", { name: /Key and value/ }).fill("name=alice");
  await page.getByText("Keys here are k0, k1, k2").waitFor();
  await assertAccessible(page);
  await page.context().close();
});

test("an erased disk shows no log, and erasing a majority of the disks is rejected", { skip }, async () => {
  const link = "#seed=1&at=2000&do=wipe:a1@1500,wipe:a2@1600";
  const page = await visit(link);
  await row(page, "a1").getByText("disk lost").waitFor();
  assert.equal(await row(page, "a1").locator(".entry").count(), 0);
  await page.locator('[data-member="a3"]').click();
  await page.getByRole("button", { name: "Erase its disk" }).click();
  await page.getByText("a3 keeps its disk").waitFor();
  assert.equal(await page.locator(".branch").count(), 0);
  await page.evaluate(`location.hash = "${link},wipe:a4@1700"`);
  await page.getByText("a4 keeps its disk").waitFor();
  await page.context().close();
});

test("`keelson playground FILE` opens the file under a strict content security policy", { skip }, async () => {
  const file = path.join(directory, "given #1 100%.scenario");
  const decisions = [{ type: "crash", at: 700, node: "a1", downMs: 100 }];
  const settings = { nodes: ["a1", "a2", "a3"], safetyMs: 2000 };
  const scenario = { format: "keelson-scenario", version: 1, seed: "5", system: "members", expect: "passes" };
  writeFileSync(file, JSON.stringify({ ...scenario, settings, decisions }));
  const site = await serveSite({ page: "index.html", files: [file] });
  const page = await newPage();
  const errors: string[] = [];
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  try {
    await page.goto(site.url);
    await page.getByRole("button", { name: "Loaded from a file" }).waitFor();
    await titleOf(page, /No leader/);
    assert.deepEqual(errors, []);
  } finally {
    await page.close();
    await site.close();
  }
});

test("the playground fits a phone screen without horizontal scrolling", { skip }, async () => {
  const page = await visit("#seed=1&at=1000", { viewport: { width: 390, height: 844 }, hasTouch: true });
  await member(page, "a3", /leads/);
  await saveScreenshot(page, "playground-narrow");
  const width = Number(await page.evaluate("document.documentElement.scrollWidth"));
  assert.ok(width <= 390, `the page is ${width} px wide`);
  await page.context().close();
});

test("V leads from a broken rule to its consequence and back, and the rule stays on screen", { skip }, async () => {
  const page = await visit("#seed=1&at=100", { reducedMotion: "reduce" });
  await page.getByRole("button", { name: "Break it" }).click();
  await page.getByRole("button", { name: /^Forget the vote/ }).click();
  await titleOf(page, /both won term 1/);
  for (const [clock, badge] of [
    ["0.260 s", /Rule broken/],
    ["0.444 s", /Two leaders/],
    ["0.260 s", /Rule broken/],
  ] as const) {
    await page.keyboard.press("v");
    assert.equal(await page.locator(".clock").innerText(), clock);
    assert.match(await page.locator(".badge").innerText(), badge);
    assert.ok(await page.getByText("n3 lost persistent state in a restart").isVisible());
  }
});

for (const size of [3, 5, 7]) {
  test(`${size} members and a long value fit every window`, { skip }, async () => {
    const acts = `put:a1:k2:${"v".repeat(190)}@3000,cut:a1@3100`;
    const page = await visit(`#seed=1&members=${size}&writer=1&at=3140&do=${acts}`);
    await member(page, `a${size}`, /term 1/);
    await page.getByRole("button", { name: "More", exact: true }).click();
    await assertFitsEveryWindow(page, ["k2=vvv"]);
  });
}
