// Tests an auth token that becomes invalid between two attempts of a lease grant, after the first was applied.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, RpcError } from "../../../src/client/index.ts";
import { serveMember } from "../../support/memory-host.ts";

test("a retried lease grant recognizes its own lease after reauthentication", async (t) => {
  await using served = await serveMember({ limits: { bcryptCost: 4 } });
  await using client = new Client({ endpoints: [served.address], credentials: { user: "root", password: "secret" } });
  await client.auth.addUser("root", { password: "secret" });
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  await using admin = new Client({ endpoints: [served.address], credentials: { user: "root", password: "secret" } });
  await client.get("signs in");
  const execute = served.member.execute.bind(served.member);
  const loseAnswer = async (...args: Parameters<typeof execute>): Promise<never> => {
    await execute(...args);
    await admin.auth.changePassword("root", "secret");
    throw new RpcError("unavailable", "etcdserver: leader changed");
  };
  t.mock.method(served.member, "execute", loseAnswer, { times: 1 });
  const { id } = await client.grantLease(60);
  assert.deepEqual(await client.leases(), [id]);
});
