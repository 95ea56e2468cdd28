// Helpers for the tests that drive the web UI of real members.
import { before } from "node:test";
import type { BrowserContextOptions, Locator, Page } from "playwright-core";
import { buildSite } from "../../scripts/build-site.ts";
import type { Client } from "../../src/client/index.ts";
import type { Bytes } from "../../web/cluster/bytes.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { skip, useBrowser } from "./browser.ts";

/** Builds the site for the calling test file, and returns a function that opens a member's web UI. */
export function useWebUi(): (member: MemberProcess, options?: BrowserContextOptions) => Promise<Page> {
  const newPage = useBrowser();
  before(() => skip === false && buildSite());
  return async (member, options) => {
    const page = await newPage({ viewport: { width: 1440, height: 900 }, ...options });
    await page.goto(`${member.clientUrl}/ui/`);
    return page;
  };
}

export function startWritableCluster(size = 1, flags: readonly string[] = []): Promise<Cluster> {
  return Cluster.start({ product: "keelson", size, flags: ["--ui=write", ...flags] });
}

export function button(within: Page | Locator, name: string): Locator {
  return within.getByRole("button", { name, exact: true });
}

export function valueField(page: Page): Locator {
  return page.getByRole("textbox", { name: "Value" });
}

/** Selects a listed key, and opens its editor. */
export async function editKey(page: Page, key: string): Promise<void> {
  await button(page.locator(".keys"), key).click();
  await page.getByRole("heading", { name: key }).waitFor();
  await button(page, "Edit").click();
}

/** Clicks a button of the open dialog, and waits until the dialog has closed. */
export async function finishDialog(page: Page, label: string): Promise<void> {
  await button(page.getByRole("dialog"), label).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** Reads a value through the API. Resolves with undefined if the key doesn't exist. */
export async function storedBytes(client: Client, key: string): Promise<Bytes | undefined> {
  const kv = await client.getKey(key);
  return kv && Buffer.from(kv.value).toString("latin1");
}
