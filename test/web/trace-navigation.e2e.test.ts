// Browser tests for moving around in the trace viewer: search, explanations, hidden operations, links and saving.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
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

const linesOf = (events: readonly object[]): string => events.map((event) => `${JSON.stringify(event)}\n`).join("");

async function open(
  t: TestContext,
  events: readonly object[],
): Promise<{ page: Page; site: ServedSite; file: string }> {
  const file = path.join(temporaryDirectory(), "run.jsonl");
  writeFileSync(file, linesOf(events));
  const site = await serveSite({ page: "trace.html", files: [file] });
  t.after(() => site.close());
  const page = await newPage({ viewport: { width: 1280, height: 720 } });
  page.on("pageerror", (error) => assert.fail(String(error)));
  // Keeps the position of each text that a canvas has painted since it was last cleared.
  await page.addInitScript(`{
    const prototype = CanvasRenderingContext2D.prototype, { clearRect, fillText } = prototype;
    prototype.clearRect = function (...all) { this.canvas.texts = []; clearRect.apply(this, all); };
    prototype.fillText = function (text, x, y) {
      const size = this.measureText(text);
      const [left, right] = [x - size.actualBoundingBoxLeft, x + size.actualBoundingBoxRight];
      const [top, bottom] = [y - size.actualBoundingBoxAscent, y + size.actualBoundingBoxDescent];
      this.canvas.texts?.push({ text, x, y, left, right, top, bottom });
      fillText.call(this, text, x, y);
    };
  }`);
  await page.goto(site.url);
  await page.locator(".failures").waitFor();
  return { page, site, file };
}

const cursorAt = (page: Page, event: number) => page.locator(`.timeline[aria-valuenow="${event}"]`).waitFor();

async function matchCount(page: Page, query: string): Promise<number> {
  await page.getByRole("searchbox").clear();
  await page.getByRole("status").waitFor({ state: "detached" });
  await page.getByRole("searchbox").fill(query);
  return Number(await page.getByRole("status").textContent());
}

const TEXTS = 'document.querySelector(".timeline canvas").texts';

/** Lists the canvas's texts that overlap, and the elements that exceed their place, once the layout has settled. */
const OVERPRINTS = `(async () => {
  for (let seen; seen !== ${TEXTS}; ) {
    seen = ${TEXTS};
    for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  }
  const overlaps = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 2 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
  const pairs = ${TEXTS}.flatMap((one, at, all) => all.slice(0, at).filter((other) => overlaps(one, other)).map((other) => one.text + " on " + other.text));
  const wide = [...document.querySelectorAll("html, .lane-label, .log")].filter((each) => each.scrollWidth > each.clientWidth + 1);
  const isSqueezed = document.querySelector(".timeline").clientWidth < innerWidth / 3;
  return [...pairs, ...wide.map((each) => each.className || "the page"), ...(isSqueezed ? ["the timeline"] : [])];
})()`;

const verdict = (passed: boolean) =>
  ({ type: "verdict", at: 9, passed, failed: passed ? [] : [{ name: "incorrect answers", detail: "1" }] }) as const;

/** A run in which the get #M002 misses the put #M001. */
function wrongGet(): readonly object[] {
  return courseRun((run) => {
    run.ask(2, "put", { to: "0000", key: "K".repeat(32), value: "v" })(2.001);
    run.ask(3, "get", { to: "0000", key: "K".repeat(32) })(3.002, { returns: "", isWrong: true });
    run.replicate(4, "0000", ["0001"], { value: "later" }).event(verdict(false));
  });
}

/** Waits for the URL to name the selection, and reloads the page. */
async function reloadAt(page: Page, fragment: RegExp): Promise<void> {
  await page.waitForURL(fragment);
  await page.reload();
  await page.locator(".failures").waitFor();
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
  // The last layout has the height of the window.
  await page.waitForFunction("document.querySelector('.timeline').getBoundingClientRect().bottom >= innerHeight - 2");
  await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))");
  const { x, y } = await page.evaluate<{ x: number; y: number }>(
    `${TEXTS}.find(({ text }) => /^\\d+ more$/.test(text))`,
  );
  await saveScreenshot(page, "trace-more-before");
  await page.locator(".timeline canvas").click({ position: { x: x + 10, y } });
  await page.waitForFunction(`${TEXTS}.filter(({ text }) => text === " get ").length === 18`);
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

