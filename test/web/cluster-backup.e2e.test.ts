// Tests the web UI's backup: its progress, its cancellation, and its failures.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { Download, Page } from "playwright-core";
import { Client } from "../../src/client/index.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { assertAccessible, skip } from "./browser.ts";
import { button, editKey, startWritableCluster, storedBytes, useWebUi, valueField } from "./cluster-ui.ts";

const MEGABYTES = 20;

const openUi = useWebUi();

async function startBackup(page: Page): Promise<void> {
  await button(page, "Back up").click();
  await button(page, "Download").click();
}

/** A restore checks the hash at the end of the file. */
async function assertRestorable(download: Download): Promise<void> {
  const dataDirectory = path.join(temporaryDirectory(), "restored");
  const { status, stderr } = await runKeelson([
    "snapshot",
    "restore",
    await download.path(),
    `--data-dir=${dataDirectory}`,
  ]);
  assert.equal(status, 0, stderr);
}

function downloadsOf(page: Page): readonly Download[] {
  const downloads: Download[] = [];
  page.on("download", (download) => downloads.push(download));
  return downloads;
}

test("a backup shows its progress, leaves the page usable, and can be cancelled", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  for (let number = 0; number < MEGABYTES; number++) await client.put(`large/${number}`, randomBytes(1_000_000));
  await client.put("small", "old");
  const page = await openUi(cluster.member(0));
  const downloads = downloadsOf(page);
  await page.getByRole("searchbox").fill("small");
  const devTools = await page.context().newCDPSession(page);
  const limitDownloads = (downloadThroughput: number) =>
    devTools.send("Network.emulateNetworkConditions", {
      offline: false,
      latency: 0,
      uploadThroughput: -1,
      downloadThroughput,
    });
  await devTools.send("Network.enable");
  await limitDownloads(100_000);
  await startBackup(page);
  await page.getByText(/^\d+ KB of \d+ MB received$/).waitFor();
  await assertAccessible(page);
  await editKey(page, "small");
  await valueField(page).fill("during the backup");
  await button(page, "Save").click();
  await valueField(page).waitFor({ state: "detached" });
  assert.equal(await storedBytes(client, "small"), "during the backup");
  await Promise.all([
    page.waitForEvent("requestfailed", (request) => request.url().endsWith("/snapshot")),
    button(page, "Cancel").click(),
  ]);

  await limitDownloads(-1);
  const [download] = await Promise.all([page.waitForEvent("download"), startBackup(page)]);
  assert.ok(statSync(await download.path()).size > MEGABYTES * 1_000_000);
  await assertRestorable(download);
  assert.equal(downloads.length, 1);
});

test("a backup whose response ends early is reported as failed", { skip }, async () => {
  await using cluster = await startWritableCluster();
  const page = await openUi(cluster.member(0));
  await page.route("**/v3/maintenance/snapshot", async (route) => {
    const lines = (await (await route.fetch()).text()).trimEnd().split("\n");
    await route.fulfill({ body: `${lines.slice(0, -1).join("\n")}\n` });
  });
  await startBackup(page);
  await page.getByText("The backup failed, and no file was saved: the response is incomplete").waitFor();
});

test("a backup of a member without a quorum comes with a warning", { skip }, async () => {
  await using cluster = await startWritableCluster(2);
  const page = await openUi(cluster.member(0));
  await cluster.member(1).kill();
  await button(page, "Back up").click();
  await page.getByRole("dialog").getByText("m1 cannot reach a quorum, so this backup may be missing").waitFor();
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download").click()]);
  await assertRestorable(download);
});
