// Tests which steps a failure report shows, and its message when it finds none.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/index.ts";
import { type Simulation, simulate } from "../../src/testing/index.ts";
import { sleep } from "./programs/common.ts";

type Main = (client: Client) => Promise<unknown>;

/** The report of apps that run for 20 s alongside a health check, after which the body throws `message`. */
function reportOf(message: string, apps: Readonly<Record<string, Main>>): Promise<string> {
  const body = async (sim: Simulation): Promise<void> => {
    for (const [name, main] of Object.entries(apps)) sim.app(name, ({ client }) => main(client));
    sim.app("monitor", ({ client }) => setInterval(() => client.getKey("health"), 500));
    await sim.sleep(20_000);
    throw new Error(message);
  };
  return simulate({ seeds: 1 }, body).then(() => "it passes", String);
}

function refreshing(key: string): Main {
  return async (client) => {
    await client.put(key, "ada");
    for (let request = 0; request < 40; request++) {
      const session = await client.getKey(key);
      await sleep(200);
      if (session !== undefined) await client.put(key, session.value);
    }
  };
}

for (const [key, message] of [
  ["sessions/7", "sessions/7 exists after its logout"],
  ["sessions/7", "session 7 exists after its logout"],
  ["s:180069", "180069 exists after its logout"],
  ["session", "the session exists after its logout"],
  ["users/ada@example.org", "found users/ada@example.org."],
] as const) {
  test(`the report for "${message}" shows an early delete and the put that undid it`, async () => {
    const logout: Main = (client) => sleep(1100).then(() => client.delete(key));
    const report = await reportOf(message, { web1: refreshing(key), web2: refreshing(key), logout });
    assert.match(report, /(web\d) +getKey .* → "ada".*\n(.*\n)*.* logout +delete .*\n.* \1 +put /);
    assert.doesNotMatch(report, /health|The error (names|message mentions) no/);
  });
}

test("a report shows the single lost update among many writes to a key", async () => {
  const counting =
    (startMs: number, times: number): Main =>
    async (client) => {
      await sleep(startMs);
      for (let time = 0; time < times; time++) {
        const count = Number((await client.getKey("visits"))?.text ?? 0);
        await sleep(100);
        await client.put("visits", `${count + 1}`);
      }
    };
  const twice =
    (first: Main, second: Main): Main =>
    (client) =>
      first(client).then(() => second(client));
  const report = await reportOf("visits is too low", {
    a: twice(counting(0, 1), counting(1000, 20)),
    b: twice(counting(50, 1), counting(6000, 20)),
  });
  assert.match(report, /a +put "visits" = "1".*\n.* b +put "visits" = "1"/);
});

test("a report finds a key inside a transaction and in a prefix delete", async () => {
  const report = await reportOf("orders/7 is gone", {
    shop: async (client) => {
      await client.transaction((tx) => tx.put("orders/7", "paid"));
      await client.put("orders/70", "paid");
    },
    cleaner: (client) => sleep(1000).then(() => client.delete("orders/", { prefix: true })),
  });
  assert.match(
    report,
    /shop +transaction \[put "orders\/7" = "paid"\].*\n.* delete "orders\/" \(prefix\).*\n.* throws/,
  );
});

test("a report explains when it finds no related steps", async () => {
  const web: Main = (client) => client.put("k", "v", { ttlSeconds: 60 });
  for (const message of ["something is wrong", "orders/7 is missing", "60 are missing"])
    assert.match(
      await reportOf(message, { web }),
      /fails: .*\n.* throws .*\nThe error message mentions no .* related steps/,
    );
});

test("a report warns when its steps may be unrelated to the error", async () => {
  const racing: Main = (client) => client.getKey("k").then(() => sleep(100).then(() => client.put("k", "17")));
  const apps = { a: racing, b: racing };
  assert.match(await reportOf("it is wrong", apps), /put "k".* may be unrelated: a put that overwrites/s);
  assert.match(await reportOf("17 is wrong", apps), /put "k".* the calls that mention its number 17\./s);
});

test("a report matches a number in the error to the argument of a service call", async () => {
  const failure = simulate({ seeds: 1 }, async (sim) => {
    const books = sim.service("books", { issue: (_: number) => undefined });
    for (const name of ["a", "b"]) sim.app(name, () => books.issue(4));
    await sim.sleep(1000);
    throw new Error("invoice 4 was issued twice");
  });
  await assert.rejects(failure, /books\.issue\(4\).*\n.*books\.issue\(4\)/);
});

test("a report escapes control characters in keys and errors", async () => {
  const failing = simulate({ seeds: 1 }, async (sim) => {
    sim.app("writer", ({ client }) => client.put("key\u009b", "1"));
    await sim.sleep(1000);
    throw new Error("key\u009b is \u001b[31mwrong\u001b[39m\u001b[2J");
  });
  const { message } = await failing.then(
    () => assert.fail("it passes"),
    (error: Error) => error,
  );
  assert.match(message, /^seed 1 fails: key\\u009b is wrong\\u001b\[2J\n.*put "key\\u009b"/);
  assert.doesNotMatch(message.replaceAll("\n", ""), /\p{Cc}/u);
});

test("a report warns when a short key may match the error message by accident", async () => {
  const apps: Record<string, Main> = { writer: (client) => client.put("a", "1") };
  assert.match(await reportOf("a job ran twice", apps), /use the key "a", which may match the error by accident/);
  assert.doesNotMatch(await reportOf('"a" is wrong', apps), /by accident/);
});

test("the seed and its failure are printed before the first run of shrinking", async (t) => {
  const events: string[] = [];
  t.mock.method(process.stderr, "write", (text: string) => events.push(text) > 0);
  const simulation = simulate({ firstSeed: 7 }, async (sim) => {
    events.push("run");
    sim.app("w", async ({ client }) => {
      for (;;)
        await client.put("beat", "1").then(
          () => sleep(500),
          () => undefined,
        );
    });
    await sim.chaos(10_000, ["crash"]);
    throw new Error("broken");
  });
  await assert.rejects(simulation, /seed 7 fails: broken/);
  const printedAt = events.findIndex((event) => event.startsWith("seed 7 fails: broken\nShrinking"));
  // The second run checks that the failure repeats.
  assert.deepEqual([printedAt, events[3]], [2, "run"]);
});
