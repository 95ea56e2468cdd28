// Runs examples/queue under `keelson/testing`. Broken copies of the queue show that the scenarios can fail.
import "../testing/package-sources.ts";
import assert from "node:assert/strict";
import { once } from "node:events";
import { beforeEach, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Attempt, TaskQueue, WorkOptions } from "../../examples/queue/queue.js";
import { type Client, IndeterminateError } from "../../src/index.ts";
import { type Simulation, simulate } from "../../src/testing/index.ts";
import { seedRange } from "../support/seed-range.ts";
import { APPS, breakQuorum, ignoreOutage, until } from "../testing/recipes/runs.ts";
import { type Edit, readSource, writeEdited } from "./example-code.ts";

type Open = (client: Client) => TaskQueue<unknown>;
type Scenario = (sim: Simulation, open: Open) => Promise<void>;
type Handler = (payload: unknown, attempt: Attempt) => unknown;

const LIMIT_MS = 900_000;

beforeEach((t) => void (t as TestContext).mock.method(console, "error", () => {}));

async function run(scenario: Scenario, seeds: { readonly seeds: number }, edits: readonly Edit[] = []): Promise<void> {
  const { taskQueue } = await import(writeEdited(readSource("examples/queue/queue.js"), edits, "queue.mjs"));
  await simulate({ ...seeds, limitMs: LIMIT_MS }, (sim) => scenario(sim, (client) => taskQueue(client, "q")));
}

/** Tests a scenario with one seed, and checks that it fails with each edit in `bugs`. */
function testQueue(name: string, scenario: Scenario, bugs: readonly Edit[] = []): void {
  test(name, async () => {
    await run(scenario, { seeds: 1 });
    for (const bug of bugs) await assert.rejects(run(scenario, { seeds: 1 }, [bug]), /seed 1 fails/, `${bug[0]}`);
  });
}

function startWorker(sim: Simulation, open: Open, handle: Handler, options: WorkOptions = {}, name = "w1"): void {
  sim.app(name, ({ client }) => open(client).work(handle, { ttlSeconds: 3, ...options }), { restart: true });
}

/** Waits until no task is left, and returns the values of the dead letters by ID. */
async function drained(sim: Simulation): Promise<Record<string, string>> {
  const client = sim.client();
  const read = (folder: string) => client.get(`queues/q/${folder}/`, { prefix: true });
  const deadline = Date.now() + 200_000;
  while ((await read("tasks").catch(ignoreOutage))?.count !== 0) {
    assert.ok(Date.now() < deadline, "tasks are stuck");
    await sim.sleep(500);
  }
  return Object.fromEntries((await read("dead")).kvs.map((kv) => [kv.keyText.split("/").at(-1), kv.text]));
}

const underFaults: Scenario = async (sim, open) => {
  const [accepted, finished] = [new Set<string>(), new Set<unknown>()];
  const attempts: string[] = [];
  const handle: Handler = async (payload, { id, attempt, signal }) => {
    attempts.push(`${id} ${attempt}`);
    if (attempt === 1 && id.endsWith("0")) throw new Error("try again");
    for (let step = 0; step < 10; step++) {
      if (signal.aborted) return;
      await sleep(200);
    }
    finished.add(payload);
  };
  for (const name of APPS) startWorker(sim, open, handle, { attemptsMax: 20, backoffMs: 100 }, name);
  let next = 0;
  sim.app("producer", async ({ client }) => {
    // After a failure or a crash, the same task is added again.
    for (; next < 30; await sleep(700)) {
      const id = `task-${next}`;
      if ((await open(client).add(id, { id }).catch(ignoreOutage)) === undefined) continue;
      accepted.add(id);
      next++;
    }
  });
  await sim.chaos(25_000);
  await until(sim, () => next === 30);
  assert.deepEqual(await drained(sim), {});
  assert.ok(new Set(attempts).size === attempts.length, "an attempt ran twice");
  assert.ok(
    [...accepted].every((id) => finished.has(id)),
    "a task was lost",
  );
};

