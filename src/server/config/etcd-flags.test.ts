// Keelson must start with the unchanged flags, environment variables and configuration file of an etcd 3.5 service.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { isFlagName } from "./flags.ts";
import { type LoadedConfig, loadConfig } from "./server-config.ts";
import { UNSUPPORTED_FLAGS } from "./unsupported-flags.ts";

const FLAGS_OF_ETCD = `
advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls backend-batch-interval
backend-batch-limit backend-bbolt-freelist-type bcrypt-cost cert-file cipher-suites client-cert-allowed-hostname client-cert-auth
client-cert-file client-crl-file client-key-file cluster-active-size cluster-remove-delay cluster-sync-interval config config-file cors
data-dir discovery discovery-fallback discovery-proxy discovery-srv discovery-srv-name election-timeout enable-grpc-gateway
enable-log-rotation enable-pprof enable-v2 experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled
experimental-compact-hash-check-time experimental-compaction-batch-limit experimental-compaction-sleep-interval
experimental-corrupt-check-time experimental-distributed-tracing-address experimental-distributed-tracing-instance-id
experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name experimental-downgrade-check-time
experimental-enable-distributed-tracing experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist
experimental-enable-v2v3 experimental-initial-corrupt-check experimental-memory-mlock experimental-peer-skip-client-san-verification
experimental-snapshot-catchup-entries experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer
experimental-warning-apply-duration experimental-watch-progress-notify-interval force force-new-cluster grpc-keepalive-interval
grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls initial-cluster
initial-cluster-state initial-cluster-token initial-election-tick-advance key-file listen-client-http-urls listen-client-urls
listen-metrics-urls listen-peer-urls log-level log-outputs log-rotation-config-json logger max-concurrent-streams max-request-bytes
max-result-buffer max-retry-attempts max-snapshots max-txn-ops max-wals metrics name peer-auto-tls peer-cert-allowed-cn
peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth peer-client-cert-file peer-client-key-file peer-crl-file
peer-election-timeout peer-heartbeat-interval peer-key-file peer-trusted-ca-file pre-vote proxy proxy-dial-timeout proxy-failure-wait
proxy-read-timeout proxy-refresh-interval proxy-write-timeout quota-backend-bytes raft-read-timeout raft-write-timeout retry-interval
self-signed-cert-validity snapshot snapshot-count socket-reuse-address socket-reuse-port strict-reconfig-check tls-max-version
tls-min-version trusted-ca-file unsafe-no-fsync v v2-deprecation vv wal-dir
`;

function loadFile(content: string): LoadedConfig {
  const directory = temporaryDirectory();
  const file = path.join(directory, "etcd.conf.yml");
  writeFileSync(file, content);
  return loadConfig(["--config-file", file], {});
}

test("every flag of etcd 3.5 is known", () => {
  const unknown = FLAGS_OF_ETCD.trim()
    .split(/\s+/)
    .filter((name) => !isFlagName(name) && !UNSUPPORTED_FLAGS.has(name));
  assert.deepEqual(unknown, []);
});

test("etcd's sample configuration file is accepted, with a warning for each ignored key", () => {
  const { config, warnings } = loadFile(`
name: 'a'
data-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-v2: true
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security: { cert-file: , key-file: , client-cert-auth: false, trusted-ca-file: , auto-tls: false }
peer-transport-security:
  client-cert-auth: false
  auto-tls: false
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
`);
  assert.deepEqual([config.name, config.logLevel, config.strictReconfigCheck], ["a", "debug", false]);
  assert.deepEqual(config.autoCompaction, { mode: "periodic", periodMs: 3_600_000 });
  const ignored = warnings.map((line) => /^(\S+) in .* is ignored: /.exec(line)?.[1]);
  assert.deepEqual(ignored, [
    "max-snapshots",
    "max-wals",
    "enable-v2",
    "enable-pprof",
    "proxy-failure-wait",
    "proxy-refresh-interval",
    "proxy-dial-timeout",
    "proxy-write-timeout",
    "proxy-read-timeout",
    "logger",
  ]);
});

test("the configuration file accepts nanosecond durations, YAML 1.1 booleans and short section keys", () => {
  const { config, warnings } = loadFile(`
experimental-corrupt-check-time: 14400000000000
warning-apply-duration: 250000000
watch-progress-notify-interval: 5s
strict-reconfig-check: off
log-level: INFO
socket-options: { reuse-port: yes }
peer-transport-security: { allowed-cn: [] }
`);
  assert.deepEqual([config.corruptCheckMs, config.warningApplyMs], [14_400_000, 250]);
  assert.deepEqual([config.watchProgressIntervalMs, config.strictReconfigCheck], [5000, false]);
  assert.equal(config.logLevel, "info");
  assert.deepEqual(
    warnings.map((line) => line.split(" ")[0]),
    ["experimental-corrupt-check-time", "socket-reuse-port"],
  );
});

test("environment variables accept Ansible's spellings: False, and 0 for the default", () => {
  const { config, warnings } = loadConfig([], { ETCD_PEER_CLIENT_CERT_AUTH: "False", ETCD_SNAPSHOT_COUNT: "0" });
  assert.deepEqual([config.snapshotCount, warnings], [10_000, []]);
});

test("unsupported etcd flags are rejected only if they affect membership, data or access", () => {
  for (const word of [
    "--discovery=http://d.example/1",
    "--discovery-srv=d.example",
    "--discovery-token=t",
    "--proxy=on",
  ])
    assert.throws(() => loadConfig([word], {}), { message: /^--\S+ is not supported: / }, word);
  const ignored = ["--unsafe-no-fsync", "--enable-v2", "--enable-log-rotation", "--raft-read-timeout=5s"];
  assert.equal(loadConfig(ignored, {}).warnings.length, ignored.length);
});

test("--listen-client-http-urls adds listeners that are not advertised", () => {
  const words = ["--listen-client-urls=http://127.0.0.1:1", "--listen-client-http-urls=http://127.0.0.1:2"];
  const { listenClientUrls, advertiseClientUrls } = loadConfig(words, {}).config;
  assert.deepEqual(
    listenClientUrls.map(({ port }) => port),
    [1, 2],
  );
  assert.deepEqual(advertiseClientUrls, ["http://127.0.0.1:1"]);
});
