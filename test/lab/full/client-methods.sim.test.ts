// The system `full` calls each method of the client with each option, from the workload that the table names.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { getCallSites } from "node:util";
import { ClusterCalls } from "../../../src/client/cluster.ts";
import { AuthCalls, Client, MaintenanceCalls } from "../../../src/client/index.ts";
import { simulateFullSeed } from "../../../src/lab/full/index.ts";
import { ClientTraffic } from "../../../src/lab/full/traffic.ts";
import { membersOf } from "../../client/public-methods.ts";
import { CHECKS } from "./client-methods.ts";

const SEEDS_MAX = 500;
const OWNERS = { client: Client, auth: AuthCalls, cluster: ClusterCalls, maintenance: MaintenanceCalls };

test("each simulator workload calls the client methods and options listed for it in the coverage table", async () => {
  const missing = new Set(
    [...CHECKS].flatMap(([subject, check]) => ("caller" in check ? `${subject} in ${check.caller}` : [])),
  );
  const observe = (prototype: object, method: string, subject: string): void => {
    const original = Reflect.get(prototype, method);
    Reflect.set(prototype, method, function (this: unknown, ...args: unknown[]) {
      const caller = path.basename(getCallSites(2)[1]?.scriptName ?? "", ".ts");
      const options = args.flatMap((each) => (each?.constructor === Object ? Object.entries(each) : []));
      missing.delete(`${subject} in ${caller}`);
      for (const [name, value] of options) if (value) missing.delete(`${subject} ${name} in ${caller}`);
      return original.apply(this, args);
    });
  };
  for (const [name, owner] of Object.entries(OWNERS))
    for (const method of membersOf(owner)) observe(owner.prototype, method, `${name}.${method}`);
  observe(ClientTraffic.prototype, "connect", "new Client");

  for (let seed = 1; missing.size > 0 && seed <= SEEDS_MAX; seed++) {
    const { violation } = await simulateFullSeed(String(seed));
    assert.equal(violation, undefined, `keelson simulate --system full --seed ${seed}`);
  }
  assert.deepEqual([...missing], []);
});
