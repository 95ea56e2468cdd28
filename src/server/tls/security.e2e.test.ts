import assert from "node:assert/strict";
import { once } from "node:events";
import { copyFileSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { pino } from "pino";
import { freePorts } from "../../../test/support/cluster/ports.ts";
import { TestAuthority, type TestCertificate } from "../../../test/support/pki/openssl-authority.ts";
import { loadConfig } from "../config/server-config.ts";
import type { Logger } from "../log/log.ts";
import { Listeners } from "../ports/listeners.ts";
import { openPorts } from "../ports/ports.ts";
import { requireCertificates } from "./require-certificates.ts";
import { Security } from "./security.ts";

interface Line {
  readonly level: number;
  readonly msg: string;
  readonly error?: string;
  readonly side?: string;
}

function recordingLog(): { readonly log: Logger; readonly lines: Line[] } {
  const lines: Line[] = [];
  return { log: pino({}, { write: (line) => lines.push(JSON.parse(line)) }), lines };
}

/** Returns the common name in the server's certificate, or undefined if the server rejects the client. */
function greeting(port: number, authority: TestAuthority, { cert, key }: TestCertificate): Promise<string | undefined> {
  const socket = tls.connect({ host: "127.0.0.1", port, ca: authority.ca, cert, key });
  return new Promise((resolve) => {
    socket.on("data", () => {
      const { CN } = socket.getPeerCertificate().subject;
      socket.destroy();
      resolve(String(CN));
    });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(undefined));
  });
}

/** The client and metrics ports of a member. */
async function start(t: TestContext, log: Logger, flags: readonly string[]) {
  const [second] = await freePorts(1);
  const { config } = loadConfig(
    [
      ...["--listen-client-urls", `https://127.0.0.1:0,https://127.0.0.1:${second}`, "--listen-metrics-urls"],
      ...["https://127.0.0.1:0", ...flags],
    ],
    {},
  );
  const security = await Security.open(config, log);
  t.after(() => security.close());
  requireCertificates(config);
  const parts = new AsyncDisposableStack();
  t.after(() => parts.disposeAsync());
  const ports = await openPorts(config, security, parts, log);
  for (const listeners of [ports.clients, ports.metrics]) listeners.accept((socket) => socket.write("hello"));
  return { security, ports: [...ports.clients.ports, ...ports.metrics.ports] };
}

test("GHSA-3wh4-j44w-pg92: every listener refuses a revoked certificate", async (t) => {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("server");
  const [good, revoked] = [authority.issue("good"), authority.issue("revoked")];
  const { ports } = await start(t, recordingLog().log, [
    ...["--cert-file", certFile, "--key-file", keyFile, "--trusted-ca-file", authority.caFile],
    ...["--client-crl-file", authority.revoke(revoked)],
  ]);
  assert.equal(ports.length, 3);
  for (const port of ports) {
    assert.equal(await greeting(port, authority, good), "server");
    assert.equal(await greeting(port, authority, revoked), undefined);
  }
});

test("changed TLS files are reloaded without a restart, and an invalid file is ignored and logged once", async (t) => {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("server");
  const client = authority.issue("client");
  const { log, lines } = recordingLog();
  const { security, ports } = await start(t, log, ["--cert-file", certFile, "--key-file", keyFile]);
  const [port = 0] = ports;
  const next = authority.issue("next");
  copyFileSync(next.certFile, certFile); // the key follows later
  await security.reload();
  await security.reload();
  assert.equal(await greeting(port, authority, client), "server");
  const errors = lines.filter(({ level }) => level === 50);
  assert.deepEqual(
    errors.map(({ side }) => side),
    ["client"],
  );
  assert.match(errors[0]?.error ?? "", /server\.key is not the private key of the certificate in .*server\.pem$/);
  copyFileSync(next.keyFile, keyFile);
  await security.reload();
  assert.equal(await greeting(port, authority, client), "next");
  writeFileSync(keyFile, "not a key");
  await security.reload();
  assert.doesNotMatch(JSON.stringify(lines), /not a key|PRIVATE/);
  assert.equal(await greeting(port, authority, client), "next");
});

test("a certificate that expires soon causes a warning", async (t) => {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("server", { days: 20 });
  const { log, lines } = recordingLog();
  const { security } = await start(t, log, ["--cert-file", certFile, "--key-file", keyFile]);
  assert.match(lines.map(({ msg }) => msg).join(), /^a certificate expires in 19 days/);
  const [expiry] = security.expiries;
  assert.equal(expiry?.file, certFile);
});

test("a certificate that is unsuitable for its configured use causes a warning", async (t) => {
  const authority = new TestAuthority();
  const [server, client] = ["serverAuth", "clientAuth"].map((usage) =>
    authority.issue(usage, { san: `IP:127.0.0.1\nextendedKeyUsage=${usage}` }),
  );
  assert.ok(server !== undefined && client !== undefined);
  const { log, lines } = recordingLog();
  await start(t, log, [
    ...["--cert-file", client.certFile, "--key-file", client.keyFile, "--trusted-ca-file", server.certFile],
    ...["--peer-cert-file", server.certFile, "--peer-key-file", server.keyFile],
    ...["--peer-trusted-ca-file", authority.caFile],
  ]);
  const text = lines.map(({ msg }) => msg).join("\n");
  assert.match(text, /^--cert-file: \S*clientAuth\.pem is not a server certificate, so clients will reject it; /m);
  assert.match(text, /^--trusted-ca-file: \S*serverAuth\.pem is the certificate of serverAuth, not of a CA, /m);
  assert.match(text, /^\S*serverAuth\.pem is not a client certificate, so peers will reject connections from/m);
  assert.equal(lines.length, 3);
});

test("an https:// URL needs a certificate, and the files must be usable", async (t) => {
  const { log } = recordingLog();
  await assert.rejects(
    start(t, log, []),
    /key\/cert \(--cert-file, --key-file\) must be provided for client url, or --auto-tls/,
  );
  await assert.rejects(
    start(t, log, []),
    /cannot listen on https:\/\/127.0.0.1:0 \(--listen-client-urls\): client TLS/,
  );
  const missing = start(t, log, ["--cert-file=/nowhere.pem", "--key-file=/nowhere.key"]);
  await assert.rejects(missing, /^ServerConfigError: TLS for clients: ENOENT: .*nowhere/);
});

test("a Unix socket can have TLS, too", async (t) => {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("server");
  const file = authority.file("member.sock");
  const { config } = loadConfig(
    [`--listen-client-urls=unixs://${file}`, `--cert-file=${certFile}`, `--key-file=${keyFile}`],
    {},
  );
  const security = await Security.open(config, recordingLog().log);
  t.after(() => security.close());
  const listeners = await Listeners.open(config.listenClientUrls, "listen-client-urls", { tls: security.clients });
  t.after(() => listeners.close());
  listeners.accept((socket) => socket.end("hello"));
  const socket = tls.connect({ path: file, host: "localhost", servername: "localhost", ca: authority.ca });
  const [greeting] = await once(socket, "data");
  assert.equal(String(greeting), "hello");
});
