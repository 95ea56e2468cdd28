// Tests the reports, seed replay and argument validation of `simulate`.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import http from "node:http";
import { type TestContext, test } from "node:test";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { parseTraceLine } from "../lab/trace/index.ts";
import { type PassedSeed, type Simulation, type SimulationOptions, simulate } from "./index.ts";
import { commandForSeed } from "./report.ts";

/** Fails if its app restarts, which takes one crash. */
async function startsOnce(sim: Simulation): Promise<void> {
  let starts = 0;
  const counter = sim.service("counter", { add: () => starts++ });
  sim.app("worker", () => counter.add());
  await sim.chaos(20_000);
  await sim.sleep(500);
  assert.ok(starts <= 1, `the app started ${starts} times`);
}

async function rejectionOf(work: Promise<void>): Promise<Error> {
  return work.then(
    () => assert.fail("the simulation passed, but should have failed"),
    (error) => error,
  );
}

/** Sets KEELSON_SEED and an empty working directory, until the test ends. */
function replaying(t: TestContext, seed: string): void {
  const before = process.cwd();
  t.after(() => {
    delete process.env["KEELSON_SEED"];
    process.chdir(before);
  });
  process.env["KEELSON_SEED"] = seed;
  process.chdir(temporaryDirectory());
}

test("a failure names its seed and the faults that it needs, and KEELSON_SEED replays it with a trace", async (t) => {
  const { message, cause } = await rejectionOf(simulate({ seeds: 50 }, startsOnce));
  const report = message.split("\n");
  const replay = report.pop() ?? "";
  const [, seed = ""] = /^seed (\d+) fails: the app started 2 times\n/.exec(message) ?? assert.fail(message);
  assert.match(message, /^ +\d+\.\d{3} s {2}worker {2}crashes/m);
  assert.match(message, /^Shrinking kept 1 of \d+ faults\.$/m);
  assert.match(
    replay,
    new RegExp(`^replay, with a trace: KEELSON_SEED=${seed} .*/node'? .*simulate\\.sim\\.test\\.ts$`),
  );
  assert.ok(cause instanceof assert.AssertionError);

  replaying(t, seed);
  const replayed = await rejectionOf(simulate({ seeds: 1, firstSeed: 1000 }, startsOnce));
  const [file = ""] = readdirSync(".");
  assert.deepEqual(replayed.message.split("\n").slice(0, -1), report);
  assert.ok(replayed.message.endsWith(file));
  const lines = readFileSync(file, "utf8").trimEnd().split("\n");
  assert.deepEqual(
    lines.filter((line) => !["event", "keyframe"].includes(parseTraceLine(line).kind)),
    [],
  );
  const events = lines.map((line) => JSON.parse(line));
  assert.deepEqual(events[0].replicas, ["m1", "m2", "m3", "test", "counter", "worker"]);
  assert.deepEqual(
    events.filter(({ type }) => type === "kill").map(({ replica }) => replica),
    ["worker"],
  );
  assert.equal(events.at(-1).detail, "AssertionError: the app started 2 times");

  process.env["KEELSON_SEED"] = "ten";
  await assert.rejects(simulate({}, startsOnce), {
    message: "KEELSON_SEED must be a non-negative integer, but is 'ten'",
  });
});

test("concurrent calls of simulate produce the same hashes as sequential runs", async () => {
  const hashesOf = async (options: SimulationOptions): Promise<PassedSeed[]> => {
    const passed: PassedSeed[] = [];
    await simulate({ ...options, onSeed: (seed) => passed.push(seed) }, async ({ app, chaos }) => {
      app("worker", ({ client }) =>
        setInterval(() => client.put("key", `${Math.random()}`).catch(() => undefined), 200),
      );
      await chaos(5000);
    });
    return passed;
  };
  const alone = await hashesOf({ seeds: 4 });
  const together = await Promise.all([hashesOf({ seeds: 2 }), hashesOf({ firstSeed: 3, seeds: 2 })]);
  assert.deepEqual(together.flat(), alone);
  assert.equal(new Set(alone.map(({ hash }) => hash)).size, 4);
});

