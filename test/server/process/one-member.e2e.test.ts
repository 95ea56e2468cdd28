// Tests a single member process: its HTTP endpoints, startup errors and shutdown.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import http from "node:http";
import path from "node:path";
import { after, before, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { runKeelson } from "../../support/run-program.ts";
import { postToGateway } from "../../support/wire/gateway.ts";

let cluster: Cluster;

before(async () => {
  cluster = await Cluster.start({ product: "keelson" });
});
after(() => cluster.stop());

const url = (): string => cluster.member(0).clientUrl;
const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** Uses node:http, because fetch does not allow setting Host and Origin. */
function getWith(headers: Record<string, string>, clientUrl = url()): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    http
      .get(`${clientUrl}/version`, { headers, agent: false }, (response) => {
        response.resume();
        resolve(response.statusCode);
      })
      .on("error", reject);
  });
}

test("gRPC and JSON see the same store, and a restart keeps it", async () => {
  await using client = new Client({ endpoints: [url()] });
  await client.put("greeting", "hello");
  const range = { key: Buffer.from("greeting").toString("base64") };
  const before = await postToGateway(cluster.member(0), "kv/range", range);
  assert.match(before, new RegExp(Buffer.from("hello").toString("base64")));
  const member = cluster.member(0);
  assert.equal(await member.stop(), 0, "a clean shutdown");
  member.start();
  await member.ready();
  assert.equal(textOf((await client.getKey("greeting"))?.value), "hello");
  await member.kill();
  member.start();
  await member.ready();
  await client.put("greeting", "again");
  assert.equal((await client.getKey("greeting"))?.version, 2);
});

test("defragmentation reclaims the space freed by an immediately preceding compaction", async () => {
  await using client = new Client({ endpoints: [url()] });
  const value = Buffer.alloc(100_000, "x");
  for (let version = 0; version < 100; version++) await client.put("large", value);
  const { header } = await client.get("large");
  const { dbSize } = await client.maintenance.status();
  await client.compact(Number(header.revision));
  await client.maintenance.defragment();
  const after = (await client.maintenance.status()).dbSize;
  assert.ok(after < 1_000_000, `${dbSize} bytes before, ${after} after`);
});

test("a member serves the health and version endpoints, and checks the Host and Origin headers", async () => {
  assert.deepEqual(await (await fetch(`${url()}/health`)).json(), { health: "true", reason: "" });
  assert.equal(await (await fetch(`${url()}/readyz`)).text(), "ok\n");
  assert.match(await (await fetch(`${url()}/livez?verbose`)).text(), /^\[\+\]serializable_read ok$/m);
  assert.deepEqual(await (await fetch(`${url()}/version`)).json(), { etcdserver: "3.5.33", etcdcluster: "3.5.0" });
  const vars = (await (await fetch(`${url()}/debug/vars`)).json()) as Record<string, Record<string, unknown>>;
  assert.equal(vars["raft.status"]?.["raftState"], "StateLeader");
  assert.ok(Number(vars["memstats"]?.["HeapAlloc"]) > 0);
  assert.equal((await fetch(`${url()}/health`, { method: "POST" })).status, 405);
  assert.equal((await fetch(`${url()}/nothing`)).status, 404);
  assert.equal(await getWith({ host: "etcd.monitoring.svc" }), 200, "Prometheus knows the member by another name");
  assert.equal(await getWith({ host: "evil.example", origin: "http://evil.example" }), 421);
  assert.equal(await getWith({ origin: "http://evil.example" }), 403);
  const put = { key: "YQ==", value: "YQ==" };
  const foreign = { method: "POST", body: JSON.stringify(put), headers: { origin: "http://evil.example" } };
  assert.equal((await fetch(`${url()}/v3/kv/put`, foreign)).status, 403, "a web page must not write");
});

