// An error that a member sends after it has applied a write.
import assert from "node:assert/strict";
import { test } from "node:test";
import { status } from "@grpc/grpc-js";
import { Client } from "../../../src/client/index.ts";
import { FakeMember } from "../fake-member.ts";

test("a write whose response is too large is indeterminate and is not retried", async () => {
  const message = "the request was carried out, but the answer is too large";
  await using member = await FakeMember.start({ put: () => ({ code: status.RESOURCE_EXHAUSTED, details: message }) });
  await using client = new Client({ endpoints: [member.endpoint] });
  await assert.rejects(client.put("k", "v"), { name: "IndeterminateError", code: "resource-exhausted", message });
  assert.equal(member.calls.put, 1);
});