test("all faults have ended when chaos resolves", () =>
  simulate({ seeds: 15 }, async (sim) => {
    const startMs = Date.now() - Math.floor(performance.now());
    let lastMs = 0;
    const clock = sim.service("clock", { report: (wallMs: number) => (lastMs = wallMs) });
    sim.app("worker", () => setInterval(() => clock.report(Date.now()), 50));
    await sim.chaos(2000);
    await sim.sleep(400);
    assert.ok(Math.abs(startMs + performance.now() - lastMs) < 110);
  }));

test("state that outlasts a run is reported as nondeterminism", async () => {
  const report =
    /^seed 1 ran differently the second time.*\n {2}first run: hash \w+ at [\d.]+ s, passes\n {2}second run: hash /;
  let runs = 0;
  await assert.rejects(
    simulate({}, async (sim) => void (await sim.client().put("key", `${runs++}`))),
    { message: report },
  );
  await assert.rejects(
    simulate({}, (sim) => sim.service("log", { add: (_: number) => undefined }).add(runs++)),
    { message: report },
  );
  await assert.rejects(
    simulate({}, (sim) => sim.sleep(runs++ / 100)),
    { message: report },
  );
  runs = 0;
  await assert.rejects(
    simulate({}, () => assert.equal(runs++, 0)),
    { message: report },
  );
  runs = 0;
  await assert.rejects(
    simulate({}, () => assert.notEqual(runs++, 2)),
    { message: /^seed 2 ran differently/ },
  );
});

test("an unhandled rejection names its seed, and doesn't reach the test runner", async () => {
  const body = async (sim: Simulation): Promise<void> => {
    sim.app("worker", () => void Promise.reject(new Error("forgotten")));
    await sim.sleep(100);
  };
  await assert.rejects(simulate({ firstSeed: 7 }, body), {
    message: /^seed 7 fails: forgotten\n +[\d.]+ s {2}worker {2}throws Error: forgotten/,
  });
});

test("a test body that returns before its apps or faults start fails", async () => {
  await assert.rejects(
    simulate({}, (sim) => sim.app("w", () => undefined)),
    /the test body returned before the app w started/,
  );
  await assert.rejects(
    simulate({}, (sim) => void sim.chaos(5000)),
    /the test body returned before sim.chaos\(\) began/,
  );
  await simulate({ seeds: 1 }, (sim) => Promise.race([sim.chaos(5000), sim.sleep(1000)]));
});

