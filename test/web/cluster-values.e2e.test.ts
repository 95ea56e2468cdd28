// Tests that the web UI stores exactly the bytes that it shows.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { Prng } from "../../src/base/index.ts";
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
import { arbitraryBytes, generatedValue } from "./generated-values.ts";

const REQUEST_BYTES_MAX = 10_000;

const openUi = useWebUi();
let cluster: Cluster;
let client: Client;

before(async () => {
  if (skip !== false) return;
  cluster = await startWritableCluster(1, [`--max-request-bytes=${REQUEST_BYTES_MAX}`]);
  client = new Client({ endpoints: cluster.clientUrls });
});
after(async () => {
  await client?.close();
  await cluster?.stop();
});

async function startNewKey(page: Page, key: string): Promise<void> {
  await button(page, "New key").click();
  await page.getByRole("textbox", { name: "Key" }).fill(key);
}

function sizeIs(page: Page, bytes: number): Promise<void> {
  return page.locator("dialog .size", { hasText: new RegExp(`^${bytes} bytes?$`) }).waitFor();
}

test("the user chooses between text and escaped bytes, and sees the size", { skip }, async () => {
  const page = await openUi(cluster.member(0));
  const typed = "\\x00\\xff\\x01";
  await startNewKey(page, "typed");
  await valueField(page).fill("no\u00a0break");
  await page.getByText("This text contains invisible characters.").waitFor();
  await valueField(page).fill(typed);
  await sizeIs(page, 12);
  await assertAccessible(page);
  await finishDialog(page, "Create");
  assert.equal(await storedBytes(client, "typed"), typed);

  await editKey(page, "typed");
  await page.getByRole("radio", { name: "Escaped bytes" }).check();
  assert.equal(await valueField(page).inputValue(), typed.replaceAll("\\", "\\\\"));
  await page.getByRole("radio", { name: "Text" }).check();
  await button(page, "Decode it as one byte").click();
  await sizeIs(page, 3);
  assert.ok(await page.getByRole("radio", { name: "Text" }).isDisabled());
  await finishDialog(page, "Save");
  assert.equal(await storedBytes(client, "typed"), "\x00\xff\x01");
});

test("decoding \\xNN leaves other backslashes alone, and an oversized value is explained", { skip }, async () => {
  const page = await openUi(cluster.member(0));
  await startNewKey(page, "path");
  await valueField(page).fill("C:\\temp\\new\\x00");
  await button(page, "Decode it as one byte").click();
  await finishDialog(page, "Create");
  assert.equal(await storedBytes(client, "path"), "C:\\temp\\new\0");
  await startNewKey(page, "large");
  await valueField(page).fill("x".repeat(REQUEST_BYTES_MAX));
  await button(page, "Create").click();
  await page.getByText("The value is larger than the member's --max-request-bytes.").waitFor();
});

test("a key whose lease ended during an edit becomes permanent only by choice", { skip }, async () => {
  const { id } = await client.grantLease(3600);
  await client.put("leased", "old", { lease: id });
  const page = await openUi(cluster.member(0));
  await editKey(page, "leased");
  await client.revokeLease(id);
  await button(page, "Save").click();
  await page.getByText("The key had a lease when you opened it, but will now never expire.").waitFor();
  await assertAccessible(page);
  assert.equal(await storedBytes(client, "leased"), undefined);
  await finishDialog(page, "Create without a lease");
  assert.equal(await storedBytes(client, "leased"), "old");
});

test("the search opens its only match, and finds the history of a deleted key", { skip }, async () => {
  for (const key of ["gone", "gone-not"]) await client.put(key, `was ${key}`);
  await client.delete("gone");
  const page = await openUi(cluster.member(0));
  await page.getByRole("searchbox").fill("gone");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "gone-not" }).waitFor();
  await button(page, "Show the history of this exact key").press("Enter");
  await page.locator(".versions li", { hasText: /was gone$/ }).waitFor();
});

test("pasted line endings are stored as they were copied", { skip }, async () => {
  const page = await openUi(cluster.member(0), { permissions: ["clipboard-read", "clipboard-write"] });
  const paste = async (text: string): Promise<void> => {
    await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
    await valueField(page).press("ControlOrMeta+V");
  };
  await startNewKey(page, "crlf");
  await paste("a=1\r\nb=2\r\n");
  await page.getByText("This value has CRLF line endings").waitFor();
  await finishDialog(page, "Create");
  assert.equal(await storedBytes(client, "crlf"), "a=1\r\nb=2\r\n");

  await client.put("mixed", "x\ny");
  await editKey(page, "mixed");
  await valueField(page).press("ControlOrMeta+Home");
  await paste("a\r\n");
  await page.keyboard.insertText("b\r");
  await page.keyboard.type("!");
  await finishDialog(page, "Save");
  assert.equal(await storedBytes(client, "mixed"), "a\r\nb\r!x\ny");
});

test("undo reverts a paste with CRLF, and the format that it selected", { skip }, async () => {
  await client.put("undone", "x\\y\nz");
  const page = await openUi(cluster.member(0), { permissions: ["clipboard-read", "clipboard-write"] });
  await editKey(page, "undone");
  await page.evaluate(String.raw`navigator.clipboard.writeText("a\r\nb")`);
  for (const [keys, bytes] of [
    ["End", 5],
    ["V", 9],
    ["Z", 5],
    ["A", 5],
    ["V", 4],
    ["Z", 5],
  ] as const) {
    await valueField(page).press(`ControlOrMeta+${keys}`);
    await sizeIs(page, bytes);
  }
  await page.keyboard.type("!");
  await finishDialog(page, "Save");
  assert.equal(await storedBytes(client, "undone"), "x\\y\nz!");
});

test("seeded arbitrary bytes can be typed, and are unchanged by a later edit", { skip }, async () => {
  const page = await openUi(cluster.member(0));
  for (let seed = 1; seed <= 12; seed++) {
    const [key, random] = [`seed-${seed}`, new Prng(seed)];
    const value = seed % 2 === 0 ? arbitraryBytes(random) : generatedValue(random);
    await startNewKey(page, key);
    await page.getByRole("radio", { name: "Escaped bytes" }).check();
    await valueField(page).fill(Buffer.from(value, "latin1").toString("hex").replace(/../g, "\\x$&"));
    await sizeIs(page, value.length);
    await finishDialog(page, "Create");
    assert.equal(await storedBytes(client, key), value, key);

    await page.getByRole("heading", { name: key }).waitFor();
    await button(page, "Edit").click();
    await valueField(page).press("ControlOrMeta+End");
    await page.keyboard.type("!");
    await finishDialog(page, "Save");
    assert.equal(await storedBytes(client, key), `${value}!`, key);
  }
});

test("the key list distinguishes similar values, and the search points out escapes", { skip }, async () => {
  for (const [place, value] of ["a\nb", "a\\nb", "a", "a "].entries()) await client.put(`C:\\new/${place}`, value);
  const page = await openUi(cluster.member(0));
  await page.getByRole("searchbox").fill("C:\\new");
  await page.getByText("(5 bytes). For a literal backslash, type two backslashes.").waitFor();
  await page.getByRole("searchbox").fill("C:\\\\new");
  await page.getByText(/^4 keys at revision/).waitFor();
  assert.deepEqual(await page.locator(".keys td.value").allTextContents(), ["a\\nb", "a\\\\nb", "a", "a\\x20"]);
});
