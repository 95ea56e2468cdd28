// What an aborted signal means for a running job, a live map and a pending call.
import assert from "node:assert/strict";
import { syncLive } from "../../../src/client/index.ts";
import { abortOf, type Stage, testOnStage } from "./stage.ts";

type Job = (signal: AbortSignal, stage: Stage) => Promise<unknown>;

const JOBS: Record<string, Job> = {
  "polls its signal": (signal, stage) => stage.until(() => signal.aborted),
  "polls the reason": (signal, stage) => stage.until(() => signal.reason !== undefined),
  "catches throwIfAborted": (signal, stage) =>
    stage.until(() => signal.throwIfAborted() ?? false).catch(() => undefined),
  "awaits the abort event": (signal) => abortOf(signal),
  "sets onabort": (signal) => new Promise((resolve) => (signal.onabort = resolve)),
  "listens to a derived signal": (signal) => abortOf(AbortSignal.any([signal])),
  "catches an aborted call": (signal, { other }) => other.lock("busy", { signal }).catch(() => undefined),
  "derives a signal after the abort": (signal, stage) =>
    stage.sleep(5000).then(() => AbortSignal.any([signal]).aborted),
  "ignores its signal": (_, stage) => stage.sleep(5000),
  "checks its signal before its last step": (signal, stage) => signal.throwIfAborted() ?? stage.sleep(5000),
  "passed its signal to an earlier call": (signal, stage) =>
    stage.other.put("k", "v", { signal }).then(() => stage.sleep(5000)),
};

for (const [kind, job] of Object.entries(JOBS)) {
  for (const event of ["a shutdown", "the loss of its lock"]) {
    testOnStage(`after ${event}, a "rerun" job that ${kind} is not recorded`, async (stage) => {
      const { client } = stage.program();
      await client.lock("busy");
      const shutdown = new AbortController();
      let runs = 0;
      const options = { ifInterrupted: "rerun", signal: shutdown.signal } as const;
      const counted = ({ signal }: { signal: AbortSignal }) => {
        runs++;
        return job(signal, stage);
      };
      const call = client.once("job", counted, options);
      const outcome = call.then(
        ({ ran }) => ran,
        (error) => error.code ?? error.message,
      );
      await stage.sleep(2000);
      if (event === "a shutdown") shutdown.abort(new Error("shutdown"));
      else await stage.other.delete("job#once/", { prefix: true });
      assert.equal(await outcome, event === "a shutdown" ? "shutdown" : "failed-precondition");
      assert.deepEqual([runs, (await stage.other.get("job")).count], [1, 0]);
    });
  }
}

testOnStage('a "rerun" job that throws when it loses its lock runs again after each of many outages', async (stage) => {
  const program = stage.program();
  let runs = 0;
  const job = async ({ signal }: { signal: AbortSignal }) => {
    if (++runs === 6) return "done";
    const reconnect = program.cutOff();
    throw await abortOf(signal).finally(reconnect);
  };
  assert.deepEqual(await program.client.once("job", job, { ifInterrupted: "rerun" }), { ran: true, value: "done" });
});

testOnStage("a permanent job never starts with an aborted signal, whenever its call is cancelled", async (stage) => {
  for (const method of ["Range", "Txn", "LeaseRevoke"]) {
    const program = stage.program();
    const cancel = new AbortController();
    program.afterNext(method, () => cancel.abort(new Error("enough")));
    const options = { keepSeconds: Number.POSITIVE_INFINITY, signal: cancel.signal };
    await assert.rejects(
      program.client.once("job", () => assert.fail("started"), options),
      /enough/,
    );
    await stage.untilKeys("job", 0);
  }
});

testOnStage("a timeout limits only the first read of a live map, but another abort stops the map", async (stage) => {
  const program = stage.program();
  const shutdown = new AbortController();
  const timed = await program.client.live("flags/", { signal: AbortSignal.timeout(1000) });
  const stopped = await program.client.live("flags/", { signal: shutdown.signal });
  shutdown.abort();
  await stage.sleep(2000);
  await stage.other.put("flags/beta", "on");
  await syncLive(timed);
  assert.deepEqual([timed.get("beta"), stopped.get("beta"), stopped.isConnected], ["on", undefined, false]);
  program.cutOff();
  await assert.rejects(program.client.live("flags/", { signal: AbortSignal.timeout(1000) }), { code: "cancelled" });
});

testOnStage(
  "an aborted call names the last known obstacle, until the cluster has recovered",
  async (stage) => {
    const { client } = stage.program();
    await client.put("k", "v");
    const heals = stage.run.members.map((member) => stage.partition(member));
    await stage.sleep(10_000);
    const signal = AbortSignal.timeout(1000);
    // The last call waits in the queue of its key, and makes no attempt of its own.
    const calls = [client.get("k", { signal }), client.increment("n", { signal }), client.increment("n", { signal })];
    const message = /^the call was aborted by its signal; .* etcdserver: no leader$/;
    await Promise.all(calls.map((call) => assert.rejects(call, { code: "cancelled", message })));
    for (const heal of heals) heal();
    await client.get("k");
    await assert.rejects(client.get("k", { signal }), { message: "the call was aborted by its signal" });
  },
  { size: 3 },
);

testOnStage("an aborted call says that no member could be reached", async (stage) => {
  const { client } = stage.program({ dialer: () => assert.fail("no route") });
  await assert.rejects(client.get("k", { signal: AbortSignal.timeout(500) }), /aborted by its signal; .*no route/);
});
