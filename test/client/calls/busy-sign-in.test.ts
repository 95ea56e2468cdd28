// A member rejects Authenticate calls when its queue is full. The client must retry them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, RpcError } from "../../../src/client/index.ts";
import { serveMember } from "../../support/memory-host.ts";

test("the client retries authentication after a too-many-requests error", async (t) => {
  const outcomes: string[] = [];
  await using served = await serveMember({
    limits: { bcryptCost: 4 },
    accessed: ({ outcome }) => outcomes.push(outcome),
  });
  await using admin = new Client({ endpoints: [served.address] });
  await admin.auth.addUser("root", { password: "secret" });
  await admin.auth.grantRole("root", "root");
  await admin.auth.enable();
  outcomes.length = 0;
  const busy = () => Promise.reject(new RpcError("resource-exhausted", "etcdserver: too many requests"));
  t.mock.method(served.member, "linearize", busy, { times: 2 });
  await using client = new Client({ endpoints: [served.address], credentials: { user: "root", password: "secret" } });
  await client.put("k", "v");
  assert.deepEqual(outcomes, ["resource-exhausted", "resource-exhausted", "ok", "ok"]);
});
