// Runs the main tasks of the pages in Debian's Firefox. All other browser tests use Chromium.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { buildSite } from "../../scripts/build-site.ts";
import { type ServedSite, serveSite } from "../../src/cli/site/index.ts";
import { Client } from "../../src/client/index.ts";
import { election } from "../../web/playground/lessons/election.ts";
import { DevProcess } from "../support/cluster/dev-process.ts";
import { ROOT } from "../support/repository.ts";
import { runKeelson } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { saveScreenshot } from "./browser.ts";
import { END_KEY, Firefox } from "./firefox.ts";

const skip = skipWithout("firefox-esr");
let cluster: DevProcess;
let site: ServedSite;
let firefox: Firefox;

before(async () => {
  if (skip !== false) return;
  await buildSite();
  cluster = await DevProcess.start();
  await cluster.prints("Ctrl-C stops");
  site = await serveSite({ page: "index.html", files: [] });
  firefox = await Firefox.launch();
});
after(() => Promise.all([firefox?.close(), site?.close(), cluster?.stop("SIGINT")]));

/** Selects the elements of a type that show a text. */
const showing = (tag: string, text: string): string => `//${tag}[contains(normalize-space(), "${text}")]`;
const clickButton = (label: string) =>
  firefox.click(`//button[not(@disabled)][.//text()[normalize-space() = "${label}"]]`);

/** Saves a screenshot, and asserts that the page has reported no errors. */
async function finish(name: string): Promise<void> {
  await saveScreenshot(firefox, `firefox-${name}`);
  assert.deepEqual(firefox.errors.splice(0), []);
}

test("Firefox: the web UI edits a key", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("greeting", "hello");
  await firefox.open(`${cluster.clientUrls[0]}/ui/`);
  await clickButton("greeting");
  await clickButton("Edit");
  await firefox.click(`${showing("label", "Value")}//textarea`);
  await firefox.type(`${END_KEY}, Zürich`);
  await clickButton("Save");
  // The new version reaches the page through a watch.
  await firefox.find(`${showing("li", "Zürich")}[starts-with(normalize-space(), "v2")]`);
  await firefox.find(`//*[@role="row" or self::tr][contains(., "greeting")][contains(., "Zürich")]`);
  assert.equal((await client.getKey("greeting"))?.text, "hello, Zürich");
  await finish("edit");
});

test("Firefox: the web UI downloads a backup that can be restored", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("precious", "must be in the backup");
  await firefox.open(`${cluster.clientUrls[0]}/ui/`);
  await firefox.find(showing("button", "precious"));
  await clickButton("Back up");
  await clickButton("Download");
  const file = await firefox.download();
  assert.match(path.basename(file), /^m1-\d+\.db$/);
  assert.ok(readFileSync(file).includes("must be in the backup"));
  // A restore checks the hash at the end of the file.
  const restored = path.join(temporaryDirectory(), "restored");
  const { status, stderr } = await runKeelson(["snapshot", "restore", file, `--data-dir=${restored}`]);
  assert.equal(status, 0, stderr);
  await finish("backup");
});

test("Firefox: the viewer opens a compressed trace, and explains an election", { skip }, async () => {
  await firefox.open(new URL("trace.html", site.url).href);
  await firefox.chooseFile(path.join(ROOT, "test/lab/explain/traces/elections.jsonl.gz"));
  await firefox.find(showing("h1", "elections won in 27 s"));
  await firefox.type("e");
  await firefox.find(showing("h1", "wins the election for term 1"));
  await firefox.find(showing("li", "voted for it: 3 of 5 votes"));
  await finish("trace");
});

test("Firefox: a lesson of the playground can be completed", { skip }, async () => {
  await firefox.open(site.url);
  await firefox.click(showing("button", "Start lesson 1"));
  for (const [index, { question, answers, correct }] of election.questions.entries()) {
    if (index > 0) await clickButton("Next question");
    await firefox.find(showing("h1", question));
    await clickButton(answers[correct] ?? "");
    await firefox.find(showing("p", "Correct."));
  }
  await firefox.find(showing("button", "Next lesson"));
  await finish("lesson");
});
