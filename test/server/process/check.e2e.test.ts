// `keelson serve --check` reports what startup would report, and changes nothing.
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const FREE_PORTS = ["--listen-client-urls=http://127.0.0.1:0", "--listen-peer-urls=http://127.0.0.1:0"];

test("--check passes beside the running member, and says what it has omitted", async (t) => {
  const cluster = await Cluster.start({ product: "keelson", secure: true });
  t.after(() => cluster.stop());
  const { status, stdout, stderr } = await runKeelson(["serve", ...cluster.member(0).flags, "--check"]);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /Omitted the checks that need a port, a log file or the data directory/);
});

test("--check prints warnings, and creates no log, cache, certificate or data directory", async () => {
  const cwd = temporaryDirectory();
  const settings = ["access-log: off", "log-outputs: logs/member.log", "auto-tls: true", "peer-allow-insecure: true"];
  writeFileSync(path.join(cwd, "member.yaml"), settings.join("\n"));
  const urls = ["--listen-client-urls=https://127.0.0.1:0", "--advertise-client-urls=https://192.0.2.1:2379"];
  const words = ["serve", "--check", "--config-file=member.yaml", "--peer-auto-tls", ...urls];
  const { status, stderr } = await runKeelson(words, { cwd, env: { ETCD_CHECK: "true", NODE_COMPILE_CACHE: cwd } });
  assert.equal(status, 0, stderr);
  for (const warning of ["this is a file name", "variable ETCD_CHECK", "accepts peers without TLS", "listens only on"])
    assert.ok(stderr.includes(warning), warning);
  assert.deepEqual(readdirSync(cwd), ["member.yaml"]);
});

test("--check with a value is not reported as an unknown flag", async () => {
  const { status, stderr } = await runKeelson(["serve", "--check=true"], { cwd: temporaryDirectory() });
  assert.equal(status, 2);
  assert.match(stderr, /--check takes no value/);
});

for (const flags of [
  ["--config-file=member.yaml"],
  ["--cert-file=missing.crt", "--key-file=missing.key"],
  ["--peer-secret-file=member.yaml"],
  ["--auth-token=jwt,priv-key=member.yaml,sign-method=RS256"],
  ["--listen-metrics-urls=https://127.0.0.1:0"],
  ["--listen-peer-urls=https://127.0.0.1:0"],
]) {
  test(`--check fails like startup with ${flags.join(" ")}`, async () => {
    const cwd = temporaryDirectory();
    writeFileSync(path.join(cwd, "member.yaml"), "check: true");
    const [checked, started] = await Promise.all([
      runKeelson(["serve", "--check", ...FREE_PORTS, ...flags], { cwd }),
      runKeelson(["serve", ...FREE_PORTS, ...flags], { cwd }),
    ]);
    assert.equal(checked.status, 2);
    assert.deepEqual(checked, started);
  });
}

test("--check and startup both reject client certificates that no listener would ask for", async () => {
  await using cluster = await Cluster.create({ product: "keelson", secure: true });
  // The address is reserved for documentation, so the member could not listen on it even if it tried.
  const flags = [...cluster.member(0).flags, "--listen-client-urls=http://192.0.2.1:2379"];
  for (const words of [["serve"], ["serve", "--check"]]) {
    const { status, stderr } = await runKeelson([...words, ...flags]);
    assert.equal(status, 2);
    assert.match(stderr, /http:\/\/192\.0\.2\.1:2379 would admit everyone/);
  }
});

test("snapshot restore rejects --check", async () => {
  const { status, stderr } = await runKeelson(["snapshot", "restore", "backup.db", "--check"]);
  assert.notEqual(status, 0);
  assert.match(stderr, /there is no flag --check/);
});
