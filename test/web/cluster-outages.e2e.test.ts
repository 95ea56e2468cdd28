// Tests that the web UI marks outdated information while its member is away, and catches up afterwards.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Client } from "../../src/client/index.ts";
import { eventually } from "../support/eventually.ts";
import { assertAccessible, skip } from "./browser.ts";
import { button, startWritableCluster, useWebUi } from "./cluster-ui.ts";

const openUi = useWebUi();

/** Resolves when the member has created the watch. */
async function watchAllKeys(page: Page): Promise<void> {
  await Promise.all([page.waitForResponse("**/v3/watch"), button(page, "Watch all keys").click()]);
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

test("a search that failed is repeated when the member returns with the same revision", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("wanted", "");
  const page = await openUi(cluster.member(0));
  await button(page, "wanted").waitFor();
  await cluster.member(0).kill();
  await page.getByRole("searchbox").fill("want");
  await page.locator(".keys td", { hasText: "this member is not responding" }).waitFor();
  await cluster.startMembers();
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
