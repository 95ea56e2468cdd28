// Tests apps as simulated processes: their clients, exits and HTTP servers, and assertion errors that they catch.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { open } from "../../src/embedded/index.ts";
import { Client } from "../../src/index.ts";
import { type Simulation, simulate } from "../../src/testing/index.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { repeated, retry, sleep } from "./programs/common.ts";

function runFor2Seconds(begin: (sim: Simulation) => unknown): Promise<void> {
  return simulate({ seeds: 1 }, async (sim) => {
    await begin(sim);
    await sim.sleep(2000);
  });
}

test("open and new Client reach the simulated cluster", async () => {
  const dir = path.join(temporaryDirectory(), "data");
  let read: string | undefined;
  await runFor2Seconds((sim) =>
    sim.app("w", async () => {
      await using db = await open({ dir, shared: true });
      await db.ready();
      await db.put("k", "v");
      const options = { endpoints: "https://127.0.0.1:1", tls: {}, credentials: { user: "u", password: "p" } };
      read = (await new Client(options).getKey("k"))?.text;
    }),
  );
  assert.deepEqual([read, existsSync(dir)], ["v", false]);
});

test("a supervisor restarts an app after an exit and a failed call, but not after another error", async () => {
  const failure = runFor2Seconds((sim) => {
    let lives = 0;
    const main = async ({ client }: { client: Client }) => {
      if (++lives === 1) process.exit(1);
      if (lives === 2) await client.put("", "no key");
      throw new Error(`in life ${lives}`);
    };
    sim.app("w", main, { restart: true });
  });
  await assert.rejects(failure, /seed 1 fails: in life 3/);
});

type Main = (context: { client: Client }, life: number) => unknown;

/** Runs `main` under a supervisor, until `run` returns. */
function supervise(main: Main, run: (sim: Simulation) => Promise<unknown>, seeds = 1): Promise<void> {
  return simulate({ seeds }, async (sim) => {
    let lives = 0;
    sim.app("w", async (context) => void (await main(context, ++lives)), { restart: true });
    await run(sim);
  });
}

test("a seed fails if a supervised app never starts", async () => {
  const chaos = (sim: Simulation) => sim.chaos(10_000);
  const exits = /the app w never starts: every time, it exits with status 1\n/;
  await assert.rejects(
    supervise(() => process.exit(1), chaos),
    exits,
  );
  await assert.rejects(
    supervise(
      () => sleep(3000).then(() => process.exit(1)),
      (sim) => sim.sleep(4000),
    ),
    exits,
  );
  const rejected = /the app w never starts: every time, it exits with .*key is not provided/;
  await assert.rejects(
    supervise(({ client }) => client.put("", "no key"), chaos, 5),
    rejected,
  );
});

test("a supervised app may fail for a while, also until after the test body has returned", async () => {
  const main: Main = (_, life) => life <= 6 && process.exit(1);
  for (const ms of [200, 3300, 10_000]) await supervise(main, (sim) => sim.sleep(ms));
  await supervise(main, (sim) => sim.chaos(5000), 5);
});

test("a supervised app may exit at every start after its work, as a standby, or because of a fault", async () => {
  const wait = (sim: Simulation) => sim.sleep(15_000);
  await supervise(() => process.exit(), wait);
  await supervise(() => sleep(11_000).then(() => process.exit(1)), wait);
  await supervise(
    async ({ client }) => (await sleep(500).then(() => client.tryLock("leader"))) ?? process.exit(1),
    (sim) =>
      sim
        .client()
        .lock("leader")
        .then(() => wait(sim)),
  );
  await supervise(
    ({ client }) => client.get("k", { signal: AbortSignal.timeout(100) }),
    (sim) => {
      sim.inflict({ kind: "isolate", target: "w", ms: 100_000 });
      return wait(sim);
    },
  );
});

test("an assertion fails the seed in a fake and in a listener, although its error is caught", async (t) => {
  t.mock.method(process, "emitWarning", () => undefined);
  const inFake = runFor2Seconds((sim) => {
    const books = sim.service("books", { issue: (_: number) => assert.fail("in a fake") });
    sim.app("w", () => books.issue(7).catch(() => undefined));
  });
  await assert.rejects(inFake, /fails: in a fake\n.* books\.issue\(7\)/);
  const inListener = runFor2Seconds((sim) =>
    sim.app("w", async ({ client }) => {
      (await client.live("flags/")).onChange(() => assert.fail("in a listener"));
      await client.put("flags/a", "1");
    }),
  );
  await assert.rejects(inListener, /fails: in a listener/);
});

test("a fake service handles fetch requests for its host", () =>
  runFor2Seconds(async (sim) => {
    sim.service("pay.example", {
      fetch: async (request: Request) =>
        Response.json([request.headers.get("key"), await request.text()], { status: 201 }),
    });
    const response = await fetch("https://pay.example/charge", { method: "POST", headers: { key: "k" }, body: "5 €" });
    assert.deepEqual([response.status, await response.json()], [201, ["k", "5 €"]]);
  }));

test("an app's server gets the body of a DELETE, and closes after its last response", () =>
  runFor2Seconds(async (sim) => {
    const order: string[] = [];
    sim.app("web", () => {
      const server = createServer(async (request, response) => {
        server.close(() => order.push("closed"));
        await sleep(100);
        order.push(await text(request));
        response.end();
      }).listen(80);
    });
    await sim.sleep(100);
    await fetch("http://web/", { method: "DELETE", body: "read" });
    assert.deepEqual(order, ["read", "closed"]);
  }));

test("a nondeterministic run reports its first difference", async () => {
  let runs = 0;
  const failure = runFor2Seconds((sim) => sim.app("w", ({ client }) => client.put("run", `${runs++}`)));
  await assert.rejects(failure, /first difference:\n.*put "run" = "0".*apps\.sim\.test\.ts:\d+\n.*put "run" = "1"/);
});

test("examples/service runs unchanged, sends no report twice, and serves its configuration", async (t) => {
  let reports: string[] = [];
  t.mock.method(console, "log", (line: string) => line.startsWith("sends the report") && reports.push(line));
  const names = ["a", "b", "c"];
  const CLUSTER = JSON.stringify(Object.fromEntries(names.map((name) => [name, `${name}:2380`])));
  const listeners = process.listenerCount("SIGINT");
  await simulate({ seeds: Number(process.env["KEELSON_RUNS"] ?? 10) }, async (sim) => {
    reports = [];
    for (const NAME of names) {
      const env = { NAME, CLUSTER, PORT: "8000", DATA_DIR: "data" };
      sim.app(NAME, path.join(ROOT, "examples/service/service.js"), { env, restart: true });
    }
    await sim.chaos(20_000);
    await sim.sleep(12_000);
    await retry(async () =>
      assert.ok((await fetch("http://a:8000/config/greeting", { method: "PUT", body: "Ahoy" })).ok),
    );
    await sim.sleep(2000);
    assert.equal(await (await fetch("http://b:8000/")).text(), "Ahoy from b\n");
    assert.match(await (await fetch("http://c:8000/heartbeat")).text(), /"leader":"[abc]"/);
    assert.deepEqual([reports.length > 3, repeated(reports)], [true, undefined]);
  });
  assert.deepEqual([process.env["CLUSTER"], process.listenerCount("SIGINT")], [undefined, listeners]);
});
