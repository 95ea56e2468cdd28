// Tests when the client reauthenticates, and the outcome of the call that was rejected.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RpcError } from "../../protocol/etcd/index.ts";
import { IndeterminateError } from "../errors.ts";
import { Deadline } from "./deadline.ts";
import { SignIn } from "./sign-in.ts";

const CALL = {
  deadline: new Deadline({ requestTimeoutMs: Number.POSITIVE_INFINITY, limiters: { calls: { stalledMs: 0 } } }),
};
const UNKNOWN = new IndeterminateError("unavailable", "the connection was lost");
const REFUSAL = Object.assign(new RpcError("unauthenticated", "etcdserver: invalid auth token"), { cause: UNKNOWN });

test("a write stays indeterminate if reauthentication fails", async () => {
  let signIns = 0;
  const signIn = new SignIn(async () => {
    if (++signIns > 1) throw new RpcError("unavailable", "etcdserver: no leader");
    return "old";
  });
  await assert.rejects(
    signIn.withToken(CALL, () => Promise.reject(REFUSAL)),
    (error) => error === UNKNOWN,
  );
});

test("permission denied triggers authentication only if the call had no token because auth was disabled", async () => {
  const denied = new RpcError("permission-denied", "etcdserver: permission denied");
  let signIns = 0;
  const signIn = new SignIn(async () => {
    if (++signIns === 1) throw new RpcError("failed-precondition", "etcdserver: authentication is not enabled");
    return "new";
  });
  const token = await signIn.withToken(CALL, async (metadata) => metadata?.["token"] ?? Promise.reject(denied));
  assert.equal(token, "new");
  await assert.rejects(
    signIn.withToken(CALL, () => Promise.reject(denied)),
    denied,
  );
  assert.equal(signIns, 2);
});
