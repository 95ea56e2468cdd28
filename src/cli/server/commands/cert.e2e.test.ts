// `keelson cert` as a user runs it: what it writes and prints, and its exit status.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { issueCa, issueLeaf } from "../../../../test/support/pki/issuer.ts";
import { PEM_STYLES } from "../../../../test/support/pki/pem-styles.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";

const PROGRAM = fileURLToPath(new URL("../../../../bin/keelson", import.meta.url));
const directory = temporaryDirectory();

interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function cert(...words: readonly string[]): Outcome {
  const { status, stdout, stderr } = spawnSync(PROGRAM, ["cert", ...words], {
    cwd: directory,
    encoding: "utf8",
  });
  return { status, stdout, stderr };
}

/** Runs a command that must succeed, and returns its output. */
function ok(...words: readonly string[]): string {
  const { status, stdout, stderr } = cert(...words);
  assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
  return stdout;
}

const certificate = (name: string): X509Certificate =>
  new X509Certificate(readFileSync(path.join(directory, "certs", `${name}.crt`)));

test("cert member explains how to create a missing CA", () => {
  const { status, stderr } = cert("member", "m1");
  assert.equal(status, 2);
  assert.match(stderr, /^keelson: certs\/ca\.crt: no such file; create an authority with `\S*keelson cert ca`.*\n$/);
});

test("cert ca, cert member and cert client create certificates and print the flags that use them", () => {
  ok("ca", "--name", "Example CA");
  const member = ok("member", "m1", "--host", "https://10.0.0.1:2379,db-1", "--host", "[fd00::1]");
  assert.match(member, /--cert-file certs\/m1\.crt --key-file certs\/m1\.key/);
  const client = ok("client", "alice", "--days", "30");
  assert.match(client, /--cacert certs\/ca\.crt --cert certs\/alice\.crt --key certs\/alice\.key/);
  for (const name of ["m1", "alice"]) assert.ok(certificate(name).verify(certificate("ca").publicKey));
  for (const address of ["10.0.0.1", "fd00::1", "127.0.0.1", "::1"]) assert.ok(certificate("m1").checkIP(address));
  for (const host of ["db-1", "m1", "localhost"]) assert.ok(certificate("m1").checkHost(host), host);
});

test("cert show prints the name, purpose, hosts and expiry date", () => {
  const { status, stdout } = cert("show", "certs/m1.crt", "certs/alice.crt");
  assert.equal(status, 0);
  const shown = stdout.replaceAll(/\d{4}-\d\d-\d\d/g, "DATE").replaceAll(/[0-9A-F]{30,32}$/gm, "SERIAL");
  assert.equal(
    shown,
    `certs/m1.crt
  name    m1
  for     servers and clients
  hosts   10.0.0.1, db-1, fd00::1, m1, localhost, 127.0.0.1, ::1
  issuer  Example CA
  valid   DATE to DATE, 364 days left
  serial  SERIAL
certs/alice.crt
  name    alice
  for     clients
  issuer  Example CA
  valid   DATE to DATE, 29 days left
  serial  SERIAL
`,
  );
});

test("cert renew renews both leaf certificates and the CA certificate", () => {
  const before = certificate("alice");
  assert.match(
    ok("renew", "certs/ca.crt", "certs/alice.crt", "--days", "300"),
    /^certs\/ca\.crt: valid until .*\n.*\n$/,
  );
  const renewed = certificate("alice");
  assert.ok(renewed.validToDate > before.validToDate);
  assert.deepEqual(renewed.publicKey.export({ format: "jwk" }), before.publicKey.export({ format: "jwk" }));
  for (const name of ["m1", "alice"]) assert.ok(certificate(name).checkIssued(certificate("ca")));
});

/** The flags in a text that are about certificates, each with its value. */
function certificateFlags(text: string): readonly string[] {
  const flags = text.match(/--[\w-]+( [^-\\\s]\S*)?/g) ?? [];
  return flags.filter((flag) => /^--\S*(cert|key|ca)-/.test(flag)).sort();
}

test("the manual configures a member with the flags that `cert member` prints", () => {
  ok("ca", "--dir", "documented");
  const printed = ok("member", "a", "--dir", "documented").replaceAll("documented/", "/etc/keelson/certs/");
  const page = readFileSync(new URL("../../../../docs/operate/production.md", import.meta.url), "utf8");
  const settings = [...page.replaceAll("$NAME", "a").matchAll(/^([a-z-]+): (\S+)$/gm)];
  const flags = settings.map(([, key, value]) => (value === "true" ? `--${key}` : `--${key} ${value}`));
  assert.deepEqual(certificateFlags(flags.join(" ")), certificateFlags(printed.replace("OTHER_MEMBERS", "b,c")));
});

