import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { issueLeaf } from "../../../test/support/pki/issuer.ts";
import { type Certificate, parseCertificate } from "./certificate.ts";
import { altNamesOfType, describeHostMismatch, matchesHost } from "./names.ts";

const certificateFor = (...hosts: readonly string[]): Certificate =>
  parseCertificate(new X509Certificate(issueLeaf("localhost", { hosts }, undefined).der));

const LOOPBACK_V6 = "0000:0000:0000:0000:0000:0000:0000:0001";

for (const [name, matching, others] of [
  ["db.example", ["db.example", "DB.Example", "db.example."], ["example", "a.db.example", "localhost"]],
  ["DB.example", ["db.example"], []],
  ["db.example.", ["db.example."], ["db.example"]],
  ["*.etcd", ["etcd-0.etcd", "a_b.ETCD."], ["etcd", ".etcd", "a.b.etcd", "a b.etcd"]],
  ["*", [], ["localhost"]],
  ["db-*.example.com", [], ["db-0.example.com"]],
  ["*.*.com", [], ["a.example.com"]],
  ["*.0.0.1", [], ["127.0.0.1"]],
  ["k.example", [], ["\u212a.example"]],
  ["127.0.0.1", ["127.0.0.1", "::ffff:127.0.0.1", "::ffff:7f00:1"], ["127.0.0.2", "::1", "localhost"]],
  [LOOPBACK_V6, ["::1", "[::1]", "0:0::0:1"], ["::2", "127.0.0.1"]],
] as const) {
  test(`a certificate for ${name} matches as in Go`, () => {
    const certificate = certificateFor(name);
    assert.deepEqual(
      [...matching, ...others].filter((host) => matchesHost(certificate, host)),
      matching,
    );
  });
}

test("host name verification ignores the common name", () => {
  assert.equal(matchesHost(certificateFor(), "localhost"), false);
  assert.match(describeHostMismatch(certificateFor(), "localhost"), /a common name doesn't count/);
});

test("a certificate name with a comma or line feed is not split, and is escaped in messages", () => {
  const certificate = certificateFor("http://a/, DNS:root", "b\n\u001b[2J");
  assert.deepEqual(altNamesOfType(certificate, "uri"), ["http://a/, DNS:root"]);
  assert.equal(describeHostMismatch(certificate, "c"), "is for b\\n\\u001b[2J, not for c");
});
