// Every wait of a call ends at the call's deadline, or when its signal is aborted.
import assert from "node:assert/strict";
import { type CallOptions, KV, Lease } from "../../../src/client/index.ts";
import { connectionOf } from "../../../src/client/internal/index.ts";
import { assertTime, type Program, type Stage, testOnStage } from "./stage.ts";

const LIMIT_MS = 500;
const ignore = () => undefined;
type Call = (options: Partial<CallOptions>) => Promise<unknown>;

const putOf =
  ({ client }: Program): Call =>
  (options) =>
    client.connection.unary(KV.method.put, { key: Buffer.from("k") }, { kind: "write", ...options });

/** Returns a program whose only call slot is taken by a write that hangs. */
async function withHangingWrite(stage: Stage, options = {}): Promise<Program> {
  const program = stage.program(options);
  await program.client.put("k", "");
  connectionOf(program.client).limiters.calls.inFlightMax = { calls: 1, bytes: Number.POSITIVE_INFINITY };
  stage.onNextWrite(() => new Promise(ignore));
  putOf(program)({ timeoutMs: 60_000 }).catch(ignore);
  return program;
}

const WAITS: Record<string, (stage: Stage) => Promise<Call>> = {
  async "a connection"(stage) {
    const program = stage.program();
    program.cutOff();
    return putOf(program);
  },
  async "a login"(stage) {
    const program = await stage.enableAuthentication();
    program.cutOff();
    return putOf(program);
  },
  async "a ping"(stage) {
    const program = stage.program();
    await program.client.put("k", "");
    await stage.sleep(60_000);
    program.cutOff();
    return putOf(program);
  },
  "a slot": async (stage) => putOf(await withHangingWrite(stage)),
  async "earlier writes"(stage) {
    const program = await withHangingWrite(stage);
    putOf(program)({}).catch(ignore);
    return (options) =>
      program.client.connection.unary(Lease.method.leaseRevoke, { ID: 1n }, { kind: "write", ...options });
  },
  async "a response"(stage) {
    stage.onNextWrite(() => new Promise(ignore));
    return putOf(stage.program());
  },
};

for (const [wait, prepare] of Object.entries(WAITS)) {
  testOnStage(`timeoutMs limits the wait for ${wait}`, async (stage) => {
    const call = await prepare(stage);
    const expected = wait === "a response" ? { name: "IndeterminateError" } : { name: "RpcError", code: "unavailable" };
    assertTime(await stage.timeOf(assert.rejects(call({ timeoutMs: LIMIT_MS }), expected)), LIMIT_MS);
  });
  testOnStage(`a signal ends the wait for ${wait}, and is the error's cause`, async (stage) => {
    const call = await prepare(stage);
    const cancel = new AbortController();
    const failed = assert.rejects(call({ signal: cancel.signal }), { code: "cancelled", cause: "shutdown" });
    await stage.sleep(200);
    cancel.abort("shutdown");
    assert.equal(await stage.timeOf(failed), 0);
  });
}

testOnStage("requestTimeoutMs and a signal limit the wait for a key's queue", async (stage) => {
  const { client } = stage.program({ requestTimeoutMs: LIMIT_MS });
  stage.onNextWrite(() => new Promise(ignore));
  const cancel = new AbortController();
  const calls = [undefined, undefined, cancel.signal].map((signal) =>
    assert.rejects(client.increment("k", { signal })),
  );
  const [timedOut, cancelled] = [1, 2].map((at) => stage.timeOf(calls[at] ?? assert.fail()));
  await stage.sleep(200);
  cancel.abort();
  assertTime((await cancelled) ?? 0, 200);
  assertTime((await timedOut) ?? 0, LIMIT_MS);
});

testOnStage("calls that share a failed connection attempt each have their caller in the stack", async (stage) => {
  const program = stage.program();
  program.cutOff();
  const handleRequest = async () => void (await program.client.get("k"));
  const errors = await Promise.all([1, 2, 3].map(() => handleRequest().catch((error) => error)));
  for (const { stack } of errors) assert.match(stack, /handleRequest/);
});

testOnStage("an abort during a callback or after a conflict is the error's cause too", async (stage) => {
  const { client } = stage.program();
  const expected = { code: "cancelled", cause: "shutdown" };
  const duringChange = new AbortController();
  const hang = () => new Promise<undefined>(() => duringChange.abort("shutdown"));
  await assert.rejects(client.update("k", hang, duringChange), expected);

  const program = stage.program();
  const afterConflict = new AbortController();
  program.afterNext("Txn", () => afterConflict.abort("shutdown"));
  const conflict = () => stage.other.put("k", "other").then(() => "own");
  await assert.rejects(program.client.update("k", conflict, afterConflict), expected);
});
