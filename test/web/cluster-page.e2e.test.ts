// Tests the web UI on a real three-member cluster: member failures, writes and their history, users, and read-only
// mode.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { Page } from "playwright-core";
import { buildSite } from "../../scripts/build-site.ts";
import { Prng } from "../../src/base/index.ts";
import { Client } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { DevProcess } from "../support/cluster/dev-process.ts";
import { freePortPairs } from "../support/cluster/ports.ts";
import { KEELSON } from "../support/repository.ts";
import { RunningProgram, runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { assertAccessible, errorsOf, saveScreenshot, skip, useBrowser } from "./browser.ts";
import { generatedValue } from "./generated-values.ts";

const directory = temporaryDirectory();
const accessLog = path.join(directory, "access.log");
const newPage = useBrowser();
let cluster: DevProcess;
let errors: string[] = [];

before(async () => {
  if (skip !== false) return;
  await buildSite();
  cluster = await DevProcess.start({ memberFlags: [`--access-log=${accessLog}`] });
  await cluster.prints("Ctrl-C stops");
});
after(() => cluster?.stop("SIGINT"));

async function whileSuspended(pids: readonly number[], look: () => Promise<void>): Promise<void> {
  try {
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await look();
  } finally {
    for (const pid of pids) process.kill(pid, "SIGCONT");
  }
}

/** Opens a member's web UI, and collects browser errors in `errors`. */
async function openPage(member: number | string = 0, { width = 1440, height = 900 } = {}): Promise<Page> {
  const page = await newPage({ viewport: { width, height } });
  errors = errorsOf(page);
  await page.goto(`${typeof member === "string" ? member : cluster.clientUrls[member]}/ui/`);
  return page;
}

test("an empty cluster's web UI shows its fault tolerance and an example put", { skip }, async () => {
  const page = await openPage();
  await page.getByRole("heading", { name: "All 3 members are up. The cluster tolerates one failure." }).waitFor();
  await page.getByText("put greeting hello").waitFor();
  await saveScreenshot(page, "cluster-empty");
  assert.deepEqual(errors, []);
  await page.close();
});

test("a key can be created and edited, and its history browsed, with only the keyboard", { skip }, async () => {
  const page = await openPage();
  // Simulate a slow machine, on which the user types before the next frame is drawn.
  await page.addInitScript("requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 1000)");
  await page.reload();
  // Also delay the responses to writes.
  await page.route("**/v3/kv/txn", async (route) => {
    const response = await route.fetch();
    await delay(500);
    await route.fulfill({ response });
  });
  await page.getByRole("button", { name: "New key" }).press("Enter");
  await page.keyboard.type("config/limits");
  await page.keyboard.press("Tab");
  await page.keyboard.type('{"perMinute":60}');
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  const versions = page.getByRole("listitem").filter({ hasText: /^v\d/ });
  await versions.filter({ hasText: "perMinute 60" }).waitFor();
  await page.getByRole("button", { name: "Edit" }).press("Enter");
  await page.keyboard.press("ControlOrMeta+A");
  await page.keyboard.type('{"perMinute":120}');
  await page.getByRole("button", { name: "Save" }).press("Enter");
  await versions.filter({ hasText: "60 → 120" }).waitFor();
  // The watch can deliver the change before the save returns. Until then the dialog is open, and keeps the focus.
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await page.getByRole("slider", { name: "Revision" }).press("ArrowLeft");
  await page.getByRole("button", { name: "Restore this value" }).waitFor();
  assert.match((await page.locator("pre.value-shown").textContent()) ?? "", /"perMinute": 60/);
  await saveScreenshot(page, "cluster-history");
  assert.deepEqual(errors, []);
  await page.close();
});

test("the value editor does not overwrite a concurrent change", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("shared", "1");
  const page = await openPage();
  await page.getByRole("button", { name: "shared" }).click();
  await page.getByRole("button", { name: "Edit" }).click();
  await page.getByRole("textbox", { name: "Value" }).fill("mine");
  await client.put("shared", "theirs");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("The key has changed since you opened it, so nothing was written.").waitFor();
  assert.equal(Buffer.from((await client.getKey("shared"))?.value ?? []).toString(), "theirs");
  await page.close();
});

