// A joining member rejects calls until it has caught up. This state is temporary, so a client that has no other
// endpoint retries.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { serveMember } from "../../support/memory-host.ts";

test("a client with one endpoint retries until the member has caught up", async (t) => {
  let isCatchingUp = false;
  const outcomes: string[] = [];
  const accessed = ({ outcome }: { readonly outcome: string }): void => {
    outcomes.push(outcome);
    isCatchingUp = false;
  };
  await using served = await serveMember({ accessed });
  t.mock.getter(served.member, "isCatchingUp", () => isCatchingUp);
  await using client = new Client({ endpoints: [served.address] });
  for (const call of [() => client.put("k", "v"), () => client.get("k", { serializable: true })]) {
    isCatchingUp = true;
    await call();
    assert.deepEqual(outcomes.splice(0), ["unavailable", "ok"]);
  }
});