test("a click on a step of a diagnosis keeps its steps, also after a reload", { skip }, async (t) => {
  const { page } = await open(t, wrongGet());
  const before = await page.locator(".steps").first().getByRole("button").allTextContents();
  assert.ok(before.length > 1);
  await page.locator(".steps button").first().click();
  await reloadAt(page, /#event=/);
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
  await page.goto(`${site.url}#event=200&member=a9&evnt=3&why=role.1.a9`);
  await cursorAt(page, 200);
  await page.getByRole("alert").getByText("not recognized: member=a9, evnt=3, why=role.1.a9").waitFor();
  await page.goto(`${site.url}#event=99999999`);
  await page.getByRole("alert").getByText("not recognized: event=99999999").waitFor();
  await saveScreenshot(page, "trace-ignored-parts");
});

test("Save as HTML saves the run that is shown, even if its file has been replaced", { skip }, async (t) => {
  const { page, file } = await open(t, wrongGet());
  writeFileSync(file, linesOf(courseRun((run) => run.event(verdict(true)))));
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Save as HTML").click()]);
  await download.saveAs(`${file}.html`);
  await page.goto(pathToFileURL(`${file}.html`).href);
  assert.match((await page.locator(".failures").textContent()) ?? "", /Failed/);
});

test("a search finds what a diagnosis names, and the fields of a message", { skip }, async (t) => {
  const { page } = await open(t, wrongGet());
  assert.match((await page.locator(".headline").textContent()) ?? "", /#M001/);
  for (const [query, expected] of Object.entries({
    later: 2,
    dst: 0,
    '"voteGranted":false': 4,
    "voteGranted:false": 4,
    "KKKK…=v": 6,
    M001: 4,
    "#M001.": 6,
  }))
    assert.equal(await matchCount(page, query), expected, query);
  // The put precedes the cause, at which the page opened.
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowRight");
  await page.getByRole("heading", { name: "Why did put KKKK…=v succeed?" }).waitFor();
});

test("the operation at the cursor is explained and drawn, however many others are pending", { skip }, async (t) => {
  for (const others of [18, 200]) {
    const events = courseRun((run) => {
      const answers = Array.from({ length: others }, () => run.ask(2, "get", { to: "0000" }));
      for (const answer of [...answers, run.ask(2, "put", { to: "0000", value: "v" })]) answer(3);
    });
    const { page } = await open(t, events);
    await matchCount(page, "put");
    await page.keyboard.press("Enter");
    await page.keyboard.press("ArrowRight");
    assert.ok((await page.locator(".side h2").allTextContents()).includes("Why did put K=v succeed?"));
    await page.waitForFunction(`${TEXTS}.some(({ text }) => text === " put ")`);
    assert.deepEqual(await page.evaluate(OVERPRINTS), []);
  }
});

test("a selected operation, member or log entry survives a reload", { skip }, async (t) => {
  const { page } = await open(t, simulated());
  const question = page.locator(".explanations section:has(.causes) h2");
  const assertKept = async (fragment: RegExp, expected: RegExp): Promise<void> => {
    await question.getByText(expected).waitFor();
    await reloadAt(page, fragment);
    assert.match((await question.textContent()) ?? "", expected);
  };
  await page.getByRole("region", { name: "Log of a2" }).getByRole("button").last().click();
  await assertKept(/#event=/, /committed/);
  await page.getByRole("button", { name: /^a6 learner/ }).click();
  await assertKept(/member=a6/, /a6/);
  await matchCount(page, "c1 put");
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowRight");
  await page.locator(".causes button", { hasText: "appended it" }).click();
  await assertKept(/why=operation/, /^Why did put k0=fig/);
});

test("the keyboard opens a summary, and steps from the cause of a failure to its neighbours", { skip }, async (t) => {
  const events = wrongGet();
  const { page } = await open(t, events);
  for (const [key, expected] of [
    ["Enter", 1],
    ["Space", 0],
  ] as const) {
    await page.locator("summary").last().press(key);
    assert.equal(await page.locator("details[open]").count(), expected, key);
  }
  for (const name of ["Previous event", "Next event"]) {
    await page.getByRole("button", { name }).press("Enter");
    await page.getByRole("heading", { name: /^What changed at 3\.00/ }).waitFor({ state: "attached" });
    await page.getByRole("button", { name: "Show the cause" }).press("Enter");
  }
});

test("a trace that lacks events is not shown as passed", { skip }, async (t) => {
  const events = courseRun((run) => run.event(verdict(true)));
  const index = { type: "index", at: 9000, events: events.length, keyframes: [] };
  const { page } = await open(t, [...events.toSpliced(3, 4), index]);
  assert.match((await page.locator(".failures").textContent()) ?? "", /No verdict 4 events are missing/);
});

test("a step's run is named once, and a link to an invalid list says so", { skip }, async (t) => {
  const [run, ...events] = courseRun(() => {});
  const step = { ...run, name: "elect", seed: "1/elect", config: { step: "elect" } };
  const { page, site } = await open(t, [step, ...events]);
  assert.equal(await page.locator(".facts > *").first().textContent(), "elect, seed 1");
  await page.goto(new URL("?list=trace.html", site.url).href);
  assert.match((await page.getByRole("alert").textContent()) ?? "", /does not name a list of traces/);
});

test("nothing overprints with seven members and long names, in any window", { skip }, async (t) => {
  const events: TraceEvent[] = [];
  const acts = parseActions("put:a3:k0:9007199254740991@1000 put:a7:k1:9007199254740990@1002 get:a2:k0@1003");
  new SteppedRun(scenarioFor({ seed: "1", size: 7, acts }, 1100), (event) => events.push(event)).runTo(1100);
  const renamed = JSON.parse(JSON.stringify(events).replaceAll(/"a(\d)"/g, '"keelson-production-zurich-$1"'));
  const { page, site } = await open(t, renamed);
  await page.goto(
    `${site.url}#event=${events.findLastIndex(({ type }) => type === "client-invoke") + 2}&from=995&to=1060`,
  );
  for (const mode of ["normal", "projector"]) {
    for (const [width, height] of [
      [844, 390],
      [1024, 768],
      [1366, 650],
      [1920, 1080],
    ] as const) {
      await page.setViewportSize({ width, height });
      assert.deepEqual(await page.evaluate(OVERPRINTS), [], `${width}x${height}, ${mode}`);
    }
    await page.keyboard.press("p");
  }
});
