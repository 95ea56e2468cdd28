// Requests beyond a limit. These tests also run on etcd.
import assert from "node:assert/strict";
import { test } from "node:test";
import { op } from "../../../src/client/index.ts";
import type { Backend } from "./testbed.ts";

const TOO_MANY = "etcdserver: too many operations in txn request";

export function portableLimitTests(start: () => Promise<Backend>): void {
  const refusal = (message: string | RegExp, advice: RegExp, code = "invalid-argument") => ({
    name: "RpcError",
    code,
    message,
    advice,
    stack: advice,
  });

  test("an oversized request is rejected with etcd's message, and advice that names its size and the flag", async () => {
    await using backend = await start();
    const client = backend.client();
    const wide = client.transaction(async (tx) => {
      await tx.get("limits/0");
      for (let at = 0; at < 129; at++) tx.put(`limits/${at}`, "");
    });
    await assert.rejects(wide, refusal(TOO_MANY, /has 129; .*--max-txn-ops.*128.*: 1, written: 129/));
    await assert.rejects(
      client.put("k", Buffer.alloc(1_600_000)),
      refusal("etcdserver: request is too large", /the request has 1600007 bytes.*--max-request-bytes.*1572864/),
    );
    const huge = client.transaction((tx) => tx.put("k", Buffer.alloc(2_100_000)));
    await assert.rejects(
      huge,
      refusal(
        /^grpc: received message larger than max \(\d+ vs\. \d+\)$/,
        /the request has 21000\d\d bytes/,
        "resource-exhausted",
      ),
    );
  });

  test("a deeply nested transaction is applied or rejected without a stack overflow", async () => {
    await using backend = await start();
    const client = backend.client();
    const commit = (levels: number) => {
      let operation = op.delete("limits/deep");
      for (let level = 0; level < levels; level++) operation = op.txn({ do: [operation] });
      return client.txn().do(operation).commit();
    };
    assert.equal((await commit(127)).succeeded, true);
    for (const levels of [128, 2000])
      await assert.rejects(commit(levels), refusal(TOO_MANY, new RegExp(`nested ${levels} `)));
    for (const levels of [2001, 5000])
      await assert.rejects(commit(levels), refusal(TOO_MANY, /nested more than 2000 levels/));
  });
}
