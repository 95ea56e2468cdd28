import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { MemberMetrics } from "./member-metrics.ts";

test("requests that arrive together share one text, and later ones see new values", async () => {
  const versions = { server: "3.5.0", cluster: "3.5.0", keelson: "0.0.0" };
  const metrics = new MemberMetrics({ versions, droppedLogLines: () => 0 });
  const first = await metrics.text();
  assert.equal(await metrics.text(), first, "also when the first one has its answer");
  assert.match(first.body, /^keelson_refused_connections_total 0$/m);
  metrics.refusedConnections.inc();
  await turn();
  assert.match((await metrics.text()).body, /^keelson_refused_connections_total 1$/m);
});
