// The client with a server that answers as etcd's gRPC proxy does. test/etcd/grpc-proxy.test.ts runs the real one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { status } from "@grpc/grpc-js";
import { Client } from "../../src/client/index.ts";
import { FakeMember } from "./fake-member.ts";

const withoutCode = (text: string) => ({ code: status.UNKNOWN, details: `etcdserver: ${text}` });

test("a write that may have been applied is indeterminate and is sent once, also with the code UNKNOWN", async () => {
  const texts = [
    "request timed out",
    "request timed out, possibly due to previous leader failure",
    "request timed out, possibly due to connection lost",
    "request timed out, leader transfer took too long",
    "request cancelled",
    "leader changed",
    "server stopped",
  ];
  for (const text of texts) {
    await using proxy = await FakeMember.start({ put: () => withoutCode(text) });
    await using client = new Client({ endpoints: [proxy.endpoint] });
    await assert.rejects(client.put("k", "v"), { name: "IndeterminateError", message: `etcdserver: ${text}` });
    assert.equal(proxy.calls.put, 1);
  }
});

test("a read is retried after a timeout with the code UNKNOWN, and a refusal gets its code back", async () => {
  const texts = ["request timed out", "leader changed", "permission denied"];
  await using proxy = await FakeMember.start({ range: () => withoutCode(texts.shift() ?? "") });
  await using client = new Client({ endpoints: [proxy.endpoint] });
  await assert.rejects(client.get("k"), { name: "RpcError", code: "permission-denied" });
});

test("a watch that the proxy cancels during an outage is retried", async () => {
  const reasons = [
    "etcdserver: leader changed",
    "rpc error: code = Unavailable desc = transport is closing",
    "etcdserver: permission denied",
  ];
  await using proxy = await FakeMember.start({
    watch: (stream) => stream.send({ header: {}, created: true, canceled: true, cancelReason: reasons.shift() ?? "" }),
  });
  await using client = new Client({ endpoints: [proxy.endpoint] });
  await assert.rejects(client.watch("k").ready(), { code: "permission-denied" });
});