test("under random faults, every accepted task finishes, and no attempt runs twice", () =>
  run(underFaults, seedRange(10)));

test("random faults expose a queue that deletes a task before it runs", () =>
  assert.rejects(
    run(underFaults, { seeds: 200 }, [["op.put(key, taskWith(INTERRUPTED))", "op.delete(key)"]]),
    /a task was lost/,
  ));

testQueue(
  "a paused worker that resumes does not disturb the worker that took over its task",
  async (sim, open) => {
    const attempts: number[] = [];
    const handle =
      (name: string): Handler =>
      async (_, { attempt }) => {
        if (attempts.push(attempt) === 1) sim.inflict({ kind: "pause", target: name, ms: 10_000 });
        await sleep(attempt === 1 ? 1000 : 20_000);
        if (attempt === 1) throw new Error("too late");
      };
    for (const name of APPS) startWorker(sim, open, handle(name), {}, name);
    await open(sim.client()).add(null);
    assert.deepEqual([await drained(sim), attempts], [{}, [1, 2]]);
  },
  [[/const when = .*/, "const when = [];"]],
);

testQueue("a task waits for its delay, backs off, and becomes a dead letter with its last error", async (sim, open) => {
  const times = [Date.now()];
  const fail: Handler = (payload, { attempt }) => {
    times.push(Date.now());
    Object.assign(payload as object, { to: "modified" });
    throw new Error(`failure ${attempt}`);
  };
  startWorker(sim, open, fail, { attemptsMax: 4, backoffMs: 2000 });
  await open(sim.client()).add({ to: "ada" }, { id: "a", delayMs: 10_000 });
  const { a = "" } = await drained(sim);
  assert.deepEqual(JSON.parse(a), { payload: { to: "ada" }, attempts: 4, error: "Error: failure 4" });
  const gaps = times.slice(1).map((time, at) => time - (times[at] ?? 0));
  assert.deepEqual([Number(gaps[0]) >= 10_000, ...gaps.slice(1).map((ms) => Math.floor(ms / 1000))], [true, 2, 4, 8]);
});

testQueue("workers fill all their slots, and run each task once even if it outlasts the TTL", async (sim, open) => {
  const ids = Array.from({ length: 30 }, (_, at) => `task/${at}`);
  const queue = open(sim.client());
  for (const id of ids) assert.deepEqual([await queue.add(1, { id }), await queue.add(2, { id })], [true, false]);
  const started: string[] = [];
  let [running, runningMax] = [0, 0];
  const handle: Handler = async (_, { id }) => {
    started.push(id);
    runningMax = Math.max(runningMax, ++running);
    await sleep(10_000);
    running--;
  };
  for (const name of APPS) startWorker(sim, open, handle, { concurrency: 4 }, name);
  assert.deepEqual(await drained(sim), {});
  assert.deepEqual([started.toSorted(), runningMax], [ids.toSorted(), 12]);
  assert.equal(await queue.add(3, { id: "task/0" }), false);
});

testQueue(
  "a task that crashes its worker becomes a dead letter, but the tasks beside it do not",
  async (sim, open) => {
    const queue = open(sim.client());
    for (const id of ["poison", "a", "b", "c"]) await queue.add(null, { id });
    const handle: Handler = async (_, { id }) => {
      await sleep(id === "poison" ? 2000 : 8000);
      if (id === "poison") sim.inflict({ kind: "crash", target: "w1", ms: 5000 });
      await sleep(100);
    };
    startWorker(sim, open, handle, { attemptsMax: 3 });
    const poison = JSON.stringify({ payload: null, attempts: 3, error: "the attempt did not finish" });
    assert.deepEqual(await drained(sim), { poison });
  },
  [
    ["task.error !== INTERRUPTED", "true"],
    ["attempts: attempt, error", "attempts, error"],
  ],
);

