// Tests that the pages and the commands name an intact file of another kind, with the command that opens it.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { serveSite } from "../../src/cli/site/index.ts";
import { defaultSettings } from "../../src/lab/simulator/index.ts";
import { formatScenarioFile } from "../../src/lab/simulator/scenario-file/index.ts";
import { TRACE_FORMAT, TRACE_VERSION } from "../../src/lab/trace/index.ts";
import { ROOT } from "../support/repository.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { assertAccessible, errorsOf, saveScreenshot, skip, useBrowser, useBuiltSite } from "./browser.ts";

const directory = temporaryDirectory();
const site = useBuiltSite();
const newPage = useBrowser();

function fileWith(name: string, content: string | Buffer): string {
  const file = path.join(directory, name);
  writeFileSync(file, content);
  return file;
}

function traceText(version: number): string {
  const run = { type: "run", at: 0, format: TRACE_FORMAT, version, producer: "test", name: "test", seed: "1" };
  return `${JSON.stringify({ ...run, replicas: ["n1"], clients: [] })}\n`;
}

const HISTORY = '{"process":"a","f":"write","value":1,"call":0,"return":1}\n';
const history = fileWith("stale.jsonl", HISTORY);
const trace = fileWith("run.jsonl.gz", gzipSync(traceText(TRACE_VERSION)));
const scenario = fileWith(
  "my run.scenario",
  formatScenarioFile(
    { scenario: { seed: "1", settings: defaultSettings, liveness: false, decisions: [] }, expect: "passes" },
    { keelson: "0.8.0", remarks: ["/".repeat(100)] },
  ),
);

test("the viewer names a file of another kind, and offers to choose another file", { skip }, async () => {
  const page = await newPage();
  const errors = errorsOf(page);
  await page.goto(`${site}trace.html`);
  for (const [file, expected] of [
    [scenario, /is a scenario, not a trace\. Open it with: keelson playground 'my run\.scenario'/],
    [fileWith("<b>.gz", gzipSync(HISTORY)), /^<b>\.gz is a history/],
    [path.join(ROOT, "examples/history.edn"), /history\.edn is a history/],
    [path.join(ROOT, "docs/pictures/playground-dark.png"), /is a PNG image, not a trace/],
    [path.join(ROOT, "package.json"), /is another kind of JSON file/],
    [fileWith("new.jsonl", traceText(TRACE_VERSION + 1)), /is a trace of a newer Keelson.*Upgrade Keelson/],
    [fileWith("headless.jsonl", '{"type":"heal","at":1}\n'), /its first line must be the run line/],
    [history, /^stale\.jsonl is a history, not a trace\. Check it with: keelson check stale\.jsonl --html /],
  ] as const) {
    await page.getByLabel("Trace files").setInputFiles(file);
    await page.getByRole("alert").filter({ hasText: expected }).waitFor();
    await page.getByRole("button", { name: "Choose a file" }).waitFor();
    assert.equal(await page.getByText(/corrupt/i).count(), file.includes("headless") ? 1 : 0, file);
  }
  await saveScreenshot(page, "trace-wrong-kind");
  await assertAccessible(page);
  assert.deepEqual(errors, []);
});

test("the viewer names the files of a course run, and the line of a replica's syntax error", { skip }, async () => {
  const replica = fileWith("kv.js", "let term = 0;\nlet role = = 0;\n");
  const [out, report] = [path.join(directory, "runs"), path.join(directory, "report.json")];
  const flags = ["--replica", `${process.execPath} ${replica}`, "--seed", "1", "--out", out];
  assert.equal((await runKeelson(["course", "simple-1", ...flags, "--report", `json=${report}`])).status, 1);
  const page = await newPage({ viewport: { width: 1280, height: 720 } });
  await page.goto(`${site}trace.html`);
  for (const [file, expected] of [
    [report, /is a report of keelson course.*keelson merge/],
    ["result.json", /is the result of a course run.*keelson trace view/],
    ["run.log", /is the log of a course run.*keelson course log/],
    ["0000.log", /is a log file/],
  ] as const) {
    await page.getByLabel("Trace files").setInputFiles(path.resolve(out, "simple-1-1", file));
    await page.getByRole("alert").filter({ hasText: expected }).waitFor();
  }
  await page.getByLabel("Trace files").setInputFiles(path.join(out, "simple-1-1/trace.jsonl"));
  await page
    .locator(".headline")
    .getByText(/SyntaxError: .* \(kv\.js, line 2\)/)
    .waitFor();
  await saveScreenshot(page, "trace-syntax-error");
});

test("the playground gives no verdict for a file that it cannot open", { skip }, async () => {
  const page = await newPage();
  for (const [file, expected] of [
    [path.join(directory, "gone.scenario"), "gone.scenario could not be loaded"],
    [trace, "run.jsonl.gz is a trace, not a scenario. Open it with: keelson trace view run.jsonl.gz"],
  ] as const) {
    const served = await serveSite({ page: "index.html", files: [file] });
    try {
      await page.goto(served.url);
      await page.getByText(expected).waitFor();
      await page.getByRole("heading", { name: "The run has not started" }).waitFor();
      assert.equal(await page.getByText("No rule broken").count(), 0);
    } finally {
      await served.close();
    }
  }
  await saveScreenshot(page, "playground-wrong-kind");
});

test("a playing playground pauses to name a file of another kind", { skip }, async () => {
  const page = await newPage();
  await page.goto(`${site}index.html`);
  await page.getByRole("button", { name: "Pause", exact: true }).waitFor();
  await page
    .locator("input[type=file]")
    .setInputFiles({ name: "h", mimeType: "text/plain", buffer: readFileSync(history) });
  await page.getByRole("button", { name: "Play", exact: true }).waitFor();
  await page.getByText("h is a history, not a scenario").waitFor();
});

test("the commands name a file of another kind, and exit with status 2", async () => {
  for (const [command, expected] of [
    [["playground", "--no-open", trace], /is a trace, not a scenario.*keelson trace view/],
    [["replay", history], /is a history, not a scenario.*keelson check/],
    [["trace", "view", "--no-open", history], /is a history, not a trace.*keelson check/],
    [["trace", "why", scenario], /is a scenario, not a trace.*keelson replay/],
    [["check", scenario], /is a scenario, not a history.*keelson playground/],
    [["merge", trace], /is a trace, not a report/],
  ] as const) {
    const { status, stderr } = await runKeelson([...command]);
    assert.match(stderr, expected);
    assert.equal(status, 2);
  }
});
