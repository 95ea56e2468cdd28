// Runs the manual's cron and rate limit recipes under `keelson/testing`, with their own jobs and shorter periods.
import assert from "node:assert/strict";
import { beforeEach, type TestContext, test } from "node:test";
import { type Simulation, simulate } from "../../src/testing/index.ts";
import { seedRange } from "../support/seed-range.ts";
import { APPS, breakQuorum, until } from "../testing/recipes/runs.ts";
import { codeBlock, type Edit, writeEdited } from "./example-code.ts";

const PERIOD_MS = 10_000;
const AS_SERVER: Edit = ["await using client", "const client"];

beforeEach((t) => {
  for (const method of ["error", "warn"] as const) (t as TestContext).mock.method(console, method, () => {});
});

/** Replaces a recipe's job with a request to the service "jobs", which fails if `run` returns false. */
function jobOf(due: string): Edit {
  const request = `await fetch("http://jobs/", { method: "POST", body: ${due} })`;
  return [/const job = .*/, `const job = async (due) => { if (!(${request}).ok) throw new Error("failed"); };`];
}

function startJobs(sim: Simulation, file: string, run: (due: number) => boolean): void {
  const fetch = async (request: Request) =>
    new Response("", { status: run(Date.parse(await request.text())) ? 200 : 500 });
  sim.service("jobs", { fetch });
  for (const name of APPS) sim.app(name, file);
}

function runCron(seeds: { readonly seeds: number }, edits: readonly Edit[] = []): Promise<void> {
  const file = writeEdited(codeBlock("docs/use/locks.md", "Run a cron job"), [
    AS_SERVER,
    jobOf("new Date().toISOString()"),
    [/\/\/ At shutdown.*/s, ""],
    ...["croner", "node-cron"].map((name): Edit => [`"${name}"`, `"${import.meta.resolve(name)}"`]),
    ...edits,
  ]);
  return simulate(seeds, async (sim) => {
    let runs = 0;
    startJobs(sim, file, () => ++runs > 2);
    await sim.sleep(110_000);
    await sim.chaos(20_000);
    const count = runs;
    await until(sim, () => runs >= count + 2);
  });
}

test("the cron recipe survives failed jobs and random faults", () => runCron(seedRange(3)));

test("without its error handler, the cron recipe ends an instance", () =>
  assert.rejects(runCron({ seeds: 1 }, [[/\{ catch: .*\}, /, ""]]), /seed 1 fails: .*failed/));

function catchUpRecipe(periods: number): string {
  return writeEdited(codeBlock("docs/use/locks.md", "Run a cron job", 1), [
    jobOf("due"),
    ["3_600_000", `${PERIOD_MS}`],
    ["24 * PERIOD_MS", `${periods} * PERIOD_MS`],
    ["60_000", "2000"],
    [/\/\/ At shutdown:(.*)/s, 'process.on("SIGTERM", async () => { $1 process.exit(0); });'],
  ]);
}

test("the catch-up recipe runs every period despite failed jobs and random faults", () => {
  const file = catchUpRecipe(100);
  return simulate(seedRange(6), async (sim) => {
    const [tried, finished] = [new Set<number>(), new Set<number>()];
    startJobs(sim, file, (due) => {
      if (tried.has(due)) finished.add(due);
      tried.add(due);
      return finished.has(due);
    });
    await until(sim, () => tried.size > 0);
    await sim.chaos(40_000);
    const [first = 0, end] = [[...tried][0], Date.now()];
    await sim.sleep(40_000);
    for (let due = first; due <= end; due += PERIOD_MS) assert.ok(finished.has(due), `the run of ${due} was skipped`);
  });
});

