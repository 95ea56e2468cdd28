// Tests the client's TLS support against grpc-js servers, including the causes and advice in its error messages.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { test } from "node:test";
import tls from "node:tls";
import { ServerCredentials } from "@grpc/grpc-js";
import { Client, RpcError, type TlsOptions, TlsOptionsError } from "../../../src/client/index.ts";
import { type CertifiedKey, createAuthority, issueCertificate } from "../../../src/server/certificates/index.ts";
import { Cable } from "../../support/cable.ts";
import { issueCa, issueLeaf } from "../../support/pki/issuer.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { PEM_STYLES } from "../../support/pki/pem-styles.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { FakeMember } from "../fake-member.ts";

const directory = temporaryDirectory();

const authority = await createAuthority();
const ca = authority.cert;
const member = await issueCertificate(authority, { name: "m1", hosts: ["localhost", "127.0.0.1"] });
const alice = await issueCertificate(authority, { name: "alice" });
const stranger = await issueCertificate(await createAuthority(), { name: "alice", hosts: ["127.0.0.1"] });

const header = { revision: 7n };

/** Starts a TLS member. With `isMutual`, the member requires client certificates. */
function start({ cert, key }: CertifiedKey = member, { isMutual = true } = {}): Promise<FakeMember> {
  const pair = { private_key: Buffer.from(key), cert_chain: Buffer.from(cert) };
  const credentials = ServerCredentials.createSsl(Buffer.from(ca), [pair], isMutual);
  return FakeMember.start({ put: () => ({ header }), range: () => ({ header }) }, { credentials });
}

/** Puts a key. Returns "OK", or the reason why the member could not be reached. */
async function put(endpoint: string, options?: TlsOptions): Promise<string> {
  await using client = new Client({ endpoints: [endpoint], tls: options, dialTimeoutMs: 1000 });
  try {
    await client.put("k", "v");
    return "OK";
  } catch (error) {
    assert.ok(error instanceof RpcError, String(error));
    const [, reason = error.message] = error.message.split(`no endpoint can be reached; ${endpoint}: `);
    return reason;
  }
}

test("the client presents its certificate, and the tls option enables TLS for endpoints without a scheme", async () => {
  await using server = await start();
  const port = server.endpoint.split(":")[1];
  for (const endpoint of [`https://127.0.0.1:${port}`, `https://localhost:${port}`, `127.0.0.1:${port}`]) {
    assert.equal(await put(endpoint, { ca, ...alice }), "OK", endpoint);
  }
  assert.equal(await put(`https://127.0.0.1:${port}`, { ca: Buffer.from(ca), ...alice }), "OK");
  await using plain = await FakeMember.start({ put: () => ({ header }) });
  await assert.rejects(put(`http://${plain.endpoint}`, { ca, ...alice }), /tls is set, but every endpoint/);
  await using mixed = new Client({ endpoints: [`http://${plain.endpoint}`, `https://127.0.0.1:${port}`], tls: { ca } });
  assert.ok((await mixed.put("k", "v")).header, "only the member without TLS accepts a client without a certificate");
});

