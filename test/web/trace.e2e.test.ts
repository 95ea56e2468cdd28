// Tests the trace viewer in Chromium on real runs. Screenshots are saved in test-output/web.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { type ServedSite, serveSite } from "../../src/cli/site/index.ts";
import { TraceFile } from "../../src/course/log/index.ts";
import { runSeed } from "../../src/lab/engine/index.ts";
import { diagnose, plainText, story } from "../../src/lab/explain/index.ts";
import { TRACE_FORMAT, TRACE_VERSION, type TraceEvent } from "../../src/lab/trace/index.ts";
import { REPLICAS, Run } from "../course/explain/events.ts";
import { recordingOf, storedEvents } from "../lab/explain/recordings.ts";
import { KEELSON } from "../support/repository.ts";
import { RunningProgram, runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { failingSeeds, PROGRAMS, SEEDS_MAX } from "../testing/programs.ts";
import { assertAccessible, errorsOf, saveScreenshot, skip, useBrowser } from "./browser.ts";

const directory = temporaryDirectory();
const plain = path.join(directory, "run.jsonl");
const packed = path.join(directory, "run.jsonl.gz");
const sites: ServedSite[] = [];
const newPage = useBrowser();

before(async () => {
  if (skip !== false) return;
  const files = [new TraceFile(plain), new TraceFile(packed)];
  for (const event of await storedEvents("elections")) for (const file of files) file.write(event);
  for (const file of files) file.close();
});
after(async () => {
  for (const site of sites) await site.close();
});

/** Opens files in the trace viewer, and collects the page's errors. */
async function open(files: readonly string[], fragment?: string): Promise<{ page: Page; errors: readonly string[] }> {
  const site = await serveSite({ page: "trace.html", files, ...(fragment !== undefined && { fragment }) });
  sites.push(site);
  const page = await newPage({ viewport: { width: 1440, height: 900 } });
  const errors = errorsOf(page);
  await page.goto(site.url);
  return { page, errors };
}

/** Writes a run as the course runner does, and returns the file. */
function courseTrace(name: string, { events }: Run, { config = "advanced-4", seed = "6" } = {}): string {
  const file = path.join(directory, name);
  mkdirSync(path.dirname(file), { recursive: true });
  const format = { format: TRACE_FORMAT, version: TRACE_VERSION, producer: "keelson 0.1.0" };
  const run = { type: "run", at: 0, ...format, name: config, seed, replicas: REPLICAS, clients: ["0015"] };
  writeFileSync(file, [run, ...events].map((event) => `${JSON.stringify(event)}\n`).join(""));
  return file;
}

/** The headline of the stored run as a whole. */
const WHOLE = /^\d+ elections won in 27 s$/;

const elected = (): Run => new Run().elect(1, "0000", ["0001", "0002"], { term: 1 });

/** Ends a run with the runner's verdict: passed, or failed for `failure`. */
function judged(run: Run, failure?: { readonly name: string; readonly detail: string }): Run {
  return run.event({ type: "verdict", at: 9, passed: failure === undefined, failed: failure ? [failure] : [] });
}

const UNANSWERED = { name: "unanswered puts", detail: "1 of 1 puts got no answer" };

function unansweredPut(): Run {
  const run = elected();
  run.ask(3, "put", { to: "0000", value: "v" });
  return judged(run, UNANSWERED);
}

/** A cut-off leader confirms a put, and the next leader returns nothing for its key. */
function lostWrite(): Run {
  const run = elected().event({ type: "partition", at: 2, groups: [REPLICAS.slice(0, 2), REPLICAS.slice(2)] });
  run.ask(3, "put", { to: "0000", value: "v" })(3.001);
  run.elect(4, "0002", ["0003", "0004"], { term: 2 }).event({ type: "heal", at: 5 });
  run.ask(6, "get", { to: "0002" })(6.002, { returns: "", isWrong: true });
  run.event({ type: "annotation", at: 7, topic: "probe", text: "the run is over" });
  run.event({ type: "probe", at: 8, key: "K", outcome: "ok", value: "", replica: "0002", acknowledged: "v" });
  return judged(run, { name: "incorrect answers", detail: "1 incorrect message" });
}

function recordingIn(file: string) {
  const lines = readFileSync(file, "utf8").trimEnd().split("\n");
  return recordingOf(lines.map((line): TraceEvent => JSON.parse(line)));
}

interface Painting {
  readonly texts: readonly { readonly text: string; readonly x: number; readonly y: number; readonly order: number }[];
  /** The position of the last `stroke` call in the drawing order. */
  readonly lastStroke: number;
}

/** Resizes the window, and returns what the timeline paints for that size. */
async function paintingAt(page: Page, size: { readonly width: number; readonly height: number }): Promise<Painting> {
  await page.evaluate(`{
    const context = document.querySelector(".timeline canvas").getContext("2d");
    const { clearRect, fillText, stroke } = CanvasRenderingContext2D.prototype;
    let order = 0;
    window.painting = undefined;
    context.clearRect = (...all) => { painting = { texts: [], lastStroke: 0, width: all[2] }; clearRect.apply(context, all); };
    context.fillText = (text, x, y) => { painting.texts.push({ text, x, y, order: ++order }); fillText.call(context, text, x, y); };
    context.stroke = () => { painting.lastStroke = ++order; stroke.call(context); };
  }`);
  await page.setViewportSize(size);
  // Layout settles within a few frames: the size, then the heights and panels that follow from it.
  await page.evaluate(`(async () => {
    const frame = () => new Promise(requestAnimationFrame);
    for (let seen; innerWidth !== ${size.width} || painting === undefined || seen !== painting; await frame(), await frame()) seen = painting;
  })()`);
  return page.evaluate<Painting>("painting");
}

const LAPTOP = { width: 1280, height: 720 };

async function assertOnFirstScreen(page: Page, selector: string): Promise<void> {
  const boxes = await Promise.all((await page.locator(selector).all()).map((one) => one.boundingBox()));
  assert.ok(boxes.length > 0, `no ${selector}`);
  for (const box of boxes) assert.ok(box !== null && box.y + box.height <= LAPTOP.height, `${selector} at ${box?.y}`);
}

const title = (page: Page, text: string | RegExp) => page.getByRole("heading", { level: 1, name: text }).waitFor();
const cursor = (page: Page) => page.getByRole("slider").getAttribute("aria-valuenow");

for (const file of [plain, packed]) {
  test(`${path.basename(file)} opens on an overview with its notable moments`, { skip }, async () => {
    const { page, errors } = await open([file]);
    await title(page, WHOLE);
    await saveScreenshot(page, `trace-whole-${path.extname(file).slice(1)}`);
    await page.getByRole("button", { name: /No leader for .* then n3 leads term 6/ }).click();
    await page.getByRole("heading", { name: "What changed at 8.000 s" }).waitFor();
    assert.deepEqual(errors, []);
  });
}

test("without a file, the trace viewer offers an example", { skip }, async () => {
  const { page, errors } = await open([]);
  await title(page, "Open a trace");
  await assertAccessible(page);
  await page.getByRole("button", { name: "Show an example" }).click();
  await title(page, /leads/);
  await saveScreenshot(page, "trace-example");
  await page.keyboard.press("ArrowRight");
  await page.getByRole("button", { name: /^n2/ }).click();
  await page.getByRole("heading", { name: "Why does n2 have no leader?" }).waitFor();
  assert.deepEqual(errors, []);
});

test("shortcuts step through events and elections, and the URL stores the position", { skip }, async () => {
  const { page, errors } = await open([plain]);
  await title(page, WHOLE);
  for (let election = 1; election <= 6; election++) await page.keyboard.press("e");
  await title(page, "n3 wins the election for term 6");
  await page.getByText("candidate → leader").waitFor();
  await saveScreenshot(page, "trace-election");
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

test("a search finds events by member and type, and stepping visits the matches", { skip }, async () => {
  const { page } = await open([plain]);
  await title(page, WHOLE);
  await page.keyboard.press("/");
  // Insert the whole query at once. A pause between keystrokes would trigger a search for a partial query.
  await page.keyboard.insertText("n3 RequestVote term:6");
  const found = page.getByRole("status");
  await found.waitFor();
  const count = Number(await found.textContent());
  assert.ok(count > 4 && count < 60, String(count));
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowRight");
  assert.match((await page.getByRole("slider").getAttribute("aria-valuetext")) ?? "", /n3.*RequestVote/);
  await saveScreenshot(page, "trace-search");
});

test("a corrupt trace reports the line and the reason, and shows the earlier events", { skip }, async () => {
  const lines = readFileSync(plain, "utf8").split("\n");
  lines[9_999] = '{"type":"heal","at":<script>alert(1)</script>}';
  const damaged = path.join(directory, "damaged.jsonl");
  writeFileSync(damaged, lines.join("\n"));
  const { page, errors } = await open([damaged]);
  await title(page, "damaged.jsonl is corrupt at line 10,000");
  await page.getByText("Not JSON. Everything before that line is shown.").waitFor();
  await page.getByText("Show line 10,000").click();
  await page.getByText("<script>alert(1)</script>").waitFor();
  await saveScreenshot(page, "trace-damaged");
  await page.keyboard.press("e");
  await title(page, "n1 wins the election for term 1");
  assert.deepEqual(errors, []);
});

test("a trace with a violation opens at its cause, and runs are listed with verdicts", { skip }, async () => {
  const broken = path.join(directory, "broken.jsonl");
  const lines = readFileSync(plain, "utf8").split("\n").slice(0, 5000);
  const last = JSON.parse(lines.at(-1) ?? "");
  lines.push(
    JSON.stringify({ type: "violation", at: last.at, rule: "my rule", detail: "n1 did <b>wrong</b>", replica: "n1" }),
  );
  writeFileSync(broken, `${lines.join("\n")}\n`);
  const { page, errors } = await open([broken, plain]);
  await title(page, "2 runs: 1 failed, 1 passed");
  await page.getByRole("button", { name: "seed 7 (broken.jsonl)" }).click();
  await page.getByText("Rule broken: my rule").waitFor();
  await saveScreenshot(page, "trace-broken");
  await page.goBack();
  await page.getByRole("button", { name: "seed 7 (run.jsonl)" }).click();
  await title(page, WHOLE);
  await page.getByText("Passed").waitFor();
  await assertAccessible(page);
  assert.deepEqual(errors, []);
});

test("the trace viewer counts hidden heartbeats and operations that don't fit", { skip }, async () => {
  const run = elected();
  for (let beat = 1; beat <= 3; beat++) run.peer(1 + beat / 10, "0000", "0001", { more: { entries: [] } });
  const answers = Array.from({ length: 18 }, () => run.ask(2, "get", { to: "0000" }));
  for (const answer of answers) answer(3);
  const { page, errors } = await open([courseTrace("crowded.jsonl", run)]);
  await page.getByText(/^\d+ heartbeats hidden$/).waitFor();
  const words = (await paintingAt(page, LAPTOP)).texts.map(({ text }) => text);
  const rows = words.filter((text) => text === " get ").length;
  assert.ok(rows > 0 && words.includes(`${18 - rows} more`), words.join());
  await saveScreenshot(page, "trace-crowded");
  assert.deepEqual(errors, []);
});

test("two runs are compared at their first difference, even if one ends early", { skip }, async () => {
  const { page, errors } = await open([
    courseTrace("one.jsonl", elected().elect(2, "0001", ["0002", "0003"], { term: 2 })),
    courseTrace("other.jsonl", elected().elect(3, "0004", ["0002", "0003"], { term: 2 })),
    courseTrace("short.jsonl", elected()),
  ]);
  const shared = elected().events.length + 1;
  await title(page, "3 runs: 3 without a verdict");
  await page.getByRole("button", { name: "one.jsonl" }).click();
  await page.getByRole("combobox", { name: "Compare with" }).press("ArrowDown");
  await title(page, "The runs diverge at 2.000 s");
  await page.getByText(`Until then, their ${shared} events are the same.`).waitFor();
  const eventOf = (name: string) =>
    page
      .getByRole("region", { name })
      .getByText(/^Event \d+:/)
      .textContent();
  assert.match((await eventOf("one.jsonl")) ?? "", new RegExp(`^Event ${shared + 1}: 0001 `));
  assert.match((await eventOf("other.jsonl")) ?? "", new RegExp(`^Event ${shared + 1}: 0004 `));
  await saveScreenshot(page, "trace-comparison");
  await assertAccessible(page);
  await page.getByRole("button", { name: "Back to one run" }).click();
  await page.getByRole("combobox", { name: "Compare with" }).selectOption("2");
  await title(page, "One run ends at 1.002 s, and the other continues");
  assert.match((await eventOf("one.jsonl")) ?? "", new RegExp(`^Event ${shared}: `));
  assert.deepEqual(errors, []);
});

test("runs of different configs are compared by their verdicts", { skip }, async () => {
  const { page } = await open([
    courseTrace("simple/trace.jsonl", unansweredPut(), { config: "simple-1" }),
    courseTrace("crash/trace.jsonl", judged(new Run().elect(2, "0001", REPLICAS.slice(2), { term: 1 })), {
      config: "crash-1",
    }),
  ]);
  await title(page, "2 runs: 1 failed, 1 passed");
  await page.getByRole("button", { name: "simple-1, seed 6" }).click();
  await page.getByRole("combobox", { name: "Compare with" }).selectOption({ label: "crash-1, seed 6" });
  await title(page, "The runs differ from the start");
  await page.getByRole("region", { name: "simple-1, seed 6" }).getByText("Failed").waitFor();
  await page.getByRole("region", { name: "crash-1, seed 6" }).getByText("Passed").waitFor();
  assert.equal(await page.getByText("are the same").count(), 0);
});

test("100 runs are listed by name, each with its recorded verdict", { skip }, async () => {
  // Larger than the browser buffers: a response that is left unread keeps one of its six connections.
  const large = path.join(directory, "large.jsonl");
  writeFileSync(large, `not JSON\n${"x".repeat(8_000_000)}`);
  const files = Array.from({ length: 100 }, (_, place) => {
    if (place < 10) return large;
    const run = place === 10 ? unansweredPut() : place === 11 ? elected() : judged(elected());
    return courseTrace(`simple-1-${place}/trace.jsonl`, run, { config: "simple-1", seed: String(place) });
  });
  const { page } = await open([...files, path.join(directory, "gone.jsonl")]);
  await title(page, "101 runs: 1 failed, 88 passed, 12 without a verdict");
  const row = (name: string) => page.getByRole("row").filter({ has: page.getByRole("button", { name, exact: true }) });
  assert.match((await row("simple-1, seed 10").textContent()) ?? "", /✕ Failed.*1 of 1 puts got no answer/);
  assert.match((await row("simple-1, seed 11").textContent()) ?? "", /No verdict/);
  assert.match((await row("large.jsonl (10)").textContent()) ?? "", /No verdict.*Corrupt at line 1/);
  assert.match((await row("gone.jsonl").textContent()) ?? "", /gone.jsonl no longer exists/);
  await saveScreenshot(page, "trace-runs");
  await assertAccessible(page);
  await page.getByRole("button", { name: "simple-1, seed 99" }).click();
  await page.reload();
  await page.getByRole("banner").getByText("simple-1, seed 99").waitFor();
  await page.getByText("Passed").waitFor();
});

test("a student's failed run opens with the diagnosis that the terminal prints", { skip }, async () => {
  const file = courseTrace("student.jsonl", lostWrite());
  const { failures, causes } = diagnose(recordingIn(file));
  const [cause] = causes;
  assert.ok(cause?.advice !== undefined && cause.steps.length > 1);
  const { page, errors } = await open([file]);
  await title(page, cause.title);
  const facts = (await page.locator(".failures").textContent())?.trim() ?? "";
  assert.match(facts, /^✕ Failed Check “/);
  assert.equal(facts.replaceAll("Check “", "Failed the check “"), `✕ Failed ${failures.join(" ")}`);
  await page.getByText(cause.proof).waitFor();
  await page.getByText("K: 0002 returned nothing, not v.").waitFor();
  const { texts, lastStroke } = await paintingAt(page, LAPTOP);
  await saveScreenshot(page, "trace-student");
  await assertAccessible(page);
  await assertOnFirstScreen(page, ".steps li, .advice");
  assert.equal(await page.locator(".guess .advice").count(), cause.certainty === "guess" ? 1 : 0);
  if (cause.guess) await page.getByText(cause.guess.check).first().waitFor();
  const steps = await page.locator(".steps").first().getByRole("button").allTextContents();
  assert.ok(
    cause.steps.every(({ text }, place) => steps[place]?.startsWith(plainText(text))),
    "each step starts with the text from the diagnosis",
  );
  const clients = texts.filter(({ text }) => text === "0015");
  assert.ok((clients.at(-1)?.order ?? 0) > lastStroke, "no line is drawn over a client's label");

  const headings = (painting: Pick<Painting, "texts">) => painting.texts.filter(({ text }) => /^\d\. /.test(text));
  assert.ok(headings({ texts }).length > 1);
  assert.equal(headings(await paintingAt(page, { width: 390, height: 800 })).length, 1);
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390);
  await saveScreenshot(page, "trace-student-narrow");
  await page.locator(".steps button").first().click();
  await page.getByRole("button", { name: "Show the cause" }).click();
  await title(page, cause.title);
  assert.deepEqual(errors, []);
});

test("the trace viewer warns about an overloaded machine above the verdict", { skip }, async () => {
  const run = elected().event({ type: "annotation", at: 3, text: "late", lateness: { totalMs: 900, longestMs: 900 } });
  const { page } = await open([courseTrace("busy.jsonl", judged(run, UNANSWERED))]);
  await page.locator(".failures").waitFor();
  assert.match((await page.locator(".headline").textContent()) ?? "", /^The machine was busy/);
  await saveScreenshot(page, "trace-busy");
});

test("message arrows are labelled and clickable, and roles are inferred from messages", { skip }, async () => {
  const run = elected().event({ type: "partition", at: 2, groups: [REPLICAS.slice(0, 2), REPLICAS.slice(2)] });
  run.replicate(3, "0002", ["0003", "0004"], { term: 2 });
  // The runner wrongly records 0000 as a follower, because it tracks only the majority's leader.
  run.event({ type: "state", at: 3.1, replica: "0000", role: "follower" });
  run.peer(4, "0000", "0001", { more: { leaderCommit: 24, entries: [{ term: 1, key: "K", value: "v" }] } });
  const { page, errors } = await open([courseTrace("fields.jsonl", judged(run))], "from=3900&to=4100");
  await page.getByText("Passed").waitFor();
  const label = (await paintingAt(page, LAPTOP)).texts.find(({ text }) => text === "append");
  assert.ok(label !== undefined);
  await page.locator(".timeline canvas").click({ position: { x: label.x - 5, y: label.y } });
  await page.getByRole("heading", { name: "append from 0000 to 0001" }).waitFor();
  assert.equal(await page.locator(".message dl > div", { hasText: "leaderCommit" }).locator("dd").textContent(), "24");
  for (const name of ["0000 leads term 1", "0002 leads term 2", "0003 follower, term 2"]) {
    await page.getByRole("button", { name }).waitFor();
  }
  await saveScreenshot(page, "trace-message");
  await assertAccessible(page);
  assert.deepEqual(errors, []);
});

test("with seven lanes, the diagnosis is visible without scrolling, and spare machines are marked as non-members", {
  skip,
}, async () => {
  const replicas = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"];
  const membership = { voters: replicas.slice(0, 5) };
  const log = [{ kind: "append", entries: [{ index: 1, term: 1, text: "k=1" }] }];
  const events = [
    {
      type: "run",
      at: 0,
      format: TRACE_FORMAT,
      version: TRACE_VERSION,
      producer: "keelson simulator",
      name: "spares",
      seed: "1",
      replicas,
      clients: [],
    },
    ...replicas.map((replica) => ({ type: "state", at: 0, replica, role: "follower", term: 1, membership, log })),
    { type: "state", at: 10, replica: "n1", role: "leader" },
    { type: "state", at: 20, replica: "n1", membership: { ...membership, learners: ["n6", "n7"] } },
    { type: "state", at: 30, replica: "n1", membership: { ...membership, learners: ["n6"] } },
    { type: "state", at: 40, replica: "n2", role: "leader" },
    { type: "violation", at: 40, rule: "R1 election safety", detail: "n1 and n2 lead term 1", replica: "n2" },
  ];
  const file = path.join(directory, "spares.jsonl");
  writeFileSync(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
  const { page, errors } = await open([file]);
  await title(page, plainText(story(recordingIn(file))?.title ?? []));
  await paintingAt(page, LAPTOP);
  await assertOnFirstScreen(page, ".steps li, .advice, .lane-label");
  await page.getByText("5 to 7 members").waitFor();
  await page.getByRole("button", { name: "n7 not a member" }).waitFor();
  assert.equal(await page.locator(".lane-label").count(), 7);
  await saveScreenshot(page, "trace-spares");
  assert.deepEqual(errors, []);
});

test("apps and services have lanes without Raft state, and a failed test shows its faults", { skip }, async () => {
  const file = path.join(directory, "apps.jsonl");
  const trace = new TraceFile(file);
  await runSeed({ seed: 1, trace: (event) => trace.write(event) }, async (run) => {
    const books = run.service("books", { last: () => 7 });
    run.app("idle", () => undefined);
    run.app("w1", async ({ client }) => {
      await client.put("last", `${await books.last()}`);
      throw new Error("unexpected: [7]");
    });
    run.inflict({ kind: "pause", target: "idle", ms: 5000 });
    await run.sleep(5000);
  });
  trace.close();
  const { page, errors } = await open([file]);
  await page.getByText("Error in w1").waitFor();
  for (const name of ["books service", "idle app, paused", "w1 app"])
    await page.getByRole("button", { name, exact: true }).waitFor();
  const text = (await page.locator("body").textContent()) ?? "";
  assert.match(text, /pause idle for 5000 ms.*Error: unexpected: \[7\]/s);
  assert.doesNotMatch(text, /not a member|log unknown|0 operations/);
  await saveScreenshot(page, "trace-apps");
  assert.deepEqual(errors, []);
});

test("`keelson trace html` writes a self-contained page that can be saved again", { skip }, async () => {
  const saved = path.join(directory, "saved.html");
  assert.equal((await runKeelson(["trace", "html", packed, "-o", saved])).status, 0);
  const page = await newPage();
  const asked: string[] = [];
  page.on("request", (request) => asked.push(request.url()));
  const address = pathToFileURL(saved).href;
  await page.goto(address);
  await title(page, WHOLE);
  assert.deepEqual(asked, [address]);
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Save as HTML").click()]);
  const again = path.join(directory, "again.html");
  await download.saveAs(again);
  await page.goto(pathToFileURL(again).href);
  await title(page, WHOLE);
});

test("`keelson check --html` writes a page that shows the non-linearizable operation", { skip }, async () => {
  const history = path.join(directory, "history.jsonl");
  const calls = [
    { process: "<b>a</b>", f: "write", value: 1, call: 0, return: 4 },
    { process: "b", f: "write", value: 2, call: 1, return: 3 },
    { process: "c", f: "write", value: 3, call: 2 },
    { process: "b", f: "read", output: 7, call: 5.12345678901234, return: 6 },
  ];
  writeFileSync(history, calls.map((call) => JSON.stringify(call)).join("\n"));
  const saved = path.join(directory, "violation.html");
  assert.equal((await runKeelson(["check", history, "--html", saved])).status, 1);
  const page = await newPage({ viewport: { width: 1440, height: 900 } });
  const asked: string[] = [];
  page.on("request", (request) => asked.push(request.url()));
  await page.goto(pathToFileURL(saved).href);
  await title(page, "read() -> 7 by b cannot be linearized");
  await page.getByText("No order that respects real time lets read() -> 7 take effect").waitFor();
  await page.getByText("Called at 5.123, returned at 6, line 4.").waitFor();
  await page.getByText("No operation ever wrote 7.").waitFor();
  await assertAccessible(page);
  await saveScreenshot(page, "trace-violation");
  await page.keyboard.press("ArrowLeft");
  await page.getByText(/Called at 2, line 3\. Its outcome is unknown/).waitFor();
  await page.getByRole("region", { name: "Operations" }).getByText("write(1)").click();
  await page.getByRole("heading", { name: "write(1) by <b>a</b>" }).waitFor();
  assert.deepEqual(asked, [pathToFileURL(saved).href]);
});

test("the violation page opens at its headline, and shows a failed write and other failing keys", {
  skip,
}, async () => {
  const history = path.join(directory, "crowd.jsonl");
  const long = (middle: number): string => `${"x".repeat(100)}${middle}${"x".repeat(100)}`;
  const calls = [
    ...Array.from({ length: 24 }, (_, at) => ({
      process: at,
      f: "put",
      key: "a",
      value: long(at % 9),
      call: at,
      return: at + 30,
    })),
    { process: 3, f: "put", key: "a", value: long(9), call: 60, return: 61, outcome: "fail" },
    { process: 24, f: "get", key: "a", output: long(9), call: 62, return: 63 },
    ...Array.from({ length: 30 }, (_, at) => ({
      process: 0,
      f: "get",
      key: "b",
      output: "v",
      call: 70 + at,
      return: 70.5 + at,
    })),
  ];
  writeFileSync(history, calls.map((call) => JSON.stringify(call)).join("\n"));
  const saved = path.join(directory, "crowd.html");
  assert.equal((await runKeelson(["check", history, "--html", saved])).status, 1);
  const page = await newPage({ viewport: LAPTOP });
  await page.goto(pathToFileURL(saved).href);
  await title(page, /by process 24 cannot be linearized/);
  assert.equal(await page.evaluate("scrollY"), 0);
  await assertOnFirstScreen(page, '[data-state="misfit"]');
  assert.match(
    (await page.locator(".headline").textContent()) ?? "",
    /by 3 \(line 25\) is recorded as failed.*Also not linearizable: key "b"/,
  );
  const labels = await page.locator(".operation span").allTextContents();
  assert.equal(new Set(labels.filter((label) => label.startsWith('put("a"'))).size, 9);
  assert.equal(labels.filter((label) => label.endsWith("failed")).length, 1);
  await saveScreenshot(page, "trace-violation-crowd");
});

test("the page of `keelson check --html` says if a limit ended the search for the operation", { skip }, async () => {
  const history = path.join(directory, "long.jsonl");
  const calls = Array.from({ length: 200 }, (_, at) => {
    const operation = at === 150 ? { f: "read", output: -1 } : { f: "write", value: at };
    return JSON.stringify({ process: "a", call: 2 * at, return: 2 * at + 1, ...operation });
  });
  writeFileSync(history, calls.join("\n"));
  const saved = path.join(directory, "not-located.html");
  assert.equal((await runKeelson(["check", history, "--step-limit", "10", "--html", saved])).status, 1);
  const page = await newPage();
  await page.goto(pathToFileURL(saved).href);
  await title(page, "The history is not linearizable");
  await page.getByText("The faulty operation was not located within 10 model steps.").waitFor();
  await assertAccessible(page);
});

test("`keelson trace view` prints a URL that shows the file", { skip }, async () => {
  await using command = new RunningProgram(KEELSON, ["trace", "view", "--no-open", plain]);
  await command.prints(/http:\S+\s/, { on: "stderr" });
  const page = await newPage();
  await page.goto(/http:\S+/.exec(command.stderr)?.[0] ?? "");
  await title(page, WHOLE);
});

/** Opens the trace of a script that uses `keelson/testing`. */
function openReplay(script: string, seed = 1): ReturnType<typeof open> {
  const cwd = temporaryDirectory();
  spawnSync(process.execPath, ["-e", script], { cwd, env: { KEELSON_SEED: String(seed) } });
  return open(readdirSync(cwd).map((file) => path.join(cwd, file)));
}

test("the app view opens on the key named in the error, or says that no key is named", { skip }, async () => {
  const failingWith = (message: string): string => `
    const { simulate } = await import("${import.meta.resolve("../../src/testing/index.ts")}");
    await simulate({}, async (sim) => {
      sim.app("web", ({ client }) => setInterval(() => client.put("sessions/7", "ada"), 100));
      sim.app("logout", ({ client }) => setTimeout(() => client.delete("sessions/7"), 550));
      sim.app("monitor", ({ client }) => setInterval(() => client.getKey("health"), 100));
      await sim.sleep(3000);
      throw new Error("${message}");
    });`;
  const { page: named } = await openReplay(failingWith("sessions/7 exists"));
  await named.getByText('delete "sessions/7"').waitFor();
  assert.deepEqual(await named.locator("thead th").allTextContents(), ["time", "logout", "web", "test and cluster"]);
  const { page: unnamed } = await openReplay(failingWith("it is wrong"));
  await unnamed.getByText("The error message mentions no key").waitFor();
  assert.equal(await unnamed.locator("[data-reported]").count(), 1);
});

for (const [name, ...shown] of [
  ["lost-job", /delete "queued\/.*deleted 1.*lost-job\.ts:24/s, /crashes/],
  ["check-then-act", /put "(addresses[^"]+)".*put "\1"/s],
  ["deposed-leader", /holds "controller".*holds "controller"/s, /has lost "controller"/],
] as const) {
  test(`the app view shows the bug in ${name} without scrolling`, { skip }, async () => {
    const program = PROGRAMS.find((each) => each.name === name) ?? assert.fail(name);
    const { value: seed } = await failingSeeds(program, SEEDS_MAX).next();
    const script = `const { simulate } = await import("${import.meta.resolve("../../src/testing/index.ts")}");
      const { scenario } = await import("${import.meta.resolve(`../testing/programs/${name}.ts`)}");
      await simulate({}, (sim) => scenario(sim, false));`;
    const { page, errors } = await openReplay(script, seed);
    const table = page.locator(".program-steps");
    for (const pattern of shown) assert.match(String(await table.textContent()), pattern);
    const { y = 0, height = Infinity } = (await table.boundingBox()) ?? {};
    assert.ok(y + height <= 900, `the table ends at ${y + height} px`);
    assert.equal((await page.locator("[data-holds]").count()) > 0, name === "deposed-leader");
    await saveScreenshot(page, `program-${name}`);
    await assertAccessible(page);

    await page.getByRole("button", { name: "more" }).last().click();
    await page.locator("tbody tr:not([data-reported], .gap)").first().waitFor();
    await page.getByRole("button", { name: "Show members and messages" }).click();
    await page.getByRole("button", { name: "Show the apps" }).waitFor();
    assert.deepEqual(errors, []);
  });
}
