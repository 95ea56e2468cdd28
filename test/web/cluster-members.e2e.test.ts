// Tests what the web UI says before and after a membership change.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Client } from "../../src/client/index.ts";
import { eventually } from "../support/eventually.ts";
import { skip } from "./browser.ts";
import { button, finishDialog, startWritableCluster, useWebUi } from "./cluster-ui.ts";

const openUi = useWebUi();

async function chooseRemoval(page: Page, name: string): Promise<void> {
  await page.locator(".members tbody").getByRole("button", { name }).click();
  await page.getByRole("radio", { name: /Remove this member/ }).check();
}

function toleranceIs(page: Page, row: string): Promise<void> {
  return page.getByRole("row", { name: row, exact: true }).waitFor();
}

test("the membership dialogs count only the members that are up", { skip }, async () => {
  await using cluster = await startWritableCluster(4);
  const page = await openUi(cluster.member(0));
  await cluster.member(3).kill();
  await chooseRemoval(page, "m3");
  await toleranceIs(page, "Now 4 voting members, 3 up tolerates no failures");
  await toleranceIs(page, "Afterwards 3 voting members, 2 up tolerates no failures");
  await finishDialog(page, "Cancel");
  await chooseRemoval(page, "m4");
  await toleranceIs(page, "Afterwards 3 voting members, 3 up tolerates one failure");
  await finishDialog(page, "Cancel");

  await button(page, "Add a member").click();
  await page.getByRole("textbox", { name: /peer URL/ }).fill("127.0.0.1:2380");
  await page.getByText("The URL must begin with http:// or https://").waitFor();
  await page.getByRole("checkbox", { name: /learner/ }).uncheck();
  await toleranceIs(page, "Afterwards 5 voting members, 3 up tolerates no failures");
  await toleranceIs(page, "Once it is running 5 voting members, 4 up tolerates one failure");

  // As the dialog says, one more failure stops writes.
  await cluster.member(2).kill();
  await toleranceIs(page, "Now 4 voting members, 2 up no quorum: writes stop");
  await using client = new Client({ endpoints: [cluster.member(0).clientUrl], requestTimeoutMs: 2000 });
  await assert.rejects(client.put("key", ""), { code: /unavailable|deadline-exceeded/ });
});

test("the page warns before its own member is removed, and says so afterwards", { skip }, async () => {
  await using cluster = await startWritableCluster(3);
  const serving = cluster.member(0);
  serving.reportsExit = false;
  await using client = new Client({ endpoints: cluster.clientUrls.slice(1) });
  const page = await openUi(serving);
  await chooseRemoval(page, "m1");
  await page.getByText("m1 serves this page, which stops working when m1 is removed.").waitFor();
  // The cluster rejects membership changes for a few seconds after an election.
  await eventually("the removal is accepted", async () => {
    const [response] = await Promise.all([page.waitForResponse("**/member/remove"), button(page, "Remove m1").click()]);
    return response.ok();
  });
  await page.getByRole("heading", { name: /which served this page, was removed from the cluster/ }).waitFor();
  assert.deepEqual(await page.locator(".members .name").allTextContents(), ["m2", "m3"]);
  assert.deepEqual((await client.cluster.members()).map(({ name }) => name).sort(), ["m2", "m3"]);
  await page.getByRole("link", { name: "Ask m2 instead" }).click();
  await page.getByRole("heading", { name: /^Both members are up/ }).waitFor();
});