test("the client verifies the server certificate's CA and host name, unless insecureSkipVerify is set", async () => {
  await using server = await start(member, { isMutual: false });
  const endpoint = `https://${server.endpoint}`;
  const unknown =
    /^the server's certificate comes from an unknown authority; pass the authority's certificate \(tls.ca, --cacert\)$/;
  assert.match(await put(endpoint), unknown);
  assert.match(await put(endpoint, { ca: stranger.cert }), /comes from another authority than the given one \(tls.ca/);
  assert.equal(await put(endpoint, { insecureSkipVerify: true }), "OK");
  assert.match(await put(endpoint, JSON.parse('{ "insecureSkipVerify": "false" }')), unknown);
  assert.equal(await put(endpoint, { ca, serverName: "localhost" }), "OK");
  assert.equal(
    await put(endpoint, { ca, serverName: "db.example.com" }),
    "the server's certificate is for localhost, 127.0.0.1, not for db.example.com; connect to one of its names, or set tls.serverName",
  );
});

test("an intermediate authority is trusted without its root, as in etcdctl", async () => {
  const intermediate = new TestAuthority().intermediate();
  const { cert, key } = intermediate.issue("server");
  await using server = await start({ cert: cert.toString(), key: key.toString() }, { isMutual: false });
  assert.equal(await put(`https://${server.endpoint}`, { ca: intermediate.ca }), "OK");
});

test("host name verification ignores the common name, and matches wildcards and IPv6 addresses like etcdctl", async () => {
  const root = issueCa("root");
  const call = async (hosts: readonly string[], serverName: string): Promise<string> => {
    await using server = await start(issueLeaf("localhost", { hosts }, root), { isMutual: false });
    return await put(`https://${server.endpoint}`, { ca: root.cert, serverName });
  };
  assert.match(await call([], "localhost"), /^the server's certificate has no subject alternative name for localhost/);
  assert.equal(await call(["*.etcd"], "etcd-0.etcd"), "OK");
  assert.equal(await call(["0000:0000:0000:0000:0000:0000:0000:0001"], "::1"), "OK");
  assert.match(await call(["a\n\u001b[2J"], "b"), /^the server's certificate is for a\\n\\u001b\[2J, not for b;/);
});

test("the last CA of a bundle is trusted in every PEM formatting style", async () => {
  await using server = await start();
  for (const { name, join } of PEM_STYLES) {
    const options = { ca: join([stranger.cert, ca]), cert: join([alice.cert]), key: join([alice.key]) };
    assert.equal(await put(`https://${server.endpoint}`, options), "OK", name);
  }
});

test("the client rejects a server certificate that has expired or is only for clients", async () => {
  const expired = await issueCertificate(authority, { name: "m1", hosts: ["127.0.0.1"], days: 0 });
  await using old = await start(expired, { isMutual: false });
  assert.equal(await put(`https://${old.endpoint}`, { ca }), "the server's certificate has expired; renew it");
  await using client = await start(alice, { isMutual: false });
  assert.equal(
    await put(`https://${client.endpoint}`, { ca }),
    "the server's certificate is not valid for server authentication",
  );
});

test("the client explains a missing or untrusted client certificate", async () => {
  await using server = await start();
  const endpoint = `https://${server.endpoint}`;
  assert.equal(
    await put(endpoint, { ca }),
    "the server requires a client certificate (tls.cert and tls.key, --cert and --key)",
  );
  assert.match(await put(endpoint, { ca, ...stranger }), /it may have rejected the client certificate$/);
});

test("a mismatch between TLS and plaintext suggests the other URL scheme", async () => {
  await using secure = await start();
  assert.match(await put(`http://${secure.endpoint}`), /; if it requires TLS, use https:\/\/$/);
  await using plain = await FakeMember.start({});
  assert.match(await put(`https://${plain.endpoint}`, { ca }), /does not use TLS[;,] use http:\/\/$/);
});

test("the client requires TLS 1.2 or newer", async () => {
  const old = { minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "DEFAULT@SECLEVEL=0" } as const;
  const server = tls.createServer({ ...member, ...old });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  assert.equal(await put(`https://127.0.0.1:${port}`, { ca }), "the server does not support TLS 1.2 or newer");
  server.close();
});

test("the client reloads certificate files for each connection, and ignores a partially written file", async () => {
  const [certFile, keyFile] = [path.join(directory, "client.crt"), path.join(directory, "client.key")];
  const write = ({ cert, key }: CertifiedKey): void => {
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key);
  };
  write(stranger);
  await using server = await start();
  await using cable = await Cable.to(server.endpoint);
  const options = { ca, cert: { file: certFile }, key: { file: keyFile } };
  await using client = new Client({ endpoints: [`https://${cable.endpoint}`], tls: options, dialTimeoutMs: 300 });
  await assert.rejects(client.get("k"), /rejected the client certificate/);
  write(alice);
  await client.get("k");
  writeFileSync(keyFile, alice.key.slice(0, 50));
  const before = cable.connections;
  cable.cut();
  await client.get("k");
  assert.equal(cable.connections, before + 1);
});

for (const [name, options, message] of [
  [
    "a path as text",
    { ca: "certs/ca.crt" },
    /^tls\.ca: the text has no certificate in PEM format; a file is given as \{ file: "certs\/ca\.crt" \}$/,
  ],
  [
    "a missing file",
    { ca: { file: "/nowhere/ca.crt" } },
    /^tls\.ca: ENOENT: no such file or directory, open '\/nowhere\/ca\.crt'$/,
  ],
  ["a certificate without its key", { cert: alice.cert }, /^tls\.cert: the matching private key is also required$/],
  [
    "the key of another certificate",
    { cert: alice.cert, key: member.key },
    /^tls\.key: the text belongs to another certificate$/,
  ],
  [
    "a certificate as key",
    { cert: alice.cert, key: alice.cert },
    /^tls\.key: the text has no private key in PEM format$/,
  ],
  [
    "a corrupt CA certificate",
    { ca: ca.replace(/\nMII.{20}/, "\nMIIB") },
    /^tls\.ca: the text has a damaged certificate$/,
  ],
] as const) {
  test(`the Client constructor rejects TLS options with ${name}`, () => {
    const create = (): Client => new Client({ endpoints: ["https://127.0.0.1:1"], tls: options });
    assert.throws(create, (error) => error instanceof TlsOptionsError && message.test(error.message));
  });
}