test("the catch-up recipe makes up for recent downtime once, and passes a period that always fails", () => {
  const file = catchUpRecipe(4);
  return simulate({ seeds: 1 }, async (sim) => {
    const start = Math.ceil((Date.now() + 1) / PERIOD_MS) * PERIOD_MS;
    const sleepUntil = (period: number) => sim.sleep(start + period * PERIOD_MS - Date.now());
    const finished: number[] = [];
    await sleepUntil(0.5);
    startJobs(sim, file, (due) => due !== start + 6 * PERIOD_MS && finished.push((due - start) / PERIOD_MS) > 0);
    await sleepUntil(2.5);
    for (const target of APPS) sim.inflict({ kind: "crash", target, ms: 6 * PERIOD_MS });
    await sleepUntil(14.5);
    assert.deepEqual(finished, [1, 2, 5, 7, 8, 9, 10, 11, 12, 13, 14]);
  });
});

/** Runs `body` while each app serves the result of the rate limit recipe. */
function withLimiter(
  seeds: { readonly seeds: number },
  body: (sim: Simulation, status: (app?: string) => Promise<number>) => Promise<void>,
): Promise<void> {
  const server = `import { createServer } from "node:http";
    createServer(async (_, response) => response.writeHead((await checkLimit("acme")).status).end()).listen(80);`;
  const code = codeBlock("docs/use/from-redis.md", "Rate limiting");
  const file = writeEdited(code, [AS_SERVER, ["<= 100", "<= 3"], [/console\.log.*/, server]]);
  return simulate(seeds, async (sim) => {
    for (const name of APPS) sim.app(name, file);
    await sim.sleep(3000);
    await body(
      sim,
      async (app = "w1") => (await fetch(`http://${app}/`, { signal: AbortSignal.timeout(2000) })).status,
    );
  });
}

test("the rate limit recipe starts a new window, even after its counter was overwritten", () =>
  withLimiter({ seeds: 1 }, async (sim, status) => {
    for (const value of [undefined, "0", "1000", "", "9007199254740991"]) {
      if (value !== undefined) await sim.client().put("hits/acme", value);
      await status();
      await sim.sleep(62_000);
      const statuses = [await status("w1"), await status("w2"), await status("w3"), await status("w1")];
      assert.deepEqual(statuses, [200, 200, 200, 429], `after the value ${value}`);
    }
  }));

test("without a quorum, the rate limit recipe responds with 503 after a second, and then recovers", () =>
  withLimiter({ seeds: 1 }, async (sim, status) => {
    breakQuorum(sim, 10_000);
    for (const app of APPS) assert.equal(await status(app), 503);
    await sim.sleep(30_000);
    assert.equal(await status(), 200);
  }));

test("under random faults, the rate limit recipe admits no more than its limit", () =>
  withLimiter(seedRange(6), async (sim, status) => {
    const chaos = sim.chaos(20_000);
    const end = Date.now() + 30_000;
    let admitted = 0;
    for (let at = 0; Date.now() < end; at++) {
      if ((await status(APPS[at % APPS.length]).catch(() => 0)) === 200) admitted++;
      await sim.sleep(500);
    }
    await chaos;
    assert.ok(admitted <= 3, `${admitted} requests were admitted`);
    await sim.sleep(75_000);
    assert.equal(await status(), 200);
  }));

test("the registration recipe registers again after an outage, a pause and random faults", () => {
  const file = writeEdited(codeBlock("docs/use/client.md", "Register an instance"), [
    [/\/\/ At shutdown:(.*)/s, 'process.on("SIGTERM", async () => { $1 process.exit(0); });'],
  ]);
  return simulate(seedRange(2), async (sim) => {
    const isRegistered = async () => (await sim.client().getKey("workers/1")) !== undefined;
    sim.app("worker", file);
    for (const disturb of [
      () => breakQuorum(sim, 12_000),
      () => sim.inflict({ kind: "pause", target: "worker", ms: 12_000 }),
      () => sim.chaos(20_000),
    ]) {
      await sim.sleep(2000);
      assert(await isRegistered());
      await disturb();
      await sim.sleep(45_000);
    }
    assert(await isRegistered());
  });
});
