// A member whose queue of sign-ins is full refuses some of them. The client retries.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../../src/index.ts";
import { RpcError } from "../../../src/protocol/etcd/index.ts";
import { serveMember } from "../../api/memory-member.ts";
import { serveUsers } from "../../api/serve-users.ts";

test("a sign-in that is refused with too many requests is retried", async (t) => {
  await using users = await serveUsers();
  const outcomes: string[] = [];
  await using served = await serveMember({ member: users.member, accessed: ({ outcome }) => outcomes.push(outcome) });
  const busy = () => Promise.reject(new RpcError("resource-exhausted", "etcdserver: too many requests"));
  t.mock.method(users.member, "linearize", busy, { times: 2 });
  const client = new Client({ endpoints: [served.address], credentials: { user: "ann", password: "ann's" } });
  t.after(() => client.close());
  await client.put("app/w", "1");
  assert.deepEqual(outcomes, ["resource-exhausted", "resource-exhausted", "ok", "ok"]);
});
