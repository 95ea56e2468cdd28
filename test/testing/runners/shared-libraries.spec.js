// Libraries with state that the test file imports, so that all apps and runs share them.
import assert from "node:assert/strict";
import { test } from "node:test";
import fastify from "fastify";
import { simulate } from "keelson/testing";
import { nanoid } from "nanoid";
import cron from "node-cron";
import { v7 } from "uuid";

const warnings = [];
process.on("warning", ({ message }) => warnings.push(message));

const runApp = (main) =>
  simulate({ seeds: 2 }, (sim) => {
    sim.app("web", main);
    return sim.sleep(2000);
  });

test("fastify's logger and node-cron run in a simulation without warnings", async () => {
  await runApp(() => fastify({ logger: true }).inject("/"));
  await runApp(({ client }) => cron.schedule("* * * * * *", () => client.put("tick", "now")));
  assert.deepEqual(warnings, []);
});

test("nondeterministic IDs from a shared library cause a warning with the library and line", async () => {
  await runApp(({ client }) => client.put(`orders/${nanoid()}`, v7()));
  assert.match(warnings.join(), /a replay may differ.*nanoid.*put "orders\/.*shared-libraries\.spec\.js:\d+/s);
});

test("shared state other than library IDs is reported as nondeterminism", async () => {
  let runs = 0;
  await assert.rejects(
    runApp(({ client }) => client.put("runs", `order-${runs++}`)),
    /hidden nondeterminism/,
  );
});
