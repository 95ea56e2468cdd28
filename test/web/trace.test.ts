// The trace viewer as its users meet it, in Chromium, on real runs. Each test leaves a picture in test-output/web.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { type ServedSite, serveSite } from "../../src/cli/site/index.ts";
import { TraceFile } from "../../src/course/log/index.ts";
import { simulateSeed } from "../../src/simulator/index.ts";
import { TRACE_FORMAT, TRACE_VERSION } from "../../src/trace/index.ts";
import { REPLICAS, Run } from "../course/explain/events.ts";
import { assertAccessible, keepPicture, newPage, openBrowser, skip } from "./browser.ts";

const directory = mkdtempSync(path.join(tmpdir(), "keelson-trace-page-"));
const plain = path.join(directory, "run.jsonl");
const packed = path.join(directory, "run.jsonl.gz");
const keelson = path.join(import.meta.dirname, "../../bin/keelson");
const sites: ServedSite[] = [];
let browser: Browser;

before(async () => {
  if (skip !== false) return;
  const files = [new TraceFile(plain), new TraceFile(packed)];
  simulateSeed("7", {
    trace(event) {
      for (const file of files) file.write(event);
    },
  });
  for (const file of files) file.close();
  browser = await openBrowser();
});
after(async () => {
  await browser?.close();
  for (const site of sites) await site.close();
  rmSync(directory, { recursive: true });
});

/** A page that shows files, and the errors that it meets. */
async function open(files: readonly string[], fragment?: string): Promise<{ page: Page; errors: readonly string[] }> {
  const site = await serveSite({ page: "trace.html", files, ...(fragment !== undefined && { fragment }) });
  sites.push(site);
  const page = await newPage(browser, { viewport: { width: 1440, height: 900 } });
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  await page.goto(site.url);
  return { page, errors };
}

/** Writes a run as the course runner does, and returns the file. */
function courseTrace(name: string, { events }: Run): string {
  const file = path.join(directory, name);
  const format = { format: TRACE_FORMAT, version: TRACE_VERSION, producer: "keelson 0.1.0" };
  const run = { type: "run", at: 0, ...format, name: "advanced-4", seed: "6", replicas: REPLICAS, clients: ["0015"] };
  writeFileSync(file, [run, ...events].map((event) => `${JSON.stringify(event)}\n`).join(""));
  return file;
}

const elected = (): Run => new Run().elect(1, "0000", ["0001", "0002"], { term: 1 });

const title = (page: Page, text: string | RegExp) => page.getByRole("heading", { level: 1, name: text }).waitFor();
const cursor = (page: Page) => page.getByRole("slider").getAttribute("aria-valuenow");

for (const file of [plain, packed]) {
  test(`${path.basename(file)} opens as a whole, with what is worth a look`, { skip }, async () => {
    const { page, errors } = await open([file]);
    await title(page, /^No rule broken in 27 s and \d+ elections$/);
    await keepPicture(page, `trace-whole-${path.extname(file).slice(1)}`);
    await page.getByRole("button", { name: /No leader for .* then n3 leads term 6/ }).click();
    await page.getByRole("heading", { name: "What changed at 8.000 s" }).waitFor();
    assert.deepEqual(errors, []);
  });
}

test("without a file the page offers an example", { skip }, async () => {
  const { page, errors } = await open([]);
  await title(page, "Open a trace");
  await assertAccessible(page);
  await page.getByRole("button", { name: "Show an example" }).click();
  await title(page, /leads/);
  await keepPicture(page, "trace-example");
  await page.keyboard.press("ArrowRight");
  await page.getByRole("button", { name: /^n2/ }).click();
  await page.getByRole("heading", { name: "Why does n2 have no leader?" }).waitFor();
  assert.deepEqual(errors, []);
});

test("keys step through events and elections, and the address keeps the place", { skip }, async () => {
  const { page, errors } = await open([plain]);
  await title(page, /^No rule broken/);
  for (let election = 1; election <= 6; election++) await page.keyboard.press("e");
  await title(page, "n3 wins the election for term 6");
  await page.getByText("candidate → leader").waitFor();
  await keepPicture(page, "trace-election");
  const at = await cursor(page);
  await page.keyboard.press("ArrowRight");
  assert.ok(Number(await cursor(page)) > Number(at));
  await page.keyboard.press("ArrowLeft");
  assert.equal(await cursor(page), at);
  await page.waitForURL(new RegExp(`#event=${at}&from=`));
  await page.reload();
  await title(page, "n3 wins the election for term 6");
  await page.keyboard.press("Shift+E");
  await title(page, /wins the election for term 5/);
  await page.keyboard.press("?");
  await page.getByRole("dialog", { name: "Keys" }).waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await title(page, /wins the election for term 5/);
  assert.deepEqual(errors, []);
});

