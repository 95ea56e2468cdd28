// Tests the layout of the web UI in projector mode, and with the sizes of a real deployment.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import type { Route } from "playwright-core";
import { Client } from "../../src/client/index.ts";
import type { ClusterStatus } from "../../src/server/ui/status.ts";
import { wipe } from "../support/cluster/auto-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { runKeelson } from "../support/run-program.ts";
import { saveScreenshot, skip } from "./browser.ts";
import { button, editKey, finishDialog, startWritableCluster, useWebUi, valueField } from "./cluster-ui.ts";

const SCREEN = { width: 1280, height: 720 };

const WINDOWS = [
  { width: 844, height: 390 },
  { width: 1024, height: 768 },
  { width: 1366, height: 650 },
  { width: 1920, height: 1080 },
];

/** Runs in the page, and lists the elements whose content is cut off or overflows, and the columns without room. */
const LAYOUT_FAULTS = `[
  ...[...document.querySelectorAll(\`html, .top-bar, .members, .members .name, .search, .search .quiet, .scroll,
    .keys .number, .history, .versions button > *\`)].filter((one) => one.scrollWidth > one.clientWidth + 1),
  ...[...document.querySelectorAll(".keys")].filter((one) => one.clientHeight < 240),
  ...[...document.querySelectorAll(".charts")].filter((one) => one.clientWidth < 300),
].map((one) => one.className || one.tagName)`;

const openUi = useWebUi();

test("no control is cut off in projector mode on a small screen", { skip }, async () => {
  await using cluster = await startWritableCluster(3);
  await using client = new Client({ endpoints: cluster.clientUrls });
  await Promise.all(Array.from({ length: 1000 }, (_, number) => client.put(`jobs/${number}`, "")));
  for (const burst of [10, 25]) await client.put("limits", JSON.stringify({ perMinute: 60, perHour: 600, burst }));
  const page = await openUi(cluster.member(0), { viewport: SCREEN });
  await button(page, "limits").click();
  await page.getByRole("slider").waitFor();
  await page.getByText(/^1,001 keys at revision/).waitFor();
  await page.keyboard.press("p");
  await saveScreenshot(page, "cluster-projector");
  for (const name of ["Add a member", "Open the last 30 s as a trace", "New key", "Close", "Edit", "Delete"]) {
    const control = button(page, name);
    const { x, y, width, height } = (await control.boundingBox()) ?? assert.fail(name);
    assert.ok(x + width <= SCREEN.width && y + height <= SCREEN.height, `${name} is on the screen`);
    assert.ok(await control.evaluate((element) => element.scrollWidth <= element.clientWidth), `${name} is whole`);
  }
});

async function keelson(...words: readonly string[]): Promise<void> {
  const { status, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
}

/** Repeats the member seven times, with Kubernetes names. Starting seven members would make this test several times slower. */
async function asSevenPods(route: Route): Promise<void> {
  const status: ClusterStatus = await (await route.fetch()).json();
  const members = Array.from({ length: 7 }, (_, place) => {
    const name = `keelson-production-${place}`;
    const clientUrls = [`http://${name}.keelson-production-headless.databases.svc.cluster.local:2379`];
    return { ...status.members[0], name, clientUrls, ...(place > 0 && { id: `${place}` }) };
  });
  await route.fulfill({ json: { ...status, members } });
}

test("16-digit revisions, Kubernetes names and seven members fit in every window", { skip }, async () => {
  await using cluster = await startWritableCluster();
  const member = cluster.member(0);
  const file = path.join(cluster.directory, "backup.db");
  await using client = new Client({ endpoints: cluster.clientUrls });
  await Promise.all(Array.from({ length: 1000 }, (_, number) => client.put("counter", `count ${number}`)));
  await Promise.all(Array.from({ length: 9 }, (_, number) => client.put(`service-${number}`, "running")));
  await keelson("snapshot", "save", file, `--endpoints=${cluster.endpoints}`);
  await wipe(member);
  await keelson("snapshot", "restore", file, ...member.flags, `--bump-revision=${1e15}`);
  await cluster.startMembers();
  const page = await openUi(member);
  await page.route("**/ui/figures*", asSevenPods);
  await page.getByRole("heading", { name: /^All 7 members are up/ }).waitFor();
  await editKey(page, "counter");
  await valueField(page).fill("after the restore");
  await finishDialog(page, "Save");
  await page.locator(".versions li", { hasText: /^v10011(,\d{3}){5}/ }).waitFor();
  await page.locator(".keys .number", { hasText: /^1(,\d{3}){5}$/ }).waitFor();
  const faults: string[] = [];
  for (const mode of ["normal", "projector"]) {
    for (const size of WINDOWS) {
      await page.setViewportSize(size);
      await eventually("the chart follows its column", () =>
        page.evaluate<boolean>(
          'document.querySelector("canvas").width === document.querySelector(".charts").clientWidth',
        ),
      );
      faults.push(...(await page.evaluate<string[]>(LAYOUT_FAULTS)).map((name) => `${mode} ${size.width}: ${name}`));
    }
    await page.keyboard.press("p");
  }
  await page.unrouteAll({ behavior: "ignoreErrors" });
  assert.deepEqual(faults, []);
});
