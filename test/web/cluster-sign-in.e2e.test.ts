// Tests the web UI when a token stops being valid, and when authentication is disabled.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Client } from "../../src/client/index.ts";
import type { Cluster } from "../support/cluster/cluster.ts";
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

const PASSWORD = "secret";

const openUi = useWebUi();

/** Creates the key "notes" and the administrators root and ann, and returns root's client. */
async function enableAuthentication({ clientUrls }: Cluster): Promise<Client> {
  await using client = new Client({ endpoints: clientUrls });
  await client.put("notes", "old");
  for (const name of ["root", "ann"]) {
    await client.auth.addUser(name, { password: PASSWORD });
    await client.auth.grantRole(name, "root");
  }
  await client.auth.enable();
  return new Client({ endpoints: clientUrls, credentials: { user: "root", password: PASSWORD } });
}

async function signIn(page: Page, name: string): Promise<void> {
  await page.getByRole("textbox", { name: "Name" }).fill(name);
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await button(page, "Sign in").click();
  await button(page, "Sign in").waitFor({ state: "detached" });
}

test("a draft survives an invalid token, but is never shown to another user", { skip }, async () => {
  await using cluster = await startWritableCluster(1, ["--bcrypt-cost=4"]);
  await using root = await enableAuthentication(cluster);
  const page = await openUi(cluster.member(0));
  const invalidateToken = async (): Promise<void> => {
    await root.auth.changePassword("ann", PASSWORD);
    await page.getByText("You are no longer signed in.").waitFor();
  };
  await signIn(page, "ann");
  await editKey(page, "notes");
  await valueField(page).fill("ann's draft");
  await invalidateToken();
  assert.equal(await page.getByText("notes").filter({ visible: true }).count(), 0);
  await assertAccessible(page);
  await signIn(page, "ann");
  await finishDialog(page, "Save");
  assert.equal(await storedBytes(root, "notes"), "ann's draft");

  await button(page, "Edit").click();
  await valueField(page).fill("private");
  await invalidateToken();
  await signIn(page, "root");
  await page.getByRole("heading", { name: "No key is selected" }).waitFor();
  assert.equal(await page.locator("textarea").count(), 0);
});

test("signing out after authentication was disabled returns to the cluster", { skip }, async () => {
  await using cluster = await startWritableCluster(1, ["--bcrypt-cost=4"]);
  await using root = await enableAuthentication(cluster);
  const page = await openUi(cluster.member(0));
  await signIn(page, "ann");
  await root.auth.disable();
  await button(page, "Sign out").click();
  await button(page, "Sign out").waitFor({ state: "detached" });
  await editKey(page, "notes");
  await valueField(page).fill("anonymous");
  await finishDialog(page, "Save");
  assert.equal(await storedBytes(root, "notes"), "anonymous");
});
