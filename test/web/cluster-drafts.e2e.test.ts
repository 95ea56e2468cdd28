// Tests that the web UI reports the outcome of every write, and never loses a draft.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { assertAccessible, skip } from "./browser.ts";
import {
  button,
  editKey,
  finishDialog,
  startWritableCluster,
  storedBytes,
  useWebUi,
  valueField,
} from "./cluster-ui.ts";

const openUi = useWebUi();

test("a pending save is visible, and its dialog stays open until the outcome is known", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("slow", "old");
  const page = await openUi(cluster.member(0));
  const released = Promise.withResolvers<void>();
  await page.route("**/v3/kv/txn", (route) => released.promise.then(() => route.continue()));
  await editKey(page, "slow");
  await valueField(page).fill("new");
  await button(page, "Save").click();
  const pending = page.getByRole("status").filter({ hasText: "The request is pending" });
  await pending.waitFor();
  assert.ok(await button(page, "Cancel").isDisabled());
  for (let presses = 0; presses < 3; presses++) await page.keyboard.press("Escape");
  await pending.waitFor();
  assert.ok(!(await valueField(page).isEditable()), "text typed now would be lost when the dialog closes");
  assert.equal(await storedBytes(client, "slow"), "old");
  released.resolve();
  await page.locator("dialog").waitFor({ state: "detached" });
  assert.equal(await storedBytes(client, "slow"), "new");
});

test("a save without a response is indeterminate, and its retry finds the value", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("unknown", "old");
  const page = await openUi(cluster.member(0));
  const indeterminate = page.getByRole("alert").filter({ hasText: "indeterminate" });
  await editKey(page, "unknown");
  await valueField(page).fill("new");
  // The member applies the write, and its response never arrives.
  await page.route("**/v3/kv/txn", (route) => route.fetch(), { times: 1 });
  await button(page, "Save").click();
  await indeterminate.waitFor();
  assert.equal(await storedBytes(client, "unknown"), "new");
  await button(page, "Save").click();
  await page.getByText("possibly because an earlier attempt succeeded").waitFor();
  await page.route("**/v3/kv/txn", (route) => route.fulfill({ status: 504, body: "Gateway Timeout" }));
  await button(page, "Save").click();
  await indeterminate.waitFor();
  assert.equal((await client.getKey("unknown"))?.version, 2);
});

test("a conflict shows the other value, and only that value can be overwritten", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("shared", "old");
  const page = await openUi(cluster.member(0));
  const conflictsWith = async (value: string, label: string): Promise<void> => {
    await client.put("shared", value);
    await button(page.getByRole("dialog"), label).click();
    await page.locator(".conflict pre", { hasText: value }).waitFor();
    assert.equal(await storedBytes(client, "shared"), value);
  };
  await editKey(page, "shared");
  await valueField(page).fill("mine");
  await conflictsWith("theirs", "Save");
  await assertAccessible(page);
  await conflictsWith("newer", "Overwrite");
  await finishDialog(page, "Overwrite");
  assert.equal(await storedBytes(client, "shared"), "mine");

  await button(page, "New key").click();
  await page.getByRole("textbox", { name: "Key" }).fill("shared");
  await valueField(page).fill("created");
  await conflictsWith("existing", "Create");
  await finishDialog(page, "Overwrite");
  assert.equal(await storedBytes(client, "shared"), "created");

  await button(page, "Delete").click();
  await conflictsWith("wanted", "Delete");
  await finishDialog(page, "Delete anyway");
  assert.equal(await storedBytes(client, "shared"), undefined);
});

test("Back closes the key, but keeps an open draft, and Escape and a reload ask first", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("opened", "old");
  const page = await openUi(cluster.member(0));
  const noKey = page.getByRole("heading", { name: "No key is selected" });
  await button(page, "opened").click();
  await button(page, "Edit").waitFor();
  await page.goBack();
  await noKey.waitFor();

  await editKey(page, "opened");
  await valueField(page).fill("draft");
  await page.goBack();
  page.once("dialog", (confirmation) => confirmation.dismiss());
  await Promise.all([page.waitForEvent("dialog"), page.keyboard.press("Escape")]);
  await valueField(page).waitFor();
  const question = page.waitForEvent("dialog");
  await page.evaluate("setTimeout(() => location.reload())");
  await (await question).dismiss();
  await finishDialog(page, "Save");
  assert.equal(await storedBytes(client, "opened"), "draft");
  await noKey.waitFor();

  await button(page, "New key").click();
  await page.keyboard.type("only a name");
  page.once("dialog", (confirmation) => confirmation.accept());
  await Promise.all([page.waitForEvent("dialog"), page.keyboard.press("Escape")]);
  await page.locator("dialog").waitFor({ state: "detached" });
});
