// Tests that the trace viewer and the playground show the true voters, previous leader and durations.
// test/lab/explain/truth.sim.test.ts checks the same sentences on random runs.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { after, test } from "node:test";
import type { Page } from "playwright-core";
import { type ServedSite, serveSite } from "../../src/cli/site/index.ts";
import { defaultSettings, runScenario, type Scenario } from "../../src/lab/simulator/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import { observe } from "../lab/explain/truth/observed-world.ts";
import { scenarioOfLink } from "../lab/explain/truth/playground-runs.ts";
import { searchSeeds } from "../support/seed-range.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { saveScreenshot, skip, useBrowser, useBuiltSite } from "./browser.ts";

const playground = `${useBuiltSite()}index.html`;
const newPage = useBrowser();
const sites: ServedSite[] = [];
after(async () => {
  for (const site of sites) await site.close();
});

const NODES = ["n1", "n2", "n3", "n4", "n5"];

/** n1 gets the vote of n2, rejects a client's request, and gets the vote of n3 only after asking again. */
const REPEATED_REQUEST: Scenario = {
  seed: "1",
  settings: { ...defaultSettings, nodes: NODES, voters: NODES, safetyMs: 450 },
  liveness: false,
  decisions: [
    { at: 10, type: "campaign", node: "n1" },
    ...["n3", "n4", "n5"].map((to) => ({ type: "message", link: `n1>${to}`, n: 2, arrivesAfter: [] }) as const),
    { at: 100, type: "operation", client: "c1", node: "n1", request: { kind: "put", key: 0, value: "fig" } },
    { at: 350, type: "operation", client: "c2", node: "n1", request: { kind: "put", key: 1, value: "plum" } },
  ],
};

async function visit(url: string): Promise<Page> {
  const page = await newPage({ viewport: { width: 1440, height: 900 } });
  page.on("pageerror", (error) => assert.fail(String(error)));
  await page.goto(url);
  return page;
}

/** Opens the run in the trace viewer, at the first event that satisfies `isShown`. */
async function view(scenario: Scenario, isShown: (event: TraceEvent) => boolean): Promise<Page> {
  const events: TraceEvent[] = [];
  runScenario(scenario, (event) => events.push(event));
  const file = path.join(temporaryDirectory(), "run.jsonl");
  writeFileSync(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
  const fragment = `event=${events.findIndex(isShown) + 1}&from=0&to=${scenario.settings.safetyMs}`;
  const site = await serveSite({ page: "trace.html", files: [file], fragment });
  sites.push(site);
  return visit(site.url);
}

/** The steps of the explanation with this heading. */
async function stepsOf(page: Page, question: RegExp): Promise<readonly string[]> {
  const section = page.locator("section", { has: page.getByRole("heading", { level: 2, name: question }) }).last();
  await section.waitFor();
  return section.getByRole("listitem").allTextContents();
}

/** Operations are drawn on a canvas, so this moves the pointer up from its lower edge until the tooltip names one. */
async function clickOperation(page: Page, { text, atMs }: { text: string; atMs: number }): Promise<void> {
  const box = await page.locator(".timeline canvas").boundingBox();
  assert.ok(box);
  const x = box.x + (box.width * atMs) / REPEATED_REQUEST.settings.safetyMs;
  for (let y = box.y + box.height; y > box.y; y -= 5) {
    await page.mouse.move(x, y);
    await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))");
    if (await page.locator(".hint", { hasText: text }).isVisible()) return page.mouse.click(x, y);
  }
  assert.fail(`the timeline does not show ${text} at ${atMs} ms`);
}

test("the viewer counts the votes from before a repeated request", { skip }, async () => {
  const page = await view(REPEATED_REQUEST, (event) => event.type === "state" && event.role === "leader");
  const [votes] = await stepsOf(page, /Why does n1 lead/);
  await saveScreenshot(page, "explanation-votes");
  assert.equal(votes, "0.260 n2 and n3 voted for it: 3 of 5 votes, including its own");
});

test("the viewer shows a duration that is the difference of the times beside it", { skip }, async () => {
  const page = await view(REPEATED_REQUEST, (event) => event.type === "client-return" && event.client === "c2");
  await page.getByRole("heading", { level: 1, name: /n1 leads/ }).waitFor();
  await clickOperation(page, { text: "c2", atMs: 360 });
  const steps = await stepsOf(page, /Why did put k1=plum/);
  await saveScreenshot(page, "explanation-duration");
  assert.deepEqual(
    [steps.at(0), steps.at(-1)],
    ["0.365 n1 answered, 15 ms after the request", "0.350 c2 sent the request"],
  );
});

test("the playground blames a re-election on the same member's earlier leadership", { skip }, async () => {
  const terms1And2 = "campaign:a3@100,lead:a3:a1@500,crash:a3@1000";
  // The write leaves a4 and a5 behind, so that they cannot win.
  const term3 = "cut:a1+a2@1500,put:a1:k0:x@1510,heal:all@3000,campaign:a1@3000";
  const page = await visit(`${playground}#seed=1&at=4000&do=${terms1And2},${term3}`);
  await page.getByRole("heading", { level: 1, name: /a1 leads/ }).waitFor();
  await page.keyboard.press("Shift+E");
  await page.getByRole("heading", { level: 1, name: /a1 wins the election for term 3/ }).waitFor();
  const steps = await stepsOf(page, /Why does a1 lead/);
  await saveScreenshot(page, "explanation-previous-leader");
  assert.match(steps.at(-1) ?? "", /^a1, the leader of term 2, was cut off at 1\.500 s and stepped down at /);
  assert.equal(await page.getByText("the leader of term 1").count(), 0);
});

test("the playground measures the silence of a leader that then votes for its successor", { skip }, async () => {
  const linkOf = (seed: number) =>
    `#seed=${seed}&members=3&at=4000&do=campaign:a1@100,cut:a1@1000,cut:a2@1000,heal:all@2500`;
  let silenceMs = 0;
  const seed = await searchSeeds("another member times out first after the partition", 50, async (each) => {
    const { facts } = observe(await scenarioOfLink(linkOf(each)));
    const winner = facts.victories[1];
    const timeout = facts.timeouts.findLast(({ id, event }) => id === winner?.id && event < winner.event);
    const heard = facts.arrivals.findLast(
      ({ from, message, at }) => from === "a1" && message.to === timeout?.id && at < timeout.at,
    );
    if (timeout === undefined || heard?.message.type !== "AppendEntries") return false;
    silenceMs = Math.round(timeout.at) - Math.round(heard.at);
    return true;
  });
  const page = await visit(`${playground}${linkOf(seed)}`);
  await page.getByRole("heading", { level: 1, name: /a[23] leads/ }).waitFor();
  const steps = await stepsOf(page, /Why does a[23] lead/);
  await saveScreenshot(page, "explanation-silence");
  assert.equal(
    steps.find((step) => step.includes("timer")),
    `its election timer fired: it had heard nothing from a1 for ${(silenceMs / 1000).toFixed(3)} s`,
  );
});
