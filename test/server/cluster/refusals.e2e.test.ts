// A member without a quorum rejects the requests that it has not forwarded, with an error that shows that they were not
// applied.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { Channel } from "../../support/wire/channel.ts";
import { callRpc } from "../../support/wire/rpcs.ts";

test("a member without a leader rejects writes with a definite error", async (t) => {
  const flags = ["--heartbeat-interval=50", "--election-timeout=500"];
  const cluster = await Cluster.start({ product: "keelson", size: 2, flags });
  t.after(() => cluster.stop());
  const { clientUrl } = cluster.member(0);
  await cluster.member(1).kill();
  const isLeaderless = async (): Promise<boolean> =>
    (await (await fetch(`${clientUrl}/health`)).text()).includes("NO LEADER");
  await eventually("it has no leader", isLeaderless); // until then, it appends writes to its log
  assert.equal((await fetch(`${clientUrl}/health`)).status, 503);
  const channel = await Channel.connect(clientUrl);
  t.after(() => channel.close());
  const added = await callRpc(channel, "MemberAdd", { peerURLs: ["http://127.0.0.1:1"] });
  assert.equal(added.ok || added.message, "etcdserver: unhealthy cluster");
  const written = await callRpc(channel, "Put", { key: "k", value: "v" });
  assert.equal(written.ok || written.message, "etcdserver: no leader");
});