testQueue(
  "invalid values and tasks that hang don't stop a worker",
  async (sim, open) => {
    const client = sim.client();
    const invalid = { empty: "", text: "{", nothing: "null", negative: '{"attempts":-1}' };
    for (const [id, value] of Object.entries(invalid)) await client.put(`queues/q/tasks/0/${id}`, value);
    for (const id of ["hangs", "stops", "works"]) await open(client).add(null, { id });
    const handle: Handler = async (_, { id, signal }) => {
      if (id === "hangs") await new Promise(() => {});
      if (id === "stops") await once(signal, "abort");
    };
    startWorker(sim, open, handle, { concurrency: 1, attemptsMax: 2, timeoutMs: 5000 });
    const { hangs = "", stops = "", ...others } = await drained(sim);
    for (const text of [hangs, stops]) assert.match(text, /timed out after 5000 ms/);
    assert.deepEqual(others, invalid);
  },
  [
    ["[action(signal), timedOut]", "[action(signal)]"],
    ["signal.throwIfAborted();", ""],
  ],
);

testQueue(
  "a lost response neither duplicates a task nor uses up an attempt",
  async (sim, open) => {
    const client = sim.client();
    let writes = 0;
    const loseEveryOther = <T>(result: T): T => {
      if (++writes % 2 === 1) throw new IndeterminateError("unavailable", "the response was lost");
      return result;
    };
    const [transaction, txn] = [client.transaction.bind(client), client.txn.bind(client)];
    client.transaction = (action) => transaction(action).then(loseEveryOther);
    client.txn = (parts) => Object.assign(txn(parts), { commit: () => txn(parts).commit().then(loseEveryOther) });
    assert.equal(await open(client).add(null), true);
    const [shutdown, attempts] = [new AbortController(), [] as number[]];
    const worker = open(client).work((_, { attempt }) => attempts.push(attempt), { signal: shutdown.signal });
    assert.deepEqual([await drained(sim), attempts], [{}, [1]]);
    shutdown.abort();
    await worker;
  },
  [
    ["!(error instanceof IndeterminateError)", "true"],
    ["owner === token", "false"],
  ],
);

testQueue("at shutdown, a worker finishes its running tasks, and starts no others", async (sim, open) => {
  const client = sim.client();
  for (const id of ["a", "b", "c"]) await open(client).add(null, { id });
  const shutdown = new AbortController();
  const handle: Handler = async (_, { id, signal }) => {
    await sleep(1000);
    shutdown.abort();
    await sleep(id === "a" ? 1000 : 5000, undefined, { signal });
  };
  await open(client).work(handle, { concurrency: 2, signal: shutdown.signal });
  const { kvs } = await client.get("queues/q/locks/", { rangeEnd: "queues/q0" });
  assert.deepEqual(
    kvs.map((kv) => [kv.keyText.at(-1), kv.json()]),
    [["c", { payload: null, attempts: 0 }]],
  );
});

testQueue("a worker outlasts a lost quorum, and stops when its client is closed", async (sim, open) => {
  const client = sim.client();
  const worker = open(client).work(() => {});
  await open(client).add(null, { delayMs: 2000 });
  breakQuorum(sim, 40_000);
  assert.deepEqual(await drained(sim), {});
  client.close();
  await worker;
});

testQueue("invalid arguments are rejected before anything is stored", async (sim, open) => {
  const client = sim.client();
  const queue = open(client);
  for (const options of [{ delayMs: Number.NaN }, { delayMs: Date.now() }, { delay: 1 }, { id: "" }, { id: 1 }])
    await assert.rejects(queue.add(null, options as never), TypeError);
  await assert.rejects(queue.add("x".repeat(100_000)), RangeError);
  for (const options of [{ concurrency: 0 }, { timeoutMs: 2 ** 31 }, { attempts: 3 }])
    assert.throws(() => queue.work(() => {}, options), TypeError);
  assert.equal((await client.get("queues/", { prefix: true })).count, 0);
});
