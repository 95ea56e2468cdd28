import assert from "node:assert/strict";
import { createPublicKey } from "node:crypto";
import { test } from "node:test";
import { issueCa, newKey, pem, revocationList } from "../../../test/support/pki/issuer.ts";
import { PEM_STYLES } from "../../../test/support/pki/pem-styles.ts";
import { certificatesIn, privateKeyIn, publicKeyIn } from "./pem.ts";
import { revocationListsIn } from "./revocation-list.ts";

const [one, two] = [issueCa("one"), issueCa("two")];

for (const { name, join } of PEM_STYLES) {
  test(`the PEM reader finds every block: ${name}`, () => {
    const file = join([one.cert, one.key, two.cert]);
    assert.deepEqual(
      certificatesIn(file).map(({ raw }) => raw),
      [one.der, two.der],
    );
    assert.ok(privateKeyIn(file).equals(one.privateKey));
    const lists = join([pem("X509 CRL", revocationList(one, [7n])), pem("X509 CRL", revocationList(two, [8n]))]);
    assert.deepEqual(
      revocationListsIn(lists).map(({ serialNumbers }) => [...serialNumbers]),
      [[7n], [8n]],
    );
  });
}

test("a PEM block in UTF-16 is rejected, also if it was appended to a valid file", () => {
  const list = pem("X509 CRL", revocationList(one, [7n]));
  const littleEndian = (text: string) => Buffer.from(text, "utf16le");
  for (const block of [littleEndian(`\ufeff${list}`), littleEndian(list), littleEndian(list).swap16()])
    for (const file of [block, Buffer.concat([Buffer.from(list), block])])
      assert.throws(() => revocationListsIn(file), /is not UTF-8 text; .*iconv/);
});

test("the PEM reader never silently drops a certificate from a truncated or corrupt bundle", () => {
  const bundle = one.cert + two.cert;
  const boundary = "-----BEGIN CERTIFICATE-----".length;
  for (let length = one.cert.length + boundary; length < bundle.length - 1; length++)
    assert.throws(() => certificatesIn(bundle.slice(0, length)), /has an incomplete PEM block at line \d+$/);
  assert.throws(() => certificatesIn(bundle.slice(5)), /has an incomplete PEM block/);
  assert.throws(() => certificatesIn(one.cert.slice(0, 100) + two.cert), /has an incomplete PEM block at line 1$/);
  assert.throws(() => certificatesIn(bundle.replace("MII", "M!I")), /has a damaged PEM block at line 1$/);
  assert.throws(() => certificatesIn(one.cert + pem("PKCS7", two.der)), /PKCS #7 block; convert it/);
  const skipped: string[] = [];
  const rest = certificatesIn(one.cert.slice(0, 100) + two.cert, (problem) => skipped.push(problem));
  assert.deepEqual([rest.map(({ raw }) => raw), skipped], [[two.der], ["has an incomplete PEM block at line 1"]]);
});

test("privateKeyIn reads PKCS #8, PKCS #1 and SEC 1 keys, and reports encrypted keys", () => {
  const [ec, rsa] = [newKey(), newKey("rsa-1024")];
  for (const [key, type] of [
    [ec, "sec1"],
    [ec, "pkcs8"],
    [rsa, "pkcs1"],
    [rsa, "pkcs8"],
  ] as const) {
    const parameters = pem("EC PARAMETERS", Buffer.from("06082a8648ce3d030107", "hex"));
    assert.ok(privateKeyIn(parameters + key.export({ type, format: "pem" })).equals(key), type);
    const encrypted = key.export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "secret" });
    assert.throws(() => privateKeyIn(encrypted), /is encrypted; decrypt it first/, type);
  }
  assert.throws(() => privateKeyIn(one.cert), /has no private key in PEM format/);
  assert.throws(() => privateKeyIn(pem("OPENSSH PRIVATE KEY", one.der)), /in a format other than PKCS #8/);
});

test("publicKeyIn reads a public key block, a certificate or a private key", () => {
  const { cert, key, privateKey } = issueCa("rsa", { key: newKey("rsa-1024") });
  const expected = createPublicKey(privateKey);
  const exported = (["spki", "pkcs1"] as const).map((type) => expected.export({ type, format: "pem" }).toString());
  for (const text of [...exported, cert, key]) assert.ok(publicKeyIn(`\ufeff${text}`).equals(expected));
  assert.throws(() => publicKeyIn("text"), /has no public key in PEM format/);
});
