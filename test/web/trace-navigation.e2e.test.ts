// Browser tests for moving around in the trace viewer: search, explanations, hidden operations, links and saving.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { type ServedSite, serveSite } from "../../src/cli/site/index.ts";
import { SteppedRun } from "../../src/lab/simulator/index.ts";
import { TRACE_FORMAT, TRACE_VERSION, type TraceEvent } from "../../src/lab/trace/index.ts";
import { scenarioFor } from "../../web/playground/plan.ts";
import { parseActions } from "../../web/playground/user-actions.ts";
import { REPLICAS, Run } from "../course/explain/events.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { saveScreenshot, skip, useBrowser } from "./browser.ts";

const newPage = useBrowser();

function simulated(): readonly TraceEvent[] {
  const events: TraceEvent[] = [];
  const acts = parseActions("put:a3:k0:fig@1000 get:a3:k0@1200 add:a3:a6@1500");
  new SteppedRun(scenarioFor({ seed: "1", size: 5, acts }, 2500), (event) => events.push(event)).runTo(2500);
  return events;
}

function courseRun(play: (run: Run) => void): readonly object[] {
  const run = new Run().elect(1, "0000", ["0001", "0002"], { term: 1 });
  play(run);
  const format = { format: TRACE_FORMAT, version: TRACE_VERSION, producer: "test" };
  return [
    { type: "run", at: 0, ...format, name: "test", seed: "1", replicas: REPLICAS, clients: ["0015"] },
    ...run.events,
  ];
}

async function open(t: TestContext, events: readonly object[]): Promise<{ page: Page; site: ServedSite }> {
  const file = path.join(temporaryDirectory(), "run.jsonl");
  writeFileSync(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
  const site = await serveSite({ page: "trace.html", files: [file] });
  t.after(() => site.close());
  const page = await newPage({ viewport: { width: 1280, height: 720 } });
  page.on("pageerror", (error) => assert.fail(String(error)));
  // Keeps the position of each text that a canvas has painted since it was last cleared.
  await page.addInitScript(`{
    const prototype = CanvasRenderingContext2D.prototype, { clearRect, fillText } = prototype;
    prototype.clearRect = function (...all) { this.canvas.texts = []; clearRect.apply(this, all); };
    prototype.fillText = function (text, x, y) { this.canvas.texts?.push({ text, x, y }); fillText.call(this, text, x, y); };
  }`);
  await page.goto(site.url);
  await page.locator(".failures").waitFor();
  return { page, site };
}

const cursorAt = (page: Page, event: number) => page.locator(`.timeline[aria-valuenow="${event}"]`).waitFor();

async function matchCount(page: Page, query: string): Promise<number> {
  await page.getByRole("searchbox").fill(query);
  return Number(await page.getByRole("status").textContent());
}

test("a search for a client and an operation finds the operation's messages", { skip }, async (t) => {
  const { page } = await open(t, simulated());
  // The call, the return, and the send and the delivery of the request and of the response.
  assert.equal(await matchCount(page, "c1 put"), 6);
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("ArrowRight");
  await page.getByRole("heading", { name: "ClientRequest from c1 to a3" }).waitFor();
});

test("in a course run, a search for a put finds its response", { skip }, async (t) => {
  const events = courseRun((run) => {
    run.ask(2, "put", { to: "0000", value: "v" })(2.1);
    run.ask(3, "get", { to: "0000" })(3.1);
  });
  const { page } = await open(t, events);
  const ofPut = events.filter((event) => "at" in event && Number(event.at) >= 2000 && Number(event.at) < 3000);
  assert.equal(await matchCount(page, "0015 put"), ofPut.length);
});

test("a click on the number of hidden operations shows them", { skip }, async (t) => {
  const events = courseRun((run) => {
    for (const answer of Array.from({ length: 18 }, () => run.ask(2, "get", { to: "0000" }))) answer(3);
  });
  const { page } = await open(t, events);
  const texts = 'document.querySelector(".timeline canvas").texts';
  // The last layout has the height of the window.
  await page.waitForFunction("document.querySelector('.timeline').getBoundingClientRect().bottom >= innerHeight - 2");
  await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))");
  const { x, y } = await page.evaluate<{ x: number; y: number }>(
    `${texts}.find(({ text }) => /^\\d+ more$/.test(text))`,
  );
  await saveScreenshot(page, "trace-more-before");
  await page.locator(".timeline canvas").click({ position: { x: x + 10, y } });
  await page.waitForFunction(`${texts}.filter(({ text }) => text === " get ").length === 18`);
  await page.waitForFunction("scrollY > 0");
  await page.locator(".timeline .hint").waitFor({ state: "detached" });
  await saveScreenshot(page, "trace-more-after");
});

test("a click on a step moves the cursor, and keeps the explanation", { skip }, async (t) => {
  const { page } = await open(t, simulated());
  await page.getByRole("button", { name: /^a6 learner/ }).waitFor();
  await saveScreenshot(page, "trace-learner");
  const steps = page.locator(".causes button");
  const before = await steps.allTextContents();
  assert.ok(before.length > 1);
  await steps.last().click();
  await page.getByRole("heading", { name: /^What changed at/ }).waitFor();
  assert.deepEqual(await steps.allTextContents(), before);
  await saveScreenshot(page, "trace-step");
});

test("a click on a step of a diagnosis keeps its steps", { skip }, async (t) => {
  const events = courseRun((run) => {
    run.ask(2, "put", { to: "0000", value: "v" })(2.001);
    run.ask(3, "get", { to: "0000" })(3.002, { returns: "", isWrong: true });
    run.event({ type: "verdict", at: 9, passed: false, failed: [{ name: "incorrect answers", detail: "1" }] });
  });
  const { page } = await open(t, events);
  const before = await page.locator(".steps").first().getByRole("button").allTextContents();
  assert.ok(before.length > 1);
  await page.locator(".steps button").first().click();
  await page.getByRole("button", { name: "Show the cause" }).waitFor();
  assert.deepEqual(await page.locator(".steps").first().getByRole("button").allTextContents(), before);
  await saveScreenshot(page, "trace-diagnosis-step");
});

test("a pasted link that differs only in its fragment is shown, and its ignored parts are named", {
  skip,
}, async (t) => {
  const { page, site } = await open(t, simulated());
  await page.goto(`${site.url}#event=100`);
  await cursorAt(page, 100);
  await page.goto(`${site.url}#event=200&member=a9&evnt=3`);
  await cursorAt(page, 200);
  await page.getByRole("alert").getByText("not recognized: member=a9, evnt=3").waitFor();
  await page.goto(`${site.url}#event=99999999`);
  await page.getByRole("alert").getByText("not recognized: event=99999999").waitFor();
  await saveScreenshot(page, "trace-ignored-parts");
});

test("Save as HTML reports that the server has stopped", { skip }, async (t) => {
  const { page, site } = await open(t, simulated());
  await site.close();
  await page.getByRole("button", { name: "Save as HTML" }).click();
  await page
    .getByRole("alert")
    .getByText(/not saved\. The viewer's server is not responding/)
    .waitFor();
  await saveScreenshot(page, "trace-not-saved");
});
