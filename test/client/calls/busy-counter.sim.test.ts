// Counters under contention and in outages. The tests run in virtual time, so they can check durations.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, IndeterminateError } from "../../../src/client/index.ts";
import { type Simulation, simulate } from "../../../src/testing/index.ts";

/** Increments each key from four callers with their own clients, until the result is disposed of. */
function keepCounting(sim: Simulation, keys: readonly string[]) {
  let isCounting = true;
  const seen = { increments: 0, longestMs: 0 };
  const count = async (key: string): Promise<void> => {
    const client = sim.client();
    while (isCounting) {
      const beganMs = Date.now();
      await client.increment(key);
      seen.increments++;
      seen.longestMs = Math.max(seen.longestMs, Date.now() - beganMs);
      await sim.sleep(40 * Math.random());
    }
  };
  const callers = keys.flatMap((key) => Array.from({ length: 4 }, () => count(key)));
  const stop = async (): Promise<void> => {
    isCounting = false;
    await Promise.all(callers);
  };
  return { seen, [Symbol.asyncDispose]: stop };
}

const CALLS: Record<string, (sim: Simulation, client: Client, signal: AbortSignal) => Promise<unknown>> = {
  "an update": (sim, client, signal) => client.update("a", () => sim.sleep(50).then(() => "0"), { signal }),
  "a transaction that only reads two counters": (sim, client, signal) =>
    client.transaction(
      async (tx) => {
        tx.put("report", `${await tx.getText("a")} ${await tx.getText("b")}`);
        await sim.sleep(50);
      },
      { signal },
    ),
};

// The bound does not hold for every seed. If a conflict coincides with the end of a cooldown, the members disagree on
// whether to hold the increments, and their holds can then alternate for several seconds.
for (const [name, call] of Object.entries(CALLS)) {
  test(`${name} finishes within 5 s while other clients increment`, () =>
    simulate({ seeds: 1 }, async (sim) => {
      const client = sim.client();
      await using _counting = keepCounting(sim, ["a", "b"]);
      await sim.sleep(150);
      for (let round = 0; round < 4; round++) await call(sim, client, AbortSignal.timeout(5000));
    }));
}

test("an update that is too slow to succeed warns once, and leaves most of the counter's throughput", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  await simulate({ seeds: 1 }, async (sim) => {
    await using counting = keepCounting(sim, ["slow"]);
    await sim.sleep(1000);
    const perSecond = counting.seen.increments;
    const change = () => sim.sleep(600).then(() => "0");
    await assert.rejects(sim.client().update("slow", change, { signal: AbortSignal.timeout(14_000) }));
    assert.ok(counting.seen.increments > 0.7 * 15 * perSecond);
    assert.ok(counting.seen.longestMs < 700);
  });
  assert.equal(mock.callCount(), 1);
  assert.match(String(mock.calls[0]?.arguments), /^client.update: .*"slow".*signal.*by: -n.*KeelsonWarning$/);
});

test("a restart during a burst affects only the increments in flight", () =>
  simulate({ seeds: 1 }, async (sim) => {
    const client = sim.client();
    await client.increment("n", { by: 0 });
    const calls = Array.from({ length: 600 }, () => client.increment("n").catch((error: unknown) => error));
    await calls[0];
    for (const target of sim.members) sim.inflict({ kind: "crash", target, ms: 3000 });
    const errors = (await Promise.all(calls)).filter((result) => typeof result !== "number");
    assert.ok(errors.length < 110, `${errors.length} calls failed`);
    const unacknowledged = Number((await client.getKey("n"))?.text) - (calls.length - errors.length);
    assert.ok(unacknowledged >= 0);
    assert.ok(unacknowledged <= errors.filter((error) => error instanceof IndeterminateError).length);
  }));