test("replacing valid JSON with invalid JSON needs a confirmation", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("settings", '{"city":"Zürich"}');
  const page = await openPage();
  const edit = page.getByRole("button", { name: "Edit", exact: true });
  const editor = page.getByRole("textbox", { name: "Value" });
  const confirmation = page.getByRole("checkbox", { name: "invalid JSON" });
  const saveButton = (disabled: boolean) => page.getByRole("button", { name: "Save", disabled });
  await page.getByRole("button", { name: "settings" }).click();
  await edit.click();
  await editor.fill("");
  await saveButton(true).waitFor();
  await assertAccessible(page);
  await editor.fill("60");
  await confirmation.waitFor({ state: "detached" });
  await editor.fill("{");
  await confirmation.check();
  await saveButton(false).waitFor();
  // The confirmation applies to one value only.
  await editor.fill("{broken");
  await saveButton(true).waitFor();
  await confirmation.check();
  await saveButton(false).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal((await client.getKey("settings"))?.text, "{broken");

  await page.locator("pre.value-shown", { hasText: "{broken" }).waitFor();
  await edit.click();
  await editor.fill("plain text");
  await saveButton(false).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal((await client.getKey("settings"))?.text, "plain text");
  await page.close();
  await client.delete("settings");
});

test("keys and values are never rendered as HTML, and binary values are shown in hex", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("<b>bold</b>", "<img src=x onerror=alert(1)>");
  await client.put("picture", Uint8Array.of(0x89, 0x50, 0x4e, 0x47));
  const page = await openPage();
  await page.getByRole("button", { name: "<b>bold</b>" }).click();
  await page.locator("pre", { hasText: "<img src=x onerror=alert(1)>" }).waitFor();
  assert.equal(await page.locator("main :is(img, b b, td b)").count(), 0);
  await page.getByText("89 50 4e 47").waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("editing a value preserves its other bytes and the key's lease", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  const { id } = await client.grantLease(3600);
  const random = new Prng(1);
  const generated = Array.from({ length: 12 }, () => generatedValue(random)).join("");
  const page = await openPage();
  for (const [place, value] of ["a=1\r\nb=2\r\n", "\xef\xbb\xbfa\r\nb\nc\r", generated].entries()) {
    const key = `edited-${place}`;
    await client.put(key, Buffer.from(value, "latin1"), { lease: id });
    await page.goto(`${cluster.clientUrls[0]}/ui/#${new URLSearchParams({ key: btoa(key) })}`);
    await page.getByRole("heading", { name: key }).waitFor();
    await page.getByRole("button", { name: "Edit", exact: true }).press("Enter");
    await page.keyboard.press("ControlOrMeta+End");
    await page.keyboard.type("!");
    await saveScreenshot(page, `cluster-edit-${place}`);
    await page.getByRole("button", { name: "Save" }).press("Enter");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    const saved = await client.getKey(key);
    assert.deepEqual([Buffer.from(saved?.value ?? []).toString("latin1"), saved?.lease], [`${value}!`, id]);
  }
  await page.close();
  await client.revokeLease(id);
});

test("binary and long keys can be distinguished, and JSON is shown as it was written", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  const long = `odd/${"long".repeat(750)}`;
  await client.put(`odd/${"tenant/".repeat(5)}\0\x01`, "a=1\r\nb=2");
  await client.put(`${long}-1`, `{"price":1.10,"big":1e400,"a":1,"a":2,"2":[${"0,".repeat(40)}0],"1":0}`);
  await client.put(`${long}-2`, "two  spaces");
  const page = await openPage(0, { width: 1280, height: 720 });
  await page.getByRole("searchbox").fill("odd/");
  await page.getByRole("button", { name: "tenant/\\x00\\x01" }).waitFor();
  await page.getByRole("button", { name: /long-1$/ }).click();
  const shown = (await page.locator("pre.value-shown").textContent()) ?? "";
  assert.match(shown.replace(/\s/g, ""), /^{"price":1.10,"big":1e400,"a":1,"a":2,"2":.*,"1":0}$/);
  const edit = await page.getByRole("button", { name: "Edit", exact: true }).boundingBox();
  assert.ok(edit !== null && edit.y + edit.height <= 720, "Edit is on the screen");
  await assertAccessible(page);
  await saveScreenshot(page, "cluster-odd-keys");
  await page.getByRole("searchbox").fill(`odd/${"tenant/".repeat(5)}\\x00`);
  await page.getByText("1 key at revision").waitFor();
  await page.close();
  await client.delete("odd/", { prefix: true });
});