test("process.exit fails the seed, even if the app catches its error", async () => {
  const body = (sim: Simulation): Promise<void> => {
    sim.app("w", () => assert.throws(() => process.exit(3)));
    return sim.sleep(100);
  };
  await assert.rejects(simulate({}, body), / w {2}throws Error: process.exit\(3\) isn't simulated/);
});

test("a trace has the console output of its run", async (t) => {
  const log = t.mock.method(console, "log", () => undefined);
  replaying(t, "3");
  await simulate({}, (sim) => {
    sim.app("w", () => console.log("%d lines:\nsecond", 2));
    return sim.sleep(100);
  });
  const lines = readFileSync(readdirSync(".")[0] ?? "", "utf8")
    .trimEnd()
    .split("\n");
  const printed = lines.map((line) => JSON.parse(line)).filter(({ replica }) => replica === "w");
  assert.deepEqual(
    printed.map(({ stream, text }) => `${stream} ${text}`),
    ["stdout 2 lines:", "stdout second"],
  );
  assert.equal(log.mock.callCount(), 3, "the run, its check and the traced run");
  assert.equal(Reflect.get(console, "log"), log);
});

test("simulate rejects invalid options", async () => {
  const refusals: [unknown, RegExp][] = [
    [{ seed: 3 }, /unknown field of the options of simulate: 'seed'; did you mean seeds\?/],
    [{ seeds: 0 }, /seeds must be a positive integer, but is 0/],
    [{ seeds: "5" }, /seeds must be a positive integer, but is '5'/],
    [{ firstSeed: 0.5 }, /firstSeed must be a non-negative integer/],
    [{ limitMs: Number.POSITIVE_INFINITY }, /limitMs must be a positive, finite number/],
    [() => undefined, /the options of simulate must be an object/],
  ];
  for (const [options, message] of refusals)
    await assert.rejects(
      simulate(options as never, () => undefined),
      message,
    );
  await assert.rejects(simulate({}, undefined as never), /the body of simulate must be a function/);
});

test("the simulation's methods reject invalid arguments", () =>
  simulate({ seeds: 1 }, async (sim) => {
    sim.service("books", { count: () => 0 });
    const inflict = (fault: object) => () => sim.inflict({ kind: "pause", target: "m1", ms: 1, ...fault });
    const refusals: [() => unknown, RegExp][] = [
      [inflict({ target: "w1" }), /unknown target "w1" of a fault; the targets are m1, m2, m3, books$/],
      [inflict({ target: "test" }), /unknown target "test"/],
      [inflict({ target: undefined }), /unknown target undefined/],
      [inflict({ kind: "partition" }), /unknown kind of fault: 'partition'; use pause, crash, isolate, clock, stop$/],
      [inflict({ kind: "crash", target: "books" }), /the service books can't crash/],
      [inflict({ ms: -1 }), /the ms field of a fault must be a finite, non-negative number, but is -1/],
      [inflict({ at: 5 }), /unknown field of a fault: 'at'/],
      [() => sim.chaos(1000, ["pauses" as never]), /did you mean pause\?/],
      [() => sim.chaos(1000, []), /the kinds of sim.chaos must be a non-empty array/],
      [() => sim.sleep(Number.NaN), /the duration of sim.sleep must be a finite, non-negative number/],
      [() => sim.app("m1", () => undefined), /cannot add the app m1: the member m1 has that name/],
      [() => sim.app("", () => undefined), /the name of an app must be/],
      [() => sim.app("w", "missing.js"), /missing.js doesn't exist/],
      [() => sim.app("w", () => undefined, { restarts: true } as never), /did you mean restart\?/],
      [() => sim.app("w", () => undefined, { env: { PORT: 1 } } as never), /env must be an object of strings/],
      [() => sim.service("s", { get() {} }, { unreliable: 1 } as never), /unreliable must be true or false/],
      [() => sim.service("empty", {}), /the service empty has no methods/],
      [() => Reflect.apply(sim.client, sim, [{ endpoints: [] }]), /sim.client takes no options/],
    ];
    for (const [call, message] of refusals) assert.throws(call, message);
    await assert.rejects(
      simulate({}, () => undefined),
      /a simulation can't run inside another one/,
    );
  }));

test("the replay command matches the test runner in use", () => {
  const commandUnder = (env: NodeJS.ProcessEnv, given: object = {}): string =>
    commandForSeed(4, { env, argv: ["node", "my test.js"], execArgv: [], ...given });
  assert.equal(commandUnder({}, { argv: ["node", "a.js", "it's", "b"] }), "KEELSON_SEED=4 node a.js 'it'\\''s' b");
  assert.equal(commandUnder({ NODE_TEST_CONTEXT: "child-v8" }), "KEELSON_SEED=4 node --test 'my test.js'");
  assert.equal(commandUnder({}, { execArgv: ["--import", "tsx"] }), "KEELSON_SEED=4 node --import tsx 'my test.js'");
  const execArgv = ["--test-timeout=0", "--import=tsx", "--require-module", "--import", "tsx", "--env-file", ".env"];
  assert.equal(
    commandUnder({ NODE_TEST_CONTEXT: "child-v8" }, { execArgv }),
    "KEELSON_SEED=4 node --import=tsx --env-file=.env --test 'my test.js'",
  );
  assert.equal(commandUnder({}, { argv: ["/opt/node 24/node", "a.js"] }), "KEELSON_SEED=4 '/opt/node 24/node' a.js");
  assert.equal(commandUnder({ VITEST: "true" }), "KEELSON_SEED=4 npx vitest run");
  assert.equal(commandUnder({ JEST_WORKER_ID: "1" }), "KEELSON_SEED=4 npx jest");
  assert.equal(
    commandUnder({ JEST_WORKER_ID: "1" }, { execArgv: ["--experimental-vm-modules"] }),
    "KEELSON_SEED=4 NODE_OPTIONS=--experimental-vm-modules npx jest",
  );
});

test("members don't use the client of node:http, which libraries such as nock intercept", async (t) => {
  for (const name of ["request", "get", "ClientRequest"] as const) t.mock.method(http, name, () => assert.fail(name));
  await simulate({ seeds: 1 }, async (sim) => {
    await sim.client().put("a", "1");
    assert.equal((await sim.client().getKey("a"))?.text, "1");
  });
});
