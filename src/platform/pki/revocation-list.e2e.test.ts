import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { TestAuthority } from "../../../test/support/pki/openssl-authority.ts";
import { parseSerialNumber, revocationListsIn } from "./revocation-list.ts";

const revokedSerials = (file: Buffer): ReadonlySet<bigint> =>
  new Set(revocationListsIn(file).flatMap(({ serialNumbers }) => [...serialNumbers]));

test("revocation lists are read from PEM and DER, including several lists in one file", () => {
  const [authority, other] = [new TestAuthority(), new TestAuthority()];
  const [alice, bob, carol] = [authority.issue("alice"), authority.issue("bob"), other.issue("carol")];
  const serials = [alice, bob, carol].map(({ cert }) => parseSerialNumber(new X509Certificate(cert).serialNumber));
  const [pem, otherPem] = [readFileSync(authority.revoke(alice, bob)), readFileSync(other.revoke(carol))];
  assert.deepEqual([...revokedSerials(pem)].sort(), serials.slice(0, 2).sort());
  assert.deepEqual([...revokedSerials(Buffer.concat([pem, otherPem]))].sort(), serials.sort());
  const der = Buffer.from(pem.toString().replaceAll(/-----.*-----/g, ""), "base64");
  assert.deepEqual(revokedSerials(der), revokedSerials(pem));
  assert.equal(revokedSerials(readFileSync(authority.revoke())).size, 0, "nothing is revoked");
});

test("revocation lists support long and negative serial numbers", () => {
  const authority = new TestAuthority();
  const serials = ["-5", "-128", "127", "128", `0x${"f".repeat(38)}`];
  const issued = serials.map((serial, at) => authority.issue(`m${at}`, { serial }));
  const expected = issued.map(({ cert }) => parseSerialNumber(new X509Certificate(cert).serialNumber));
  assert.deepEqual(expected.slice(0, 4), [-5n, -128n, 127n, 128n]);
  assert.deepEqual(revokedSerials(readFileSync(authority.revoke(...issued))), new Set(expected));
});

test("a malformed revocation list is an error, not an empty list", () => {
  const authority = new TestAuthority();
  const { cert } = authority.issue("alice");
  const pem = readFileSync(authority.revoke({ ...authority.issue("bob") })).toString();
  const der = Buffer.from(pem.replaceAll(/-----.*-----/g, ""), "base64");
  for (const bytes of [Buffer.alloc(0), Buffer.from("text"), cert, Buffer.from([0x30, 0x80, 0, 0])])
    assert.throws(() => revokedSerials(bytes), /is not a valid revocation list/);
  for (let length = 0; length < der.length; length++) assert.throws(() => revokedSerials(der.subarray(0, length)));
});
