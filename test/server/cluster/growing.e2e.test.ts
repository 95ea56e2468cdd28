// A cluster of one process that grows by `member add`, without --learner.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";

test("a single-member cluster accepts writes before and after an added voter starts", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  const second = await cluster.createJoiner("second");
  const first = cluster.member(0);
  await using client = new Client({ endpoints: [first.clientUrl] });
  const { member } = await client.cluster.add([second.peerUrl]);
  assert.equal(member.isLearner, false);
  await client.put("alone", "1");
  await first.kill();
  first.start();
  await first.ready();
  await client.put("alone", "2");

  second.start();
  await second.ready();
  await using other = new Client({ endpoints: [second.clientUrl] });
  assert.equal((await other.getKey("alone"))?.version, 2);
  await other.put("together", "1");
});
