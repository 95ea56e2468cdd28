// Tests that the web UI marks outdated information while its member is away, and catches up afterwards.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Client } from "../../src/client/index.ts";
import { eventually } from "../support/eventually.ts";
import { assertAccessible, skip } from "./browser.ts";
import { button, finishDialog, startWritableCluster, useWebUi } from "./cluster-ui.ts";

const openUi = useWebUi();

/** Resolves when the member has created the watch. */
async function watchAllKeys(page: Page): Promise<void> {
  await Promise.all([page.waitForResponse("**/v3/watch"), button(page, "Watch all keys").click()]);
}

/** Headless browsers never hide a tab, so this does what they would. */
async function setHidden(page: Page, value: boolean): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, "hidden", { value: ${value}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));`);
}

/** The keys of the listed changes, oldest first, once the change of `lastKey` is listed. */
async function watchedKeys(page: Page, lastKey: string): Promise<readonly string[]> {
  const keys = page.locator(".events code");
  await keys.filter({ hasText: lastKey }).waitFor();
  return (await keys.allTextContents()).reverse();
}

test("a killed serving leader is not shown as current, and the watch resumes without a gap", { skip }, async () => {
  await using cluster = await startWritableCluster(3);
  const serving = cluster.member(await cluster.leader());
  await using client = new Client({ endpoints: cluster.clientUrls.filter((url) => url !== serving.clientUrl) });
  const page = await openUi(serving);
  await watchAllKeys(page);
  await client.put("before", "");
  await watchedKeys(page, "before");

  await serving.kill();
  await page.getByRole("heading", { name: `${serving.name}, which serves this page, is not responding.` }).waitFor();
  assert.doesNotMatch((await page.locator(".members tbody").textContent()) ?? "", /up to date|leads|follower/);
  await page.getByText("This list may be out of date").waitFor();
  await page.getByText("The watch is interrupted").waitFor();
  await assertAccessible(page);
  await eventually("a new leader serves reads", () => client.getKey("before"));
  await client.put("during", "");

  await cluster.startMembers([serving]);
  await client.put("after", "");
  assert.deepEqual(await watchedKeys(page, "after"), ["before", "during", "after"]);
  await page.locator(".keys").getByRole("button", { name: "during" }).waitFor();
  await page.locator(".data .problem").first().waitFor({ state: "detached" });
});

test("leader changes that no page has seen are reported as the living members recorded them", { skip }, async () => {
  await using cluster = await startWritableCluster(3);
  const first = await cluster.leader();
  const [serving, second] = [cluster.member((first + 1) % 3), cluster.member((first + 2) % 3)];
  await using client = new Client({ endpoints: [cluster.member(first).clientUrl] });
  const page = await openUi(serving);
  await page.getByRole("heading", { name: /^All 3 members are up/ }).waitFor();
  await setHidden(page, true);
  const { id } = (await client.cluster.members()).find(({ name }) => name === second.name) ?? assert.fail();
  await client.maintenance.moveLeader(id);
  await client.put("key", "");
  const killedAt = performance.now();
  await second.kill();
  await cluster.leader();
  const outageMs = performance.now() - killedAt;
  await setHidden(page, false);
  const text = await page.getByText(`took over from ${second.name}`).innerText();
  const [, gap = 0, unit] = /no leader for ([\d.]+) (m?s)/.exec(text) ?? [];
  // The sentence rounds to 100 ms, and counts from the last heartbeat.
  assert.ok(Number(gap) * (unit === "s" ? 1000 : 1) <= outageMs + 1000, `${text} It took ${outageMs} ms.`);
});

test("the time for which a leader hung counts as time without a leader", { skip }, async () => {
  await using cluster = await startWritableCluster(3);
  const index = await cluster.leader();
  const [leader, serving] = [cluster.member(index), cluster.member((index + 1) % 3)];
  const page = await openUi(serving);
  await page.getByRole("heading", { name: /^All 3 members are up/ }).waitFor();
  leader.signal("SIGSTOP");
  try {
    const text = await page.getByText(`took over from ${leader.name}`).innerText();
    assert.match(text, /There was no leader for (?:[\d.]+ s|[5-9]\d\d ms)/);
  } finally {
    await leader.kill();
  }
});

test("hidden tabs leave the browser's six connections free, and catch up when they return", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("key", "old");
  const page = await openUi(cluster.member(0));
  await watchAllKeys(page);
  await setHidden(page, true);
  let tab = page;
  for (let count = 0; count < 6; count++) {
    [tab] = await Promise.all([page.waitForEvent("popup"), page.evaluate(`void open("./#key=${btoa("key")}")`)]);
    await tab.locator("pre", { hasText: "old" }).waitFor();
    await setHidden(tab, true);
  }
  await client.put("key", "new");
  await setHidden(tab, false);
  await tab.locator("pre", { hasText: "new" }).waitFor();
  await setHidden(page, false);
  assert.deepEqual(await watchedKeys(page, "key"), ["key"]);

  // The watch also catches up after one of its keys was open.
  await page.locator(".events button").click();
  await client.put("meanwhile", "");
  await button(page, "Close").click();
  assert.deepEqual(await watchedKeys(page, "meanwhile"), ["key", "meanwhile"]);
});

test("a search that failed is repeated when the member returns with the same revision", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("wanted", "");
  const page = await openUi(cluster.member(0));
  await button(page, "wanted").waitFor();
  await cluster.member(0).kill();
  await page.getByRole("searchbox").fill("want");
  await page.locator(".keys td", { hasText: "this member is not responding" }).waitFor();
  await button(page, "Open the last 30 s as a trace").click();
  await page.getByRole("dialog").getByText("this member is not responding").waitFor();
  await finishDialog(page, "Close");
  await cluster.startMembers();
  await button(page, "wanted").waitFor();

  // This is the response of a member that has not applied its log again yet.
  await page.route("**/v3/kv/range", (route) => route.fulfill({ json: { header: { revision: "1" } } }), { times: 1 });
  await page.getByRole("searchbox").fill("wan");
  await button(page, "wanted").waitFor({ state: "detached" });
  await button(page, "wanted").waitFor();
});

test("the watch says which revisions it missed after a compaction, or a loss of data", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  const page = await openUi(cluster.member(0));
  await watchAllKeys(page);
  await client.put("seen", "");
  await watchedKeys(page, "seen");

  await page.route("**/v3/watch", (route) => route.abort());
  await cluster.restart();
  await eventually("the client reconnects", () => client.getKey("seen"));
  for (const key of ["lost-3", "lost-4"]) await client.put(key, "");
  await client.delete("lost-3");
  await client.compact(5);
  await client.put("kept", "");
  await page.unroute("**/v3/watch");
  assert.deepEqual(await watchedKeys(page, "kept"), ["seen", "lost-3", "kept"]);
  await page.getByText("Changes in revisions 3 to 4 may have been missed").waitFor();

  await cluster.member(0).kill();
  rmSync(cluster.member(0).dataDir, { recursive: true });
  await cluster.startMembers();
  await page.getByText("The member is back at revision 1, so changes up to revision 6 are missed.").waitFor();
});