test("a long list is one tab stop, and the focus survives saving, deleting and closing", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await Promise.all(Array.from({ length: 100 }, (_, number) => client.put(`list/${100 + number}`, "v")));
  const page = await openPage();
  const focused = (name: string) =>
    page.getByRole("button", { name, exact: true }).and(page.locator(":focus")).waitFor();
  const press = async (...keys: readonly string[]): Promise<void> => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await page.getByRole("searchbox").fill("list/");
  await page.getByText("100 keys at revision").waitFor();
  await press("ArrowDown", "ArrowDown", "Enter");
  await focused("list/101");
  await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
  // The history of the exact key, the name, "Show as", Close, the value, Edit.
  await press("Tab", "Tab", "Tab", "Tab", "Tab", "Tab");
  await focused("Edit");
  await press("Enter", "w", "Tab", "Enter");
  await focused("Edit");
  await page.getByRole("slider").waitFor();
  await press("Tab", "Enter", "Enter");
  await focused("Create again");
  await page.getByRole("button", { name: "Close" }).press("Enter");
  await page.locator(".keys .row:focus").waitFor();
  await page.close();
  await client.delete("list/", { prefix: true });
});

test("the live view shows only changes under its prefix, newest first", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  const page = await openPage();
  await page.getByRole("searchbox").fill("jobs/");
  await page.getByRole("button", { name: "Watch jobs/" }).click();
  const events = page.locator(".events li");
  // Only an event proves that the member has created the watch.
  while ((await events.count()) === 0) await client.put("jobs/first", "ready");
  await client.put("jobs/mail", "queued");
  await client.put("jobs0", "just outside");
  await client.delete("jobs/mail");
  await events.filter({ hasText: "deleted" }).waitFor();
  const [newest = "", previous = ""] = await events.allTextContents();
  assert.match(newest, /^jobs\/mail[\d,]+deleted$/);
  assert.match(previous, /^jobs\/mail[\d,]+queued$/);
  await saveScreenshot(page, "cluster-watch");
  await page.getByRole("button", { name: "Stop" }).click();
  await events.first().waitFor({ state: "detached" });
  assert.deepEqual(errors, []);
  await page.close();
});

test("the web UI downloads a snapshot that contains the keys and can be restored", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.put("precious", "must be in the backup");
  const page = await openPage();
  await page.getByRole("button", { name: "precious" }).waitFor();
  await page.getByRole("button", { name: "Back up" }).click();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download" }).click(),
  ]);
  assert.match(download.suggestedFilename(), /^m1-\d+\.db$/);
  const file = await download.path();
  assert.ok(readFileSync(file).includes("must be in the backup"));
  // A restore checks the hash at the end of the file.
  const words = ["snapshot", "restore", file, `--data-dir=${path.join(directory, "restored")}`];
  const { status, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the web UI shows a lock's holder and waiter, and a lease's remaining TTL", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  const lease = await client.grantLease(500);
  await client.put("session", "open", { lease: lease.id });
  // The times to live distinguish the holder from the waiter.
  const held = await client.lock("nightly", { ttlSeconds: 3 * 3600 });
  const waiting = client.lock("nightly", { ttlSeconds: 24 * 3600 });
  const page = await openPage();
  const lock = page.locator(".contests li").filter({ hasText: "nightly" });
  await lock.getByText("1 waiting").waitFor();
  assert.equal(await lock.locator(".who").textContent(), (await client.lockHolder("nightly"))?.holder);
  await lock.getByText(/^1\d\d min left$/).waitFor();
  const time = page
    .locator(".leases li")
    .filter({ hasText: "session" })
    .getByText(/^\d+ s$/);
  const seconds = Number.parseInt((await time.textContent()) ?? "", 10);
  // A new leader extends leases by its election timeout.
  assert.ok(seconds > 0 && seconds < 510, `${seconds} s`);
  await time.filter({ hasNotText: `${seconds} s` }).waitFor();
  await saveScreenshot(page, "cluster-leases");
  await page.close();
  await held.release();
  await (await waiting).release();
  await client.revokeLease(lease.id);
});

