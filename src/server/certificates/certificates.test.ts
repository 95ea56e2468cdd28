// Tests generated certificates in real TLS handshakes.
import assert from "node:assert/strict";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync } from "node:fs";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { test } from "node:test";
import { connect, createServer } from "node:tls";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import {
  type CertifiedKey,
  createAuthority,
  hostsOf,
  issueCertificate,
  renewCertificate,
  replaceFile,
  selfSigned,
  writeCredentials,
} from "./index.ts";
import { loadX509 } from "./x509.ts";

const directory = temporaryDirectory();

const authority = await createAuthority();
const member = await issueCertificate(authority, { name: "m1", hosts: ["localhost", "127.0.0.1"] });
const client = await issueCertificate(authority, { name: "alice" });

interface Handshake {
  readonly server: CertifiedKey;
  readonly client?: CertifiedKey;
  /** The CA that both sides trust. */
  readonly ca: string;
  readonly servername?: string;
}

/** Connects with mutual TLS. Gives the common name that the server sees, or else why one side rejected the other. */
async function handshake({ server, client, ca, servername = "localhost" }: Handshake): Promise<string> {
  const listener = createServer({ ...server, ca, requestCert: true, rejectUnauthorized: true });
  const seen = new Promise<string>((resolve) => {
    listener.on("secureConnection", (socket) => resolve(String(socket.getPeerCertificate().subject.CN)));
    listener.on("tlsClientError", (error: NodeJS.ErrnoException) => resolve(`server: ${error.code}`));
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const { port } = listener.address() as AddressInfo;
  const socket = connect({ ...client, ca, port, host: "127.0.0.1", servername });
  const refused = new Promise<string>((resolve) => {
    socket.once("error", (error: NodeJS.ErrnoException) => resolve(`client: ${error.code}`));
  });
  const outcome = await Promise.race([refused, seen]);
  socket.destroy();
  listener.close();
  return outcome;
}

test("member and client certificates from one CA complete a mutual TLS handshake that identifies the user", async () => {
  assert.equal(await handshake({ server: member, client, ca: authority.cert }), "alice");
  assert.equal(
    await handshake({ server: member, client: member, ca: authority.cert }),
    "m1",
    "members are clients, too",
  );
});

test("a certificate is valid only for its hosts, and a client certificate is invalid for a server", async () => {
  const elsewhere = { server: member, client, ca: authority.cert, servername: "db.example.com" };
  assert.equal(await handshake(elsewhere), "client: ERR_TLS_CERT_ALTNAME_INVALID");
  assert.equal(await handshake({ server: client, client, ca: authority.cert }), "client: INVALID_PURPOSE");
});

test("a certificate from another CA is rejected", async () => {
  const stranger = await issueCertificate(await createAuthority(), { name: "alice" });
  assert.match(await handshake({ server: member, client: stranger, ca: authority.cert }), /^server: /);
});

test("a self-signed certificate can serve as its own CA", async () => {
  const own = await selfSigned({ name: "m1", hosts: ["localhost"] });
  assert.equal(await handshake({ server: own, client: own, ca: own.cert }), "m1");
});

test("hostsOf extracts unique host names, IPv4 and IPv6 addresses from URLs", async () => {
  assert.deepEqual(hostsOf(["unix://127.0.0.1:2100300003", "https://db.1:2379"]), []);
  const hosts = hostsOf(["https://db-1:2379", "http://10.0.0.1:2380", "https://[::1]:2379", "https://db-1:2380"]);
  assert.deepEqual(hosts, ["db-1", "10.0.0.1", "::1"]);
  const { cert } = await issueCertificate(authority, { name: "m1", hosts: [...hosts, "*.bücher.example"] });
  const certificate = new X509Certificate(cert);
  for (const address of ["10.0.0.1", "::1"]) assert.equal(certificate.checkIP(address), address);
  for (const name of ["db-1", "a.xn--bcher-kva.example"]) assert.ok(certificate.checkHost(name), name);
});

test("a renewed certificate keeps its key, its names and its duration", async () => {
  const old = await issueCertificate(authority, { name: "m2", hosts: ["localhost"], days: 30 });
  const renewed = await renewCertificate(await renewCertificate(old, { authority }), { authority });
  assert.equal(renewed.key, old.key);
  assert.equal(await handshake({ server: renewed, client: renewed, ca: authority.cert }), "m2");
  const [before, now] = [new X509Certificate(old.cert), new X509Certificate(renewed.cert)];
  assert.notEqual(now.serialNumber, before.serialNumber);
  const days = (one: X509Certificate): number =>
    Math.round((one.validToDate.getTime() - one.validFromDate.getTime()) / 86_400_000);
  assert.equal(days(now), days(before));
});

test("issued certificates remain valid after their CA is renewed", async () => {
  const renewed = await renewCertificate(authority, { days: 7300 });
  assert.equal(await handshake({ server: member, client, ca: renewed.cert }), "alice");
});

test("an external CA with an RSA key and a custom key identifier can issue certificates", async () => {
  const x509 = await loadX509();
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const algorithm = { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: "O=Example, CN=Corporate CA",
    keys: {
      privateKey: privateKey.toCryptoKey(algorithm, false, ["sign"]),
      publicKey: publicKey.toCryptoKey(algorithm, true, ["verify"]),
    },
    extensions: [new x509.BasicConstraintsExtension(true), new x509.SubjectKeyIdentifierExtension("0102030405")],
  });
  const corporate = {
    cert: certificate.toString("pem"),
    key: privateKey.export({ type: "pkcs1", format: "pem" }).toString(),
  };
  const issued = await issueCertificate(corporate, { name: "m3", hosts: ["localhost"] });
  assert.equal(await handshake({ server: issued, client: issued, ca: corporate.cert }), "m3");
});

test("a certificate never outlives its CA, and an expired CA cannot issue certificates", async () => {
  const brief = await createAuthority({ days: 2 });
  const issued = await issueCertificate(brief, { name: "alice", days: 100 });
  assert.equal(new X509Certificate(issued.cert).validTo, new X509Certificate(brief.cert).validTo);
  const expired = await createAuthority({ days: 0 });
  await assert.rejects(issueCertificate(expired, { name: "alice" }), /the CA expired on \d{4}-\d\d-\d\d/);
});

const REFUSED: readonly (readonly [name: string, create: () => Promise<unknown>, message: RegExp])[] = [
  ["a host with a space", () => selfSigned({ name: "a", hosts: ["a b"] }), /"a b" is not a host name or IP address/],
  ["a URL as host", () => selfSigned({ name: "a", hosts: ["https://a"] }), /is not a host name/],
  ["an empty name", () => selfSigned({ name: "" }), /has 0 characters; allowed: 1 to 64/],
  [
    "a member certificate as the CA",
    () => issueCertificate(member, { name: "a" }),
    /the CA's certificate is not allowed to sign certificates/,
  ],
  [
    "the key of another certificate",
    () => issueCertificate({ ...authority, key: client.key }, { name: "a" }),
    /the CA's key belongs to another certificate/,
  ],
  [
    "no certificate",
    () => issueCertificate({ ...authority, cert: "" }, { name: "a" }),
    /the CA's certificate file has no certificate in PEM format/,
  ],
  ["renewal without the CA", () => renewCertificate(member), /renewing it requires the CA that issued it/],
];

for (const [name, create, message] of REFUSED) {
  test(`certificate creation rejects invalid input: ${name}`, async () => {
    await assert.rejects(create(), { name: "CertificateError", message });
  });
}

test("writeCredentials makes the key readable only by its owner, and never overwrites a file", () => {
  const certFile = path.join(directory, "certs", "m1.crt");
  const files = { certFile, keyFile: path.join(directory, "certs", "m1.key") };
  writeCredentials(member, files);
  if (process.platform !== "win32") assert.equal(statSync(files.keyFile).mode & 0o777, 0o600);
  assert.throws(() => writeCredentials(client, files), { message: `${files.keyFile} already exists` });
  const otherKey = { certFile, keyFile: path.join(directory, "certs", "other.key") };
  assert.throws(() => writeCredentials(client, otherKey), { message: `${certFile} already exists` });
  assert.deepEqual(readdirSync(path.dirname(certFile)).sort(), ["m1.crt", "m1.key"]);
  assert.equal(readFileSync(certFile, "utf8"), member.cert);
  replaceFile(certFile, client.cert);
  assert.equal(readFileSync(certFile, "utf8"), client.cert);
});