test("a member exports every metric that etcd's alerts and dashboards use, with real values", async () => {
  await using client = new Client({ endpoints: [url()] });
  const value = async (name: string): Promise<number | undefined> => {
    const text = await (await fetch(`${url()}/metrics`)).text();
    const line = text.split("\n").find((row) => row.startsWith(`${name} `) || row.startsWith(`${name}{`));
    return line === undefined ? undefined : Number(line.split(" ").at(-1));
  };
  const before = await value("etcd_mvcc_put_total");
  await client.put("counted", "1");
  await client.delete("counted");
  assert.equal(await value("etcd_mvcc_put_total"), (before ?? 0) + 1);
  const text = await (await fetch(`${url()}/metrics`)).text();
  const missing = ALERTED.filter((name) => !text.includes(`# TYPE ${name} `));
  assert.deepEqual(missing, []);
  assert.equal(await value("etcd_server_has_leader"), 1);
  assert.equal(await value("etcd_server_is_leader"), 1);
  assert.ok(((await value("etcd_mvcc_db_total_size_in_bytes")) ?? 0) > 0);
  assert.ok(((await value("etcd_disk_wal_fsync_duration_seconds_count")) ?? 0) > 0);
  assert.ok(((await value("process_resident_memory_bytes")) ?? 0) > 1e6);
  assert.match(
    text,
    /grpc_server_handled_total\{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"\} [1-9]/,
  );
});

const ALERTED = [
  ...["grpc_server_handled_total", "grpc_server_started_total"],
  ...["etcd_server_has_leader", "etcd_server_leader_changes_seen_total", "etcd_server_is_leader", "etcd_server_id"],
  ...["etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total"],
  ...["etcd_server_proposals_failed_total", "etcd_server_proposals_pending"],
  ...["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes", "etcd_server_quota_backend_bytes"],
  ...["etcd_disk_wal_fsync_duration_seconds", "etcd_disk_backend_commit_duration_seconds"],
  ...["etcd_network_peer_round_trip_time_seconds", "etcd_network_peer_sent_bytes_total"],
  ...["etcd_network_peer_received_bytes_total", "etcd_network_peer_sent_failures_total"],
  ...["etcd_network_client_grpc_sent_bytes_total", "etcd_network_client_grpc_received_bytes_total"],
  ...["process_resident_memory_bytes", "process_open_fds", "process_max_fds"],
  ...["etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_watch_stream_total"],
  ...["etcd_debugging_mvcc_slow_watcher_total", "etcd_debugging_mvcc_keys_total"],
  ...["etcd_debugging_mvcc_pending_events_total", "etcd_mvcc_put_total", "etcd_mvcc_delete_total"],
  ...["etcd_mvcc_txn_total", "etcd_mvcc_range_total", "etcd_server_slow_apply_total"],
  ...["etcd_server_slow_read_indexes_total", "etcd_server_heartbeat_send_failures_total"],
  ...["etcd_server_version", "etcd_cluster_version", "os_fd_used", "os_fd_limit"],
  // Since etcd 3.6 and 3.7.
  ...["etcd_network_known_peers", "etcd_debugging_server_alarms", "etcd_server_range_duration_seconds"],
  ...["etcd_server_request_duration_seconds", "etcd_server_healthcheck", "etcd_server_healthchecks_total"],
];

test("a failure to start is reported in one line, with status 2", async () => {
  const [client = 0, peer = 0] = await freePorts(2);
  const dataDir = path.join(cluster.directory, "m1");
  const flags = (clientPort: number, peerPort: number, directory: string): string[] => [
    ...["serve", "--name=m1", `--data-dir=${directory}`, `--listen-client-urls=http://127.0.0.1:${clientPort}`],
    ...[`--listen-peer-urls=http://127.0.0.1:${peerPort}`],
  ];
  const refused = async (words: string[], expected: RegExp): Promise<void> => {
    const { status, stderr } = await runKeelson(words);
    assert.equal(status, 2, stderr);
    const lines = stderr.trimEnd().split("\n");
    assert.match(lines.at(-1) ?? "", expected);
    assert.doesNotMatch(stderr, /\n\s+at /, "no stack trace");
  };
  await refused(flags(client, peer, dataDir), /the data directory .* is in use by process \d+/);
  const used = Number(new URL(url()).port);
  await refused(
    flags(used, peer, dataDir),
    /cannot listen on http:\/\/127\.0\.0\.1:\d+ \(--listen-client-urls\): the port is in use$/,
  );
  const other = path.join(cluster.directory, "other");
  await refused(flags(client, used, other), /--listen-peer-urls: cannot listen on .*already in use/);
  const third = path.join(cluster.directory, "third");
  const logInFile = [...flags(client, peer, third), `--wal-dir=${path.join(dataDir, "member", "identity.json")}`];
  await refused(logInFile, /^keelson: --data-dir \S+: cannot lock \S+: ENOTDIR: not a directory/);
  await refused(["serve", "--snapshot-count=none"], /--snapshot-count is "none"; allowed: an integer from 0/);
  await refused(["serve", "--cert-file=a.pem"], /--cert-file and --key-file must be set together/);
  await refused(["serve", "--nonsense"], /there is no flag --nonsense/);
});

test("a member refuses to start if its WAL is missing", async () => {
  const member = cluster.member(0);
  await member.kill();
  const wal = path.join(cluster.directory, "m1", "member", "wal");
  rmSync(wal, { recursive: true });
  const [client = 0, peer = 0] = await freePorts(2);
  const { status, stderr } = await runKeelson([
    ...["serve", "--name=m1", `--data-dir=${path.join(cluster.directory, "m1")}`],
    ...[`--listen-client-urls=http://127.0.0.1:${client}`, `--listen-peer-urls=http://127.0.0.1:${peer}`],
  ]);
  assert.equal(status, 2);
  assert.match(stderr, /the log of this member is missing from /);
});

test("a member starts with advertised URLs that browsers reject, as in etcd's integration tests", async () => {
  const flags = ["--advertise-client-urls=unix://127.0.0.1:2100300003,http://db.1:2379", "--host-whitelist=other"];
  await using odd = await Cluster.start({ product: "keelson", flags });
  assert.equal(await getWith({ host: "db.1:2379" }, odd.member(0).clientUrl), 200);
  assert.equal(await getWith({ host: "db.2:2379" }, odd.member(0).clientUrl), 421);
});

test("a member ignores SIGUSR1 and SIGUSR2", async () => {
  await using own = await Cluster.start({ product: "keelson" });
  const member = own.member(0);
  member.signal("SIGUSR1");
  member.signal("SIGUSR2");
  await using client = new Client({ endpoints: member.clientUrl });
  await client.put("k", "v");
  assert.equal(await member.stop(), 0);
  assert.doesNotMatch(member.log, /Debugger|inspector/);
});