test("a search finds events by member and type, and stepping follows it", { skip }, async () => {
  const { page } = await open([plain]);
  await title(page, /^No rule broken/);
  await page.keyboard.press("/");
  // In one piece: after a pause between two keys, the page would count the matches of half the query.
  await page.keyboard.insertText("n3 RequestVote term:6");
  const found = page.getByRole("status");
  await found.waitFor();
  const count = Number(await found.textContent());
  assert.ok(count > 4 && count < 60, String(count));
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowRight");
  assert.match((await page.getByRole("slider").getAttribute("aria-valuetext")) ?? "", /n3.*RequestVote/);
  await keepPicture(page, "trace-search");
});

test("a damaged file names its line and the reason, and shows what precedes it", { skip }, async () => {
  const lines = readFileSync(plain, "utf8").split("\n");
  lines[9_999] = '{"type":"heal","at":<script>alert(1)</script>}';
  const damaged = path.join(directory, "damaged.jsonl");
  writeFileSync(damaged, lines.join("\n"));
  const { page, errors } = await open([damaged]);
  await title(page, "damaged.jsonl is damaged at line 10,000");
  await page.getByText("Not JSON. Everything before that line is shown.").waitFor();
  await page.getByText("Show line 10,000").click();
  await page.getByText("<script>alert(1)</script>").waitFor();
  await keepPicture(page, "trace-damaged");
  await page.keyboard.press("e");
  await title(page, "n1 wins the election for term 1");
  assert.deepEqual(errors, []);
});

test("a broken rule opens at its cause, and several runs are listed with their verdicts", { skip }, async () => {
  const broken = path.join(directory, "broken.jsonl");
  const lines = readFileSync(plain, "utf8").split("\n").slice(0, 5000);
  const last = JSON.parse(lines.at(-1) ?? "");
  lines.push(
    JSON.stringify({ type: "violation", at: last.at, rule: "my rule", detail: "n1 did <b>wrong</b>", replica: "n1" }),
  );
  writeFileSync(broken, `${lines.join("\n")}\n`);
  const { page, errors } = await open([broken, plain]);
  await page.getByRole("button", { name: /Rule broken: my rule/ }).waitFor();
  await page.getByText("1 of 2 runs pass").waitFor();
  await keepPicture(page, "trace-broken");
  await page.getByRole("button", { name: "7 passed" }).click();
  await title(page, /^No rule broken/);
  assert.deepEqual(errors, []);
});

test("hidden heartbeats and operations that don't fit are counted", { skip }, async () => {
  const run = elected();
  for (let beat = 1; beat <= 3; beat++) run.peer(1 + beat / 10, "0000", "0001", { more: { entries: [] } });
  const answers = Array.from({ length: 18 }, () => run.ask(2, "get", { to: "0000" }));
  for (const answer of answers) answer(3);
  const { page, errors } = await open([courseTrace("crowded.jsonl", run)]);
  await page.getByText(/^\d+ heartbeats hidden$/).waitFor();
  // The words that were painted on the timeline since it was last cleared.
  await page.evaluate(`{
    const context = document.querySelector(".timeline canvas").getContext("2d");
    const { fillRect, fillText } = context;
    window.words = [];
    window.painted = new Promise((resolve) => { window.counted = resolve; });
    context.fillRect = (x, y, ...rest) => { if (x === 0 && y === 0) words = []; fillRect.call(context, x, y, ...rest); };
    context.fillText = (text, ...rest) => { words.push(text); fillText.call(context, text, ...rest); if (/ more$/.test(text)) counted(); };
  }`);
  await page.setViewportSize({ width: 1280, height: 720 });
  const words = await page.evaluate<string[]>("painted.then(() => words)");
  const rows = words.filter((text) => text === " get ").length;
  assert.ok(rows > 0 && words.includes(`${18 - rows} more`), words.join());
  await keepPicture(page, "trace-crowded");
  assert.deepEqual(errors, []);
});

