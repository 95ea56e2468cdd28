// Tests the web UI's lock panel: the queue of a lock, and its remaining time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { assertAccessible, skip } from "./browser.ts";
import { startWritableCluster, useWebUi } from "./cluster-ui.ts";

const openUi = useWebUi();

test("the lock panel lists the waiters in the order in which they acquire the lock", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  const names = ["first", "zoe", "<b>adam</b>", "mia"];
  const leases: bigint[] = [];
  for (const holder of names) {
    const { id } = await client.grantLease(3600);
    await client.put(`deploy/${id.toString(16)}`, JSON.stringify({ holder }), { lease: id });
    leases.push(id);
  }
  const page = await openUi(cluster.member(0));
  for (const [place, lease] of leases.slice(0, 2).entries()) {
    await page
      .locator(".contests .who", { hasText: (await client.lockHolder("deploy"))?.holder ?? assert.fail() })
      .waitFor();
    assert.deepEqual(await page.locator(".waiters li").allTextContents(), names.slice(place + 1));
    await assertAccessible(page);
    await client.revokeLease(lease);
  }
});

test("a lock that is being renewed never shows 0 s, even if the page's requests are delayed", { skip }, async () => {
  await using cluster = await startWritableCluster();
  await using client = new Client({ endpoints: cluster.clientUrls });
  const held = await client.lock("nightly", { ttlSeconds: 8 });
  const page = await openUi(cluster.member(0));
  const lock = page.locator(".contests > li");
  const time = lock.getByText(/^[1-8] s left$/);
  await time.waitFor();
  const released = Promise.withResolvers<void>();
  await page.route("**/ui/leases*", (route) => released.promise.then(() => route.continue()));
  await time.waitFor({ state: "detached" });
  assert.equal(await page.locator(".data").getByText(/\b0 s/).count(), 0);
  assert.notEqual(await client.lockHolder("nightly"), undefined);
  released.resolve();
  await time.waitFor();
  await held.release();
  await page.getByText("There are no locks or elections.").waitFor();
});
