// The metrics for leases, compaction, snapshots, peers and clients must have the same meaning as in etcd.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { fetchText } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { waitUntilTrimmed } from "../../support/cluster/raft-log.ts";
import { eventually } from "../../support/eventually.ts";
import { postToGateway } from "../../support/wire/gateway.ts";

let cluster: Cluster;
before(async () => {
  cluster = await Cluster.start({ product: "keelson", size: 3, flags: ["--snapshot-count=10"] });
});
after(() => cluster.stop());

/** The sum of the series of a metric whose labels contain `labels`. NaN if there is none. */
async function sum(members: readonly MemberProcess[], name: string, labels = ""): Promise<number> {
  const texts = await Promise.all(members.map(async ({ clientUrl }) => (await fetch(`${clientUrl}/metrics`)).text()));
  const lines = texts.flatMap((text) => text.split("\n"));
  const series = lines.filter((line) => line.split(/[ {]/, 1)[0] === name && line.includes(labels));
  return series.length === 0 ? Number.NaN : series.reduce((total, line) => total + Number(line.split(" ").at(-1)), 0);
}

test("metrics count leases, watch events, compactions and RPCs", async () => {
  const member = cluster.member(0);
  const own = (name: string, labels?: string) => sum([member], name, labels);
  await using client = new Client({ endpoints: [member.clientUrl] });
  await using watch = client.watch("k");
  await watch.ready();
  await client.put("k", "1");
  await client.put("k", "2", { ttlSeconds: 2 });
  const lease = await client.lease(60);
  await postToGateway(member, "lease/keepalive", { ID: `${lease.id}` });
  await lease.revoke();
  for await (const { events } of watch) if (events.some(({ type }) => type === "delete")) break;
  await client.compact((await client.put("other", "1")).header.revision);
  await eventually("the compaction has ended", async () => (await own("etcd_debugging_mvcc_db_compaction_last")) > 0);

  assert.equal(await own("etcd_debugging_lease_granted_total"), 2);
  assert.equal(await own("etcd_debugging_lease_revoked_total"), 2);
  assert.equal(await own("etcd_debugging_lease_ttl_total_sum"), 62);
  assert.ok((await sum(cluster.members, "etcd_debugging_lease_renewed_total")) >= 1);
  assert.ok((await sum(cluster.members, "etcd_debugging_server_lease_expired_total")) >= 1);
  assert.equal(await own("etcd_debugging_mvcc_events_total"), 3);
  assert.equal(await own("etcd_debugging_mvcc_db_compaction_keys_total"), 3);
  assert.equal(await own("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"), 1);
  assert.equal(await own("etcd_server_apply_duration_seconds_count", 'op="Put",success="true"'), 3);
  // A revocation and an expiry have the same label, and Prometheus drops a repeated series.
  const series = (await fetchText(member, "/metrics")).match(/^[^#\n].* /gm) ?? [];
  assert.equal(new Set(series).size, series.length);
  assert.equal(await own("grpc_server_msg_sent_total", '"Put"'), 3);
  assert.ok((await own("grpc_server_msg_sent_total", 'grpc_method="Watch"')) >= 3);
  assert.ok((await own("grpc_server_msg_received_total", '"LeaseKeepAlive"')) >= 1);
  assert.ok((await own("etcd_server_client_requests_total", '"unknown",type="unary"')) >= 6);
  assert.equal(await own("etcd_cluster_version", '"3.5"'), 1);
});

test("metrics count HTTP/1.1 client traffic and WAL bytes", async () => {
  const member = cluster.member(1);
  const key = Buffer.from("large").toString("base64");
  await postToGateway(member, "kv/put", { key, value: Buffer.alloc(100_000).toString("base64") });
  await postToGateway(member, "kv/range", { key });
  for (const name of ["network_client_grpc_received", "network_client_grpc_sent", "disk_wal_write"]) {
    const bytes = await sum([member], `etcd_${name}_bytes_total`);
    assert.ok(bytes > 100_000 && bytes < 1_000_000, `${name}: ${bytes}`);
  }
});

test("metrics report a disconnected peer and its snapshot transfer", async () => {
  const away = cluster.member(((await cluster.leader()) + 1) % 3);
  const others = cluster.members.filter((member) => member !== away);
  await away.kill();
  await eventually("the peer is inactive", async () => (await sum(others, "etcd_network_active_peers", "} 0")) === 0);
  await eventually(
    "both members have counted the disconnect",
    async () => (await sum(others, "etcd_network_disconnected_peers_total")) >= 2,
  );

  await using client = new Client({ endpoints: others.map(({ clientUrl }) => clientUrl) });
  await client.put("k", "missed");
  const { raftIndex: missedIndex } = await client.maintenance.status();
  // The log keeps 5,000 entries for followers.
  for (let round = 0; round < 12; round++) await Promise.all(Array.from({ length: 500 }, () => client.put("k", "v")));
  await waitUntilTrimmed(others, missedIndex);
  const saves = "etcd_debugging_snap_save_total_duration_seconds_count";
  for (const member of others)
    await eventually("it has saved a snapshot", async () => (await sum([member], saves)) > 0);
  await cluster.startMembers([away]);
  assert.ok((await sum([away], "etcd_network_snapshot_receive_success")) >= 1);
  await eventually("the leader knows", async () => (await sum(others, "etcd_network_snapshot_send_success")) >= 1);
  assert.equal(await sum([away], "etcd_network_snapshot_receive_inflights_total"), 0);
  assert.equal(await sum([away], "etcd_server_snapshot_apply_in_progress_total"), 0);
});