test("two runs are compared at their first difference, also if one ends early", { skip }, async () => {
  const { page, errors } = await open([
    courseTrace("one.jsonl", elected().elect(2, "0001", ["0002", "0003"], { term: 2 })),
    courseTrace("other.jsonl", elected().elect(3, "0004", ["0002", "0003"], { term: 2 })),
    courseTrace("short.jsonl", elected()),
  ]);
  const shared = elected().events.length + 1;
  await page.getByRole("combobox", { name: "Compare with" }).selectOption("1");
  await title(page, "The runs part at 2.000 s");
  await page.getByText(`Up to there, their ${shared} events are the same.`).waitFor();
  const eventOf = (name: string) =>
    page
      .getByRole("region", { name })
      .getByText(/^Event \d+:/)
      .textContent();
  assert.match((await eventOf("one.jsonl")) ?? "", new RegExp(`^Event ${shared + 1}: 0001 `));
  assert.match((await eventOf("other.jsonl")) ?? "", new RegExp(`^Event ${shared + 1}: 0004 `));
  await keepPicture(page, "trace-comparison");
  await page.getByRole("button", { name: "Back to one run" }).click();
  await page.getByRole("combobox", { name: "Compare with" }).selectOption("2");
  await title(page, "One run ends at 1.002 s, and the other continues");
  assert.match((await eventOf("one.jsonl")) ?? "", new RegExp(`^Event ${shared}: `));
  assert.deepEqual(errors, []);
});

test("a student's failing run opens at its cause, and says what to change", { skip }, async () => {
  const run = elected().event({ type: "partition", at: 2, groups: [REPLICAS.slice(0, 2), REPLICAS.slice(2)] });
  run.ask(3, "put", { to: "0000", value: "v" })(3.001);
  run.elect(4, "0002", ["0003", "0004"], { term: 2 }).event({ type: "heal", at: 5 });
  run.ask(6, "get", { to: "0002" })(6.002, { returns: "", isWrong: true });
  const { page, errors } = await open([courseTrace("student.jsonl", run)]);
  await title(page, "0000 acknowledged a put before a majority had confirmed it");
  await page.getByText("Answer a put once it is committed and applied.").waitFor();
  await page.getByText("fits nowhere: v was written before").waitFor();
  await keepPicture(page, "trace-student");
  await page.locator(".causes [data-broken]").getByText("0000 acknowledged the put #M001").click();
  await page.getByRole("heading", { name: "What changed at 3.001 s" }).waitFor();
  assert.deepEqual(errors, []);
});

test("`keelson trace html` writes one file that asks for nothing, and saves itself again", { skip }, async () => {
  const saved = path.join(directory, "saved.html");
  const command = spawn(keelson, ["trace", "html", packed, "-o", saved], { stdio: "ignore" });
  assert.deepEqual(await once(command, "exit"), [0, null]);
  const page = await newPage(browser);
  const asked: string[] = [];
  page.on("request", (request) => asked.push(request.url()));
  const address = pathToFileURL(saved).href;
  await page.goto(address);
  await title(page, /^No rule broken/);
  assert.deepEqual(asked, [address]);
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Save as HTML").click()]);
  const again = path.join(directory, "again.html");
  await download.saveAs(again);
  await page.goto(pathToFileURL(again).href);
  await title(page, /^No rule broken/);
});

test("`keelson check --html` writes one file that shows what fits nowhere", { skip }, async () => {
  const history = path.join(directory, "history.jsonl");
  const calls = [
    { process: "<b>a</b>", f: "write", value: 1, call: 0, return: 4 },
    { process: "b", f: "write", value: 2, call: 1, return: 3 },
    { process: "c", f: "write", value: 3, call: 2 },
    { process: "b", f: "read", output: 7, call: 5, return: 6 },
  ];
  writeFileSync(history, calls.map((call) => JSON.stringify(call)).join("\n"));
  const saved = path.join(directory, "violation.html");
  const command = spawn(keelson, ["check", history, "--html", saved], { stdio: "ignore" });
  assert.deepEqual(await once(command, "exit"), [1, null]);
  const page = await newPage(browser, { viewport: { width: 1440, height: 900 } });
  const asked: string[] = [];
  page.on("request", (request) => asked.push(request.url()));
  await page.goto(pathToFileURL(saved).href);
  await title(page, "read() -> 7 by b fits nowhere");
  await page.getByText("No order that the times allow lets read() -> 7 take effect").waitFor();
  await page.getByText("Called at 5, returned at 6, line 4.").waitFor();
  await keepPicture(page, "trace-violation");
  await page.keyboard.press("ArrowLeft");
  await page.getByText(/Called at 2, line 3\. Its outcome is unknown/).waitFor();
  await page.getByRole("region", { name: "Operations" }).getByText("write(1)").click();
  await page.getByRole("heading", { name: "write(1) by <b>a</b>" }).waitFor();
  assert.deepEqual(asked, [pathToFileURL(saved).href]);
});

test("`keelson trace view` prints an address that shows the file", { skip }, async () => {
  const command = spawn(keelson, ["trace", "view", "--no-open", plain], { stdio: ["ignore", "ignore", "pipe"] });
  try {
    const [text] = await once(command.stderr.setEncoding("utf8"), "data");
    const page = await newPage(browser);
    await page.goto(/http:\S+/.exec(text)?.[0] ?? "");
    await title(page, /^No rule broken/);
  } finally {
    command.kill();
  }
});
