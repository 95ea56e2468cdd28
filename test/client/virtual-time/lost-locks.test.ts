// What a call reports if its callback has lost its lock, or was told to stop.
import assert from "node:assert/strict";
import { type Client, type Comparison, compare, type LockedAction, type Turn } from "../../../src/client/index.ts";
import { type Stage, testOnStage } from "./stage.ts";

const LOST = { code: "failed-precondition", message: /ttlSeconds.*Its work may have been done/ };
const RERUN = { ifInterrupted: "rerun" } as const;

/** Deletes the lock of "job", and gives its holder time to notice. */
async function takeLock(stage: Stage): Promise<void> {
  await stage.other.delete("job", { prefix: true });
  await stage.sleep(500);
}

type Run = (client: Client, job: (turn: Turn) => Promise<unknown>, signal?: AbortSignal) => Promise<unknown>;
const RUNS: Record<string, Run> = {
  elect: (client, job, signal) => client.elect("job", job, { signal }),
  'a "rerun" job': (client, job, signal) => client.once("job", job, { ...RERUN, signal }),
};

for (const [name, run] of Object.entries(RUNS))
  testOnStage(`${name} rejects unrecorded if its signal is aborted when it returns`, async (stage) => {
    const { client } = stage.program();
    await assert.rejects(
      run(client, () => takeLock(stage)),
      LOST,
    );
    const shutdown = new AbortController();
    await assert.rejects(
      run(client, async () => shutdown.abort("shutdown"), shutdown.signal),
      (error) => error === "shutdown",
    );
    assert.equal((await client.get("job", { prefix: true })).count, 0);
  });

testOnStage('an abort after a "rerun" job has returned leaves it recorded, and the call resolves', async (stage) => {
  const { client } = stage.program();
  const shutdown = new AbortController();
  const job = () => stage.onNextWrite((apply) => apply().finally(() => shutdown.abort()));
  assert.equal((await client.once("job", job, { ...RERUN, signal: shutdown.signal })).ran, true);
  assert.notEqual(await client.getKey("job"), undefined);
});

for (const method of ["lock", "tryLock"] as const)
  testOnStage(`${method} reports a lost lock only to a callback that never used its argument`, async (stage) => {
    const { client } = stage.program();
    const run = (action: LockedAction<unknown>) =>
      method === "lock" ? client.lock("job", action) : client.tryLock("job", action);
    await assert.rejects(
      run(async (..._: unknown[]) => await takeLock(stage)),
      LOST,
    );
    const fenced = await run(async (lock) => {
      await takeLock(stage);
      return (await client.txn().when(lock.held).commit()).succeeded;
    });
    assert.equal(fenced, false);
    assert.equal(await run(() => "kept"), "kept");
    assert.equal(await run((lock) => lock[Symbol.asyncDispose]()), undefined);
  });

testOnStage("a transaction with `when` commits only while its condition holds", async (stage) => {
  const { client } = stage.program();
  const lock = await client.lock("job");
  let runs = 0;
  const add = (meanwhile?: () => Promise<unknown>) =>
    client.transaction(
      async (tx) => {
        const count = Number((await tx.getText("count")) ?? 0);
        if (++runs === 1) await meanwhile?.();
        tx.put("count", `${count + 1}`);
      },
      { when: lock.held },
    );
  await add(() => stage.other.put("count", "10"));
  assert.equal(runs, 2, "a conflict is retried");
  runs = 0;
  await assert.rejects(
    add(() => takeLock(stage)),
    { code: "failed-precondition" },
  );
  assert.equal(runs, 1);
  const read = (when: Comparison[]) => client.transaction((tx) => tx.getText("count"), { when });
  await assert.rejects(read([lock.held]), { code: "failed-precondition" });
  assert.equal(await read([compare.version("count", ">", 0)]), "11");
  await assert.rejects(client.transaction(assert.fail as never, { when: lock as never }), TypeError);
});

testOnStage("lock.release works as an abort listener, and does not reject there in an outage", async (stage) => {
  const program = stage.program();
  for (const isCutOff of [false, true]) {
    const lock = await program.client.lock("job");
    const shutdown = new AbortController();
    shutdown.signal.addEventListener("abort", lock.release);
    const reconnect = isCutOff ? program.cutOff() : undefined;
    shutdown.abort();
    await stage.sleep(15_000);
    reconnect?.();
    assert((await stage.timeOf(stage.untilKeys("job/", 0))) < 10_000);
  }
});