test("with 250 other leases, every member shows the lock and the next lease to expire", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  const leases = await Promise.all(Array.from({ length: 250 }, () => client.grantLease(7200)));
  const next = await client.grantLease(3600);
  await client.put("ends-next", "", { lease: next.id });
  const held = await client.lock("locks/deploy", { ttlSeconds: 10_800 });
  const page = await openPage();
  for (const endpoint of cluster.clientUrls) {
    await page.goto(`${endpoint}/ui/`);
    await page.locator(".contests li").filter({ hasText: "locks/deploy" }).waitFor();
    await page.getByRole("heading", { name: "Leases 252, earliest expiry first" }).waitFor();
    await page.locator(".lease-list li:first-child").filter({ hasText: "ends-next" }).waitFor();
    await page.getByText("and 222 more").waitFor();
  }
  await page.close();
  assert.equal((await fetch(`${cluster.clientUrls[0]}/ui/leases?time=xyz`)).status, 400);
  await held.release();
  await Promise.all([next, ...leases].map(({ id }) => client.revokeLease(id)));
});

/** Errors that mean that an earlier call took effect, although it timed out. */
const ALREADY_APPLIED = /Peer URLs already exists|can only promote a learner member"|member not found/;
const RETRY_MS_MAX = 120_000;

/**
 * Clicks a button in the open dialog until the change is applied. Retries are needed because the cluster rejects
 * membership changes for a few seconds after an election, and rejects the promotion of a lagging learner. Returns false
 * if the page never received a successful response.
 */
