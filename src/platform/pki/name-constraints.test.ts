import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { issueLeaf } from "../../../test/support/pki/issuer.ts";
import { NAME_TAG, parseCertificate } from "./certificate.ts";
import type { Element } from "./der.ts";
import { meetsNameConstraints } from "./name-constraints.ts";

const dns = (domain: string): Element => ({ tag: NAME_TAG.dns, content: Buffer.from(domain) });
const uri = (domain: string): Element => ({ tag: NAME_TAG.uri, content: Buffer.from(domain) });
const TEN = { tag: NAME_TAG.ip, content: Buffer.from([10, 0, 0, 0, 255, 0, 0, 0]) };

test("a certificate name is checked only against name constraints of the same type", () => {
  for (const [name, constraint, ifPermitted, ifExcluded] of [
    ["a.test", dns("a.test"), true, false],
    ["db.A.test", dns("a.TEST"), true, false],
    ["ba.test", dns("a.test"), false, true],
    ["a.test", dns(".a.test"), false, true],
    ["db.a.test", dns(".a.test"), true, false],
    ["a.test", dns(""), true, false],
    ["*.a.test", dns("a.test"), true, false],
    ["*.a.test", dns("db.a.test"), false, false],
    ["db.a.test.", dns("a.test"), false, false],
    ["10.1.2.3", TEN, true, false],
    ["11.1.2.3", TEN, false, true],
    ["0a00:0000:0000:0000:0000:0000:0000:0001", TEN, false, true],
    ["10.1.2.3", dns("a.test"), true, true],
    ["spiffe://db.a.test:1/alice", uri("a.test"), true, false],
    ["spiffe://a.test@b.test/a.test", uri("a.test"), false, true],
    ["https://10.1.2.3/", uri("a.test"), false, false],
  ] as const) {
    const leaf = parseCertificate(new X509Certificate(issueLeaf("leaf", { hosts: [name] }, undefined).der));
    assert.equal(
      meetsNameConstraints(leaf, { permitted: [constraint], excluded: [] }),
      ifPermitted,
      `${name}, permitted`,
    );
    assert.equal(
      meetsNameConstraints(leaf, { permitted: [], excluded: [constraint] }),
      ifExcluded,
      `${name}, excluded`,
    );
  }
});
