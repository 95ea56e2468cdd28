// A refused token between two attempts of an idempotent write: the first attempt's unknown outcome must outlast the new sign-in.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RpcError } from "../../protocol/etcd/index.ts";
import { IndeterminateError } from "../errors.ts";
import { SignIn } from "./sign-in.ts";

const UNKNOWN = new IndeterminateError("unavailable", "the connection was lost");
const REFUSAL = Object.assign(new RpcError("unauthenticated", "etcdserver: invalid auth token"), { cause: UNKNOWN });

test("if the new sign-in fails, the write stays indeterminate", async () => {
  let signIns = 0;
  const signIn = new SignIn(async () => {
    if (++signIns > 1) throw new RpcError("unavailable", "etcdserver: no leader");
    return "old";
  });
  await assert.rejects(
    signIn.withToken({}, () => Promise.reject(REFUSAL)),
    (error) => error === UNKNOWN,
  );
});
