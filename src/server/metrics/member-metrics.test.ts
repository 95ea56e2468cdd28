import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { MemberMetrics } from "./member-metrics.ts";
import { Repairs } from "./repairs.ts";

const versions = { server: "3.5.0", cluster: "3.5.0", keelson: "0.0.0" };

test("concurrent metrics scrapes share one result, and later scrapes see new values", async () => {
  const metrics = new MemberMetrics({ versions, droppedLogLines: () => 0, repairs: new Repairs() });
  const first = await metrics.text();
  assert.equal(await metrics.text(), first, "even if the first scrape has just completed");
  assert.match(first.body, /^keelson_refused_connections_total 0$/m);
  metrics.refusedConnections.inc();
  await turn();
  assert.match((await metrics.text()).body, /^keelson_refused_connections_total 1$/m);
});

test("keelson_repairs_total includes repairs made before the member started, and starts other kinds at 0", async () => {
  const repairs = new Repairs();
  repairs.count("certificate");
  const { body } = await new MemberMetrics({ versions, droppedLogLines: () => 0, repairs }).text();
  assert.match(body, /^keelson_repairs_total\{kind="certificate"\} 1$/m);
  assert.match(body, /^keelson_repairs_total\{kind="leader-disk"\} 0$/m);
});