async function pressUntilApplied(page: Page, button: string): Promise<boolean> {
  const dialog = page.getByRole("dialog");
  // The dialog also closes without a response when its member is removed.
  const closed = dialog.waitFor({ state: "detached", timeout: 0 }).catch(() => undefined);
  for (const deadline = Date.now() + RETRY_MS_MAX; ;) {
    const answered = Promise.all([
      page.waitForResponse(/\/v3\/(cluster|maintenance)\//),
      dialog.getByRole("button", { name: button, exact: true }).click(),
    ]);
    const [response] = (await Promise.race([answered, closed])) ?? [];
    if (response === undefined) return false;
    if (response.ok()) return true;
    const refusal = await response.text();
    if (ALREADY_APPLIED.test(refusal)) return false;
    assert.ok(Date.now() < deadline, `${button}: ${refusal}`);
  }
}

async function closeDialog(page: Page): Promise<void> {
  await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function changeMember(
  page: Page,
  member: string,
  { option, button }: { option: RegExp; button: string },
): Promise<void> {
  await page.locator(".members tbody").getByRole("button", { name: member }).click();
  await page.getByRole("radio", { name: option }).check();
  if (await pressUntilApplied(page, button)) await page.getByRole("dialog").waitFor({ state: "detached" });
  else await closeDialog(page);
}

/** Returns the command that starts the new member. The page shows it only after a successful response. */
async function addMember(page: Page, peerUrl: string): Promise<string> {
  for (;;) {
    await page.getByRole("button", { name: "Add a member" }).click();
    await page.getByRole("textbox", { name: /peer URL/ }).fill(peerUrl);
    if (await pressUntilApplied(page, "Add"))
      return (await page.getByRole("dialog").locator("pre").textContent()) ?? "";
    await closeDialog(page);
    await changeMember(page, "new member", { option: /Remove this member/, button: "Remove the new member" });
  }
}

/** Waits until the page shows a leader of this term or a later one. */
async function leaderSince(page: Page, term: number): Promise<{ readonly name: string; readonly term: number }> {
  const earlier = Array.from({ length: term }, (_, number) => number).join("|");
  const label = new RegExp(`(m\\d)\\s*leads term (?!(?:${earlier})$)(\\d+)$`);
  const text = await page.locator(".members tbody th").filter({ hasText: label }).first().textContent();
  const [, name = "", shownTerm] = label.exec(text ?? "") ?? [];
  return { name, term: Number(shownTerm) };
}

/**
 * Transfers leadership until the page shows the member as the leader. A concurrent election can make it the leader
 * early, or depose it before the page notices.
 */
async function handOver(page: Page, name: string): Promise<void> {
  const member = page.locator(".members tbody").getByRole("button", { name });
  const option = page.getByRole("radio", { name: /Transfer leadership/ });
  for (let leader = await leaderSince(page, 0); leader.name !== name;) {
    await member.click();
    await page.getByRole("dialog").waitFor();
    await option
      .or(member.filter({ hasText: "leads" }))
      .first()
      .waitFor();
    // Check and click atomically, because the option disappears if the member wins an election.
    const isChosen = await option.evaluateAll((radios) => radios.map((radio) => radio.click()).length > 0);
    if (isChosen) {
      await pressUntilApplied(page, `Make ${name} the leader`);
      await page.getByRole("dialog").waitFor({ state: "detached" });
    } else await closeDialog(page);
    leader = await leaderSince(page, leader.term + Number(isChosen));
  }
}

test("a follower's web UI can add, promote and remove a member, and transfer leadership", { skip }, async () => {
  const page = await openPage();
  const follower = (await leaderSince(page, 0)).name === "m1" ? 1 : 0;
  await page.goto(`${cluster.clientUrls[follower]}/ui/`);
  // The promotion takes effect but times out, as it can on a busy machine.
  await page.route("**/v3/cluster/member/promote", async (route) => {
    const response = await route.fetch({ timeout: 0 });
    const timedOut = { status: 503, json: { code: 14, message: "etcdserver: request timed out" } };
    await route.fulfill(response.ok() ? timedOut : { response });
  });
  const [port = 0] = await freePortPairs(1);
  const command = await addMember(page, `http://127.0.0.1:${port + 1}`);
  const words = command.replaceAll("NAME", "m4").split(/[\s\\]+/);
  await page.getByRole("button", { name: "Close" }).click();
  await page.getByText("This member was added but has not started yet.").waitFor();
  await using member = new RunningProgram(KEELSON, [...words.slice(1), `--data-dir=${path.join(directory, "m4")}`]);
  await member.prints("ready to serve client requests", { on: "stderr" });
  await page.locator(".members tbody tr").filter({ hasText: "m4" }).filter({ hasText: "learner" }).waitFor();
  await changeMember(page, "m4", { option: /Promote this learner/, button: "Promote m4" });
  await page.getByRole("heading", { name: /^All 4 members are up/ }).waitFor();
  await saveScreenshot(page, "cluster-four");
  await changeMember(page, "m4", { option: /Remove this member/, button: "Remove m4" });
  await page.getByRole("heading", { name: /^All 3 members are up/ }).waitFor();
  await member.ended();

  // Transfer leadership last, because an election would delay the membership changes.
  for (const place of [follower, follower + 1]) await handOver(page, `m${place + 1}`);
  await page.close();
});

test("without a quorum, the web UI shows the last known locks and hides write actions", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  const { id } = await client.grantLease(3600);
  await client.put(`locks/backup/${id.toString(16)}`, "", { lease: id });
  const page = await openPage();
  await page.getByText("can write").waitFor();
  await page.locator(".contests li").getByText("min left").waitFor();
  await whileSuspended(cluster.memberPids.slice(1, 3), async () => {
    await page.getByRole("banner").getByText("no quorum").waitFor();
    await page.getByText("This member cannot reach a quorum.").waitFor();
    assert.equal(await page.locator(".contests li").textContent(), `locks/backupheld by lease ${id.toString(16)}`);
    assert.equal(await page.getByRole("button", { name: /New key|Add a member/ }).count(), 0);
    await saveScreenshot(page, "cluster-no-majority");
  });
  await page.getByText("can write").waitFor();
  await page.locator(".contests li").getByText("min left").waitFor();
  await page.close();
});

test("the web UI reports a killed member, and opens the last 30 s as a trace", { skip }, async () => {
  const page = await openPage(1);
  await page.getByRole("heading", { name: /^All 3 members are up/ }).waitFor();
  await whileSuspended([cluster.pid ?? assert.fail()], async () => {
    process.kill(cluster.memberPids[0] ?? assert.fail(), "SIGKILL"); // the suspended `keelson dev` can't restart m1 yet
    await page
      .getByRole("heading", {
        name: "m1 is not responding. Writes still succeed, but one more failure would stop them.",
      })
      .waitFor();
    await saveScreenshot(page, "cluster-member-down");
  });
  await page.getByRole("heading", { name: /^All 3 members are up/ }).waitFor();
  const [trace] = await Promise.all([
    page.waitForEvent("popup"),
    page.getByRole("button", { name: /last 30 s/ }).click(),
  ]);
  await trace
    .getByText(/leads term \d/)
    .first()
    .waitFor();
  await saveScreenshot(trace, "cluster-trace");
  await page.close();
});

test("with authentication, the web UI requires sign-in and shows only permitted data", { skip }, async () => {
  await using client = new Client({ endpoints: cluster.clientUrls });
  await client.auth.addUser("root", { password: "secret" });
  await client.auth.grantRole("root", "root");
  await client.auth.addUser("ann", { password: "word" });
  await client.auth.addRole("app");
  await client.auth.grant("app", "read", "config/", { prefix: true });
  await client.auth.grantRole("ann", "app");
  await client.auth.grant("app", "readwrite", "shared");
  const [own, mixed] = [await client.grantLease(3600), await client.grantLease(3600)];
  await client.put(`config/leader/${own.id.toString(16)}`, "ann's", { lease: own.id });
  for (const key of ["config/mixed", "hidden"]) await client.put(key, "", { lease: mixed.id });
  await client.put(`locks/audit/${mixed.id.toString(16)}`, "", { lease: mixed.id });
  for (const key of ["config/limits", "shared"]) await client.put(key, '{"perMinute":120}');
  await client.grantLease(3600);
  await client.auth.enable();
  const page = await openPage(2);
  await page.getByRole("textbox", { name: "Name" }).fill("ann");
  await page.getByRole("textbox", { name: "Password" }).fill("wrong");
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByText("the password is wrong").waitFor();
  await saveScreenshot(page, "cluster-sign-in");
  await page.getByRole("textbox", { name: "Password" }).fill("word");
  await page.getByRole("button", { name: "Sign in" }).click();
  const survey = await page.waitForResponse((response) => response.url().includes("/ui/leases") && response.ok());
  assert.doesNotMatch(await survey.text(), new RegExp(`locks/|hidden|${mixed.id.toString(16)}`));
  await page.getByRole("heading", { name: "Locks and elections 1" }).waitFor();
  await page.getByRole("heading", { name: "Leases 1, earliest expiry first" }).waitFor();
  await page.getByText("4 keys that you can read").waitFor();
  await page.getByRole("button", { name: "shared" }).click();
  await page.getByRole("button", { name: "Edit" }).waitFor();
  await page.getByRole("button", { name: "limits" }).click();
  await page.locator("pre", { hasText: "perMinute" }).waitFor();
  assert.equal(await page.getByRole("button", { name: /Edit|Delete|Back up|Add a member|^m\d/ }).count(), 0);
  await saveScreenshot(page, "cluster-user");

  await page.getByRole("button", { name: "Sign out" }).click();
  await page.waitForResponse((response) => response.url().includes("/ui/figures") && response.status() === 401);
  assert.doesNotMatch(`${await page.content()} ${page.url()}`, /config\/|#key/);
  await page.keyboard.type("root");
  await page.getByRole("textbox", { name: "Password" }).fill("secret");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Back up" }).waitFor();
  await page.locator(".contests li").filter({ hasText: "locks/audit" }).waitFor();
  assert.match(readFileSync(accessLog, "utf8"), /"call":"\/ui\/leases","user":"ann","client":"127.*"outcome":"ok"/);
  await page.close();
});

test("with the default `keelson serve` flags, the web UI is read-only and the member rejects its writes", {
  skip,
}, async () => {
  await using alone = await Cluster.start({ product: "keelson" });
  const page = await openPage(alone.member(0).clientUrl, { width: 390, height: 800 });
  await page.getByRole("heading", { name: /^The only member is up/ }).waitFor();
  assert.equal(await page.getByRole("button", { name: /New key|Add a member/ }).count(), 0);
  const statusOf = (call: string): Promise<number> =>
    page.evaluate(
      async (place) => (await fetch(place, { method: "POST", body: '{"key":"YQ=="}' })).status,
      `../v3/kv/${call}`,
    );
  assert.deepEqual([await statusOf("range"), await statusOf("put"), await statusOf("txn")], [200, 403, 403]);
  await saveScreenshot(page, "cluster-narrow");
  await page.close();
});
