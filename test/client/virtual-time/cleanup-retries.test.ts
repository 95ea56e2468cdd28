// Failed releases are retried in the background, as the doc comment of `Lock.release` promises.
import assert from "node:assert/strict";
import { RpcError } from "../../../src/client/index.ts";
import { type Program, type Stage, testOnStage } from "./stage.ts";

const LONG = { ttlSeconds: 900 };
/** Longer than the request timeout, so that the first attempt of every cleanup fails. */
const OUTAGE_MS = 12_000;
const RECOVERY_MS = 3000;

/** Disconnects the program for a while. Resolves when its retries have had time to succeed. */
async function outage(stage: Stage, program: Program, ms = OUTAGE_MS): Promise<void> {
  const reconnect = program.cutOff();
  program.disconnect();
  await stage.sleep(ms);
  reconnect();
  await stage.sleep(RECOVERY_MS);
}

testOnStage("releases and cancelled waits take effect after an outage", async (stage) => {
  const program = await stage.enableAuthentication();
  const { client } = program;
  const [lock, leadership, lease] = await Promise.all([
    client.lock("a", LONG),
    client.campaign("b", "v", LONG),
    client.lease(900),
  ]);
  const waiter = client.lock("a", { ...LONG, signal: AbortSignal.timeout(1000) });
  await stage.sleep(500);
  await Promise.all([
    outage(stage, program),
    assert.rejects(waiter, { name: "TimeoutError" }),
    assert.rejects(lock.release(), RpcError),
    assert.rejects(leadership.resign({ signal: AbortSignal.timeout(100) }), RpcError),
    assert.rejects(lease.revoke(), RpcError),
  ]);
  assert.deepEqual(await client.leases(), []);
  program.takeRequests();
  await stage.sleep(OUTAGE_MS);
  assert.deepEqual(program.takeRequests(), []);
});

testOnStage("revoking a lease by an application-supplied ID is not retried in the background", async (stage) => {
  const program = stage.program();
  const { client } = program;
  const [chosen, granted] = [await client.lease(900, { id: 7n }), await client.grantLease(900)];
  await Promise.all([
    outage(stage, program),
    assert.rejects(chosen.revoke()),
    assert.rejects(client.revokeLease(granted)),
  ]);
  assert.equal((await client.leases()).length, 2);
});

testOnStage("a retried revocation does not revoke a new lease that reuses the ID", async (stage) => {
  const program = stage.program();
  const lease = await program.client.lease(900);
  const recovered = outage(stage, program);
  await assert.rejects(lease.revoke());
  await stage.other.revokeLease(lease);
  await stage.until(() => program.client.grantLease(900, { id: lease.id }).then(Boolean, () => false));
  program.takeRequests();
  await recovered;
  assert.deepEqual([await stage.other.leases(), program.takeRequests()], [[lease.id], []]);
});

testOnStage("a retried revocation still prevents a delayed lock request from acquiring the lock", async (stage) => {
  const program = stage.program();
  const delayed = Promise.withResolvers<unknown>();
  stage.onNextWrite((apply) => {
    delayed.resolve(outage(stage, program, 2 * OUTAGE_MS).then(apply));
    return delayed.promise;
  });
  await assert.rejects(program.client.lock("name", LONG));
  await Promise.allSettled([delayed.promise]);
  assert.equal(await stage.other.lockHolder("name"), undefined);
});

/** Applies the next write, and starts an outage before its response. Resolves after the recovery. */
function outageAfterNextWrite(stage: Stage, program: Program): Promise<void> {
  return new Promise((resolve) => stage.onNextWrite((apply) => apply().finally(() => resolve(outage(stage, program)))));
}

for (const keepSeconds of [900, Number.POSITIVE_INFINITY]) {
  testOnStage(
    `the retried cleanup of a cancelled once deletes only its own claim (keepSeconds ${keepSeconds})`,
    async (stage) => {
      const program = stage.program();
      for (const replacement of [undefined, "another caller's claim"]) {
        const recovered = outageAfterNextWrite(stage, program);
        const options = { keepSeconds, signal: AbortSignal.timeout(500) };
        await assert.rejects(
          program.client.once("job", () => "done", options),
          { name: "TimeoutError" },
        );
        assert.ok(await stage.other.getKey("job"));
        if (replacement !== undefined) await stage.other.put("job", replacement);
        await recovered;
        assert.equal((await stage.other.getKey("job"))?.text, replacement);
      }
    },
  );
}

testOnStage(
  "once keeps its completion record if the write's response is lost, and releases its lock",
  async (stage) => {
    const program = stage.program({ requestTimeoutMs: 2000 });
    const recovered = Promise.withResolvers<void>();
    const job = () => recovered.resolve(outageAfterNextWrite(stage, program));
    await assert.rejects(
      program.client.once("job", job, { ...LONG, ifInterrupted: "rerun", signal: AbortSignal.timeout(500) }),
    );
    await recovered.promise;
    assert.ok(await stage.other.getKey("job"));
    assert.equal(await stage.other.lockHolder("job#once"), undefined);
  },
);

testOnStage(
  "background retries of a lock release stop after 10 minutes",
  async (stage) => {
    const program = stage.program();
    const lock = await program.client.lock("name", LONG);
    await Promise.all([outage(stage, program, 620_000), assert.rejects(lock.release())]);
    assert.ok(Number(program.timesOf("LeaseRevoke").at(-1)) > 590_000);
    assert.ok(await stage.other.lockHolder("name"));
  },
  { limitMs: 700_000 },
);

testOnStage("close sends a release that is still being retried", async (stage) => {
  const { client } = stage.program();
  const lock = await client.lock("name", LONG);
  stage.onNextWrite(() => Promise.reject(new RpcError("resource-exhausted", "etcdserver: too many requests")));
  await assert.rejects(lock.release());
  client.close();
  await stage.sleep(RECOVERY_MS);
  assert.equal(await stage.other.lockHolder("name"), undefined);
});
