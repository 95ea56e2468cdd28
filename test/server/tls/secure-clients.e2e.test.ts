// Tests client TLS with real tools: etcdctl, and curl in place of browsers and health probes.
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { test } from "node:test";
import tls from "node:tls";
import { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { runProgram } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";

const ALICE = "spiffe://keelson.test/alice";

/** The common name of the certificate that a port shows. */
function nameAt(port: number, ca: Buffer): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = tls.connect({ host: "127.0.0.1", port, ca }, () => {
      resolve(String(socket.getPeerCertificate().subject.CN));
      socket.destroy();
    });
    socket.on("error", reject);
  });
}

test("etcdctl and curl connect over TLS, a SAN identifies the user, and SIGHUP reloads the certificate", {
  skip: skipWithout("etcdctl", "curl"),
}, async (t) => {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("member");
  const alice = authority.issue("alice", { san: `DNS:alice.test,URI:${ALICE}` });
  const cluster = await Cluster.create({ product: "keelson" });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const [metricsPort] = await freePorts(1);
  const metricsUrl = `https://127.0.0.1:${metricsPort}`;
  const url = member.clientUrl.replace("http:", "https:"); // on the port that serves clients without TLS
  member.addFlags(
    `--listen-client-urls=${member.clientUrl},${url}`,
    ...[`--listen-metrics-urls=${metricsUrl}`, `--cert-file=${certFile}`, `--key-file=${keyFile}`],
    ...[`--trusted-ca-file=${authority.caFile}`, "--client-cert-auth", "--client-cert-identity=uri"],
  );
  member.start();
  await member.ready();

  const options = { env: { ETCDCTL_API: "3" } };
  const etcdctl = ["--endpoints", url, "--cacert", authority.caFile, "--cert", alice.certFile, "--key", alice.keyFile];
  assert.equal((await runProgram("etcdctl", [...etcdctl, "put", "greeting", "hello"], options)).stdout, "OK\n");
  assert.equal((await runProgram("etcdctl", [...etcdctl, "get", "greeting"], options)).stdout, "greeting\nhello\n");
  const plain = await runProgram("etcdctl", ["--endpoints", member.clientUrl, "get", "greeting"], options);
  assert.equal(plain.stdout, "greeting\nhello\n");
  const curl = ["--silent", "--cacert", authority.caFile, "--cert", alice.certFile, "--key", alice.keyFile];
  assert.match((await runProgram("curl", [...curl, `${url}/health`])).stdout, /"health":"true"/);
  const metrics = (await runProgram("curl", [...curl, `${metricsUrl}/metrics`])).stdout;
  assert.match(metrics, /keelson_certificate_expiry_timestamp_seconds\{file="[^"]+member\.pem"\} \d+/);
  assert.match(metrics, /^keelson_tls_handshake_failures_total\{side="client"\} 0$/m);
  const stranger = await runProgram("curl", ["--silent", "--cacert", authority.caFile, `${url}/health`]);
  assert.equal(stranger.stdout, "");
  const counted = (await runProgram("curl", [...curl, `${metricsUrl}/metrics`])).stdout;
  assert.match(counted, /^keelson_tls_handshake_failures_total\{side="client"\} 1$/m);
  assert.match(counted, /^keelson_tls_handshake_failures_total\{side="peer"\} 0$/m);

  const asAlice = (command: string) => runProgram("etcdctl", [...etcdctl, ...command.split(" ")], options);
  for (const name of ["root", ALICE]) {
    await asAlice(`user add --no-password ${name}`);
    await asAlice(`user grant-role ${name} root`);
  }
  assert.equal((await asAlice("auth enable")).stdout, "Authentication Enabled\n");
  assert.equal((await asAlice("get greeting")).stdout, "greeting\nhello\n");
  const named = authority.issue("root", { san: "URI:spiffe://keelson.test/other" });
  const byCommonName = await asAlice(`--cert=${named.certFile} --key=${named.keyFile} get greeting`);
  assert.match(byCommonName.stderr, /permission denied/);

  const next = authority.issue("next");
  copyFileSync(next.certFile, certFile);
  copyFileSync(next.keyFile, keyFile);
  member.signal("SIGHUP");
  await eventually(
    "the next certificate is served",
    async () => (await nameAt(Number(new URL(url).port), authority.ca)) === "next",
  );
  assert.ok(member.isRunning);
  await member.logs("reloaded changed files");
  const { log } = member;
  assert.match(log, /rejected connection on client endpoint: TLS handshake failed/);
  assert.doesNotMatch(log, /PRIVATE KEY/);
});
