// OpenSSL's verdict is an input here, so these tests show what our rules reject without OpenSSL.
// test/etcd/certificates/generated.e2e.test.ts compares with etcd.
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { rootCertificates } from "node:tls";
import * as fc from "fast-check";
import { NULL } from "../../../test/support/pki/der-writer.ts";
import {
  extension,
  type Issued,
  issueCa,
  issueLeaf,
  newKey,
  type Profile,
  REQUIRES_POLICY,
} from "../../../test/support/pki/issuer.ts";
import "../../../test/support/seeded-properties.ts";
import { type Certificate, parseCertificate } from "./certificate.ts";
import { certificatesIn } from "./pem.ts";
import { verify } from "./verify.ts";

const parsed = ({ der }: Pick<Issued, "der">): Certificate => parseCertificate(new X509Certificate(der));

/** Returns "trusted" or the problem, assuming that OpenSSL rejected the chain. */
function verdictOf([leaf, ...sent]: readonly [Pick<Issued, "der">, ...Issued[]], trusted: readonly Issued[]): string {
  const presented = { certificates: [parsed(leaf), ...sent.map(parsed)], opensslError: "REFUSED" } as const;
  const verdict = verify(presented, trusted.map(parsed), { role: "client", nowMs: Date.now() });
  return verdict.type === "trusted" ? "trusted" : verdict.problem;
}

type Flaw = Partial<Record<"root" | "issuing" | "leaf", Partial<Profile>>>;

function verdictWith(flaw: Flaw): string {
  const root = issueCa("root", flaw.root);
  const issuing = issueCa("issuing", flaw.issuing, root);
  return verdictOf([issueLeaf("leaf", flaw.leaf ?? {}, issuing), issuing], [root]);
}

test("a valid certificate chain is trusted", () => assert.equal(verdictWith({}), "trusted"));

for (const [flaw, problem] of [
  [{ leaf: { validity: [-2, -1] } }, /^has expired/],
  [{ issuing: { validity: [1, 2] } }, /^depends on the CA "issuing", which is not valid yet/],
  [{ root: { validity: [-2, -1] } }, /^depends on the CA "root", which has expired/],
  [{ issuing: { isCa: false } }, /"issuing", which may not sign certificates/],
  [{ issuing: { isCa: undefined } }, /"issuing", which may not sign certificates/],
  [{ issuing: { isVersion1: true } }, /"issuing", which may not sign certificates/],
  [{ root: { isCa: undefined } }, /"root", which may not sign certificates/],
  [{ issuing: { keyUsage: ["digitalSignature"] } }, /"issuing", which lacks the key usage keyCertSign/],
  [{ root: { pathLength: 0 } }, /"root", which allows 0 CAs below it, not 1/],
  [{ leaf: { extendedKeyUsage: ["serverAuth"] } }, /^is not valid for client authentication/],
  [{ root: { extendedKeyUsage: ["serverAuth"] } }, /"root", which is not valid for client authentication/],
  [
    { leaf: { keyUsage: ["keyEncipherment"] } },
    /^has neither the key usage digitalSignature nor .* clientAuth; reissue/,
  ],
  [{ leaf: { hash: "sha1" } }, /^has a weak or unsupported signature/],
  [{ issuing: { key: newKey("secp256k1") } }, /"issuing", which has an unsupported key/],
  [{ issuing: { key: newKey("rsa-1024") } }, /"issuing", which has an RSA key of fewer than 2048 bits/],
  [{ leaf: { issuerName: { commonName: "ISSUING" } } }, /^spells or encodes the name of its CA differently/],
  [{ leaf: { extensions: [extension("1.2.3", NULL, { isCritical: true })] } }, /critical extension 1\.2\.3;/],
  [{ leaf: { subject: { commonName: "a_b", isPrintable: true } } }, /^has a name with characters that its encoding/],
  [
    { root: { excluded: ["db-1.db"] }, leaf: { hosts: ["*.db"] } },
    /"root", which has name constraints that rule out one/,
  ],
  [{ issuing: { extensions: [REQUIRES_POLICY] } }, /"issuing", which requires a certificate policy/],
  [{ root: { permitted: ["localhost"] } }, /"root", which has name constraints that OpenSSL could not confirm/],
  [{ root: { permitted: ["example.test"] } }, /"root", which has name constraints that rule out one of/],
] satisfies readonly (readonly [Flaw, RegExp])[]) {
  test(`a certificate chain is rejected: ${problem.source}`, () => assert.match(verdictWith(flaw), problem));
}

test("every public root CA can be parsed, and verifies against itself within its validity period", () => {
  for (const root of certificatesIn(rootCertificates.join("\n")).map(parseCertificate)) {
    const use = { role: "server", nowMs: root.x509.validFromDate.getTime() } as const;
    assert.equal(
      verify({ certificates: [root], opensslError: undefined }, [root], use).type,
      "trusted",
      root.x509.subject,
    );
  }
});

test("name constraints are enforced even if OpenSSL accepted a different chain", () => {
  const [root, key] = [issueCa("root"), newKey()];
  const constrained = issueCa("issuing", { key, permitted: ["example.test"] }, root);
  const weak = issueCa("issuing", { key, hash: "sha224" }, root);
  const certificates = [parsed(issueLeaf("leaf", {}, constrained)), parsed(weak), parsed(constrained)] as const;
  const use = { role: "client", nowMs: Date.now() } as const;
  assert.equal(verify({ certificates, opensslError: undefined }, [parsed(root)], use).type, "invalid");
});

test("an untrusted CA with the same name as a trusted CA is rejected", () => {
  const [ca, impostor] = [issueCa("ca"), issueCa("ca")];
  assert.match(verdictOf([issueLeaf("leaf", {}, impostor), impostor], [ca]), /does not chain to a trusted CA/);
  assert.match(verdictOf([impostor], [ca]), /does not chain to a trusted CA/);
});

test("verifying a chain of cross-signed CAs takes a bounded number of signature checks", (t) => {
  const cas = Array.from({ length: 12 }, () => issueCa("ca"));
  const crossed = cas.flatMap(({ privateKey: key }) => cas.map((issuer) => issueCa("ca", { key }, issuer)));
  const checks = t.mock.method(X509Certificate.prototype, "verify");
  assert.match(
    verdictOf([issueLeaf("leaf", {}, cas[0]), ...crossed], [issueCa("root")]),
    /does not chain to a trusted CA/,
  );
  assert.equal(checks.mock.callCount(), 24);
});

test("a certificate with a changed byte is not trusted", async () => {
  const ca = issueCa("ca", { key: newKey("ed25519") });
  const { der } = issueLeaf("leaf", { keyUsage: ["digitalSignature"], extendedKeyUsage: ["clientAuth"] }, ca);
  const isTrusted = (changed: Buffer): boolean => {
    try {
      // OpenSSL repairs some encodings outside of the signed part.
      return verdictOf([{ der: changed }], [ca]) === "trusted" && !parsed({ der: changed }).x509.raw.equals(der);
    } catch {
      return false; // the TLS handshake rejects an unparsable certificate
    }
  };
  await fc.assert(
    fc.property(fc.nat({ max: der.length - 1 }), fc.integer({ min: 1, max: 255 }), (at, flipped) => {
      assert.equal(isTrusted(Buffer.from(der.map((byte, index) => (index === at ? byte ^ flipped : byte)))), false);
    }),
  );
});
