// Tests the layout of the web UI in projector mode.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { saveScreenshot, skip } from "./browser.ts";
import { button, startWritableCluster, useWebUi } from "./cluster-ui.ts";

const SCREEN = { width: 1280, height: 720 };

const openUi = useWebUi();

test("no control is cut off in projector mode on a small screen", { skip }, async () => {
  await using cluster = await startWritableCluster(3);
  await using client = new Client({ endpoints: cluster.clientUrls });
  await Promise.all(Array.from({ length: 1000 }, (_, number) => client.put(`jobs/${number}`, "")));
  for (const burst of [10, 25]) await client.put("limits", JSON.stringify({ perMinute: 60, perHour: 600, burst }));
  const page = await openUi(cluster.member(0), { viewport: SCREEN });
  await button(page, "limits").click();
  await page.getByRole("slider").waitFor();
  await page.getByText(/^1,001 keys at revision/).waitFor();
  await page.keyboard.press("p");
  await saveScreenshot(page, "cluster-projector");
  for (const name of ["Add a member", "Open the last 30 s as a trace", "New key", "Close", "Edit", "Delete"]) {
    const control = button(page, name);
    const { x, y, width, height } = (await control.boundingBox()) ?? assert.fail(name);
    assert.ok(x + width <= SCREEN.width && y + height <= SCREEN.height, `${name} is on the screen`);
    assert.ok(await control.evaluate((element) => element.scrollWidth <= element.clientWidth), `${name} is whole`);
  }
});