test("cert revoke adds to the CA's revocation list, and OpenSSL accepts the list", () => {
  const openssl = (...words: readonly string[]): string => {
    const { stdout, stderr } = spawnSync("openssl", words, { cwd: directory, encoding: "utf8" });
    return stdout + stderr;
  };
  const verify = (name: string): string =>
    openssl("verify", "-crl_check", "-CAfile", "certs/ca.crt", "-CRLfile", "certs/revoked.crl", `certs/${name}.crt`);
  assert.match(ok("revoke"), /^certs\/revoked\.crl: lists 0 certificates\n/);
  for (const name of ["alice", "m1"]) assert.match(verify(name), /: OK\n$/);
  const replaced = certificate("alice").serialNumber;
  ok("renew", "certs/alice.crt");
  assert.match(
    ok("revoke", "certs/alice.crt", "--serial", "0a:ff"),
    /^certs\/alice\.crt: revoked\n0AFF: revoked\n.*: lists 4 certificates\n\n.*\n {2}--client-crl-file certs\/revoked\.crl --peer-crl-file certs\/revoked\.crl\n$/,
  );
  ok("revoke", "certs/alice.crt");
  assert.match(verify("alice"), /certificate revoked/);
  assert.match(verify("m1"), /: OK\n$/);
  const list = openssl("crl", "-in", "certs/revoked.crl", "-noout", "-text");
  for (const serial of [certificate("alice").serialNumber, replaced, "0AFF"]) assert.ok(list.includes(serial), serial);
  assert.match(list, /CRL Number: \n? *3\n/);
  assert.match(ok("renew", "certs/alice.crt"), /not renewed, because it was revoked/);
  writeFileSync(path.join(directory, "certs", "revoked.crl"), "something else");
  for (const command of ["renew", "revoke"])
    assert.equal(
      cert(command, "certs/m1.crt").stderr,
      "keelson: certs/revoked.crl: it is not a valid revocation list\n",
    );
  rmSync(path.join(directory, "certs", "revoked.crl"));
});

test("cert show reads every certificate of a PEM bundle in any style, and escapes names", () => {
  const bundle = [issueCa("first"), issueLeaf("a\n\u001b[2J", { hosts: ["b\r"] }, undefined)].map(({ cert }) => cert);
  for (const [at, { join }] of PEM_STYLES.entries()) writeFileSync(path.join(directory, `${at}.pem`), join(bundle));
  const values = ok("show", ...PEM_STYLES.map((_, at) => `${at}.pem`)).match(/(?<=^ {2}(name|hosts) +)\S.*/gm);
  assert.deepEqual(
    values,
    PEM_STYLES.flatMap(() => ["first", "a\\n\\u001b[2J", "b\\r"]),
  );
});

test("an intermediate CA keeps the chain on renewal, and can revoke a leaf that shares its serial number", () => {
  const issuing = issueCa("issuing", { serial: 0x1000n }, issueCa("root"));
  const [gone, kept] = [
    issueLeaf("gone", { serial: 0x1000n }, issuing),
    issueLeaf("kept", { serial: 0x1001n }, issuing),
  ];
  const file = (name: string): string => path.join(directory, "issuing", name);
  mkdirSync(file(""));
  for (const [name, { cert, key }] of Object.entries({ ca: issuing, gone, kept })) {
    writeFileSync(file(`${name}.crt`), name === "ca" ? cert : cert + issuing.cert);
    writeFileSync(file(`${name}.key`), key);
  }
  assert.match(ok("revoke", "issuing/gone.crt"), /lists 1 certificate\n/);
  assert.match(ok("renew", "issuing/kept.crt"), /valid until/);
  assert.ok(readFileSync(file("kept.crt"), "utf8").endsWith(`-----\n${issuing.cert}`));
  writeFileSync(
    file("ca.key"),
    issuing.privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "x" }),
  );
  assert.match(cert("client", "bob", "--dir", "issuing").stderr, /the CA's key file is encrypted; decrypt it/);
});

for (const [words, message] of [
  [
    ["ca"],
    /^keelson: certs\/ca\.key already exists; to keep the key, renew it with `\S+ cert renew certs\/ca\.crt`; for a new key, .* move both/,
  ],
  [["client", "m1"], /^keelson: certs\/m1\.key already exists/],
  [["member", "m2", "--host", "0.0.0.0"], /0\.0\.0\.0 is a wildcard address/],
  [["member", "m2", "--host", "a b"], /Allowed: host names, IP addresses or URLs/],
  [["client", "x".repeat(65)], /has 65 characters; allowed: 1 to 64/],
  [["show", "certs/m1.key"], /^keelson: certs\/m1\.key: it has no certificate in PEM format/],
  [["revoke", "certs/ca.crt"], /^keelson: certs\/revoked\.crl: a CA can't revoke itself/],
  [["revoke", "certs/m1.crt", "--dir", "documented"], /^keelson: certs\/m1\.crt: it was signed by a different CA/],
  [["revoke", "--serial", "alice"], /Allowed: hexadecimal numbers, separated by commas/],
  [["renew", "certs/m9.crt"], /^keelson: certs\/m9\.crt: no such file/],
] as const) {
  test(`fails with a one-line error: keelson cert ${words.join(" ").slice(0, 40)}`, () => {
    const { status, stdout, stderr } = cert(...words);
    assert.deepEqual({ status, stdout, lines: stderr.split("\n").length }, { status: 2, stdout: "", lines: 2 });
    assert.match(stderr, message);
  });
}
