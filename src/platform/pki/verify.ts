// Verifies a certificate's chain to a trusted CA, with the same result as etcd.
//
// etcd verifies with Go's crypto/x509 and Node with OpenSSL, and each accepts chains that the other rejects. OpenSSL
// picks one issuer by name and key identifier, and never backtracks. So it fails if two CAs have the same name, and
// treats a certificate that has its CA's name as self-signed. Go tries every candidate's signature. On the other hand,
// OpenSSL accepts more algorithms, and compares names loosely.
//
// Node has no hook into OpenSSL's verification, and reports only the last error. So this module builds and checks the
// whole chain as Go does. A chain that uses a feature not covered here, such as name constraints, must also be accepted
// by OpenSSL (see `opensslRuleViolation`).
import { type Certificate, EXTENSION, extensionOf, isSignedBy, namesAsIssuer, quotedName } from "./certificate.ts";
import { type Chain, opensslRuleViolation, type Use, violationsOf } from "./chain-rules.ts";

/** The certificates that the peer presented in a TLS handshake, and OpenSSL's verdict on them. */
export interface PeerCertificates {
  /** The leaf, then everything else that the other end sent, in any order. */
  readonly certificates: Chain;
  /** OpenSSL's error code, such as "CERT_HAS_EXPIRED", or undefined if OpenSSL accepted the chain. */
  readonly opensslError: string | undefined;
}

/**
 * The result of `verify`. `problem` gives the cause and advice, worded to follow a subject such as "the server's
 * certificate".
 */
export type Verification =
  | { readonly type: "trusted"; readonly chain: Chain }
  /** The signatures of `chain` are valid, but it breaks a rule. */
  | { readonly type: "invalid"; readonly chain: Chain; readonly problem: string }
  | { readonly type: "unknown-ca"; readonly problem: string };

/** Limits the work that an untrusted peer can cause. A typical chain needs one to three signature checks. */
const SIGNATURE_CHECKS_MAX = 24;

/**
 * Verifies the presented certificates for `use`. A chain may end at any `trusted` certificate: a root, an intermediate
 * CA or the leaf itself. If no chain is valid, reports the chain with the fewest violations.
 */
export function verify(presented: PeerCertificates, trusted: readonly Certificate[], use: Use): Verification {
  const { certificates, opensslError } = presented;
  const found = buildChains(certificates, trusted)
    .map((chain) => ({ chain, violations: violationsOf(chain, use) }))
    .sort((one, other) => one.violations.length - other.violations.length);
  const valid = found.filter(({ violations }) => violations.length === 0).map(({ chain }) => chain);
  const chain = valid.find((one) => opensslError === undefined || opensslRuleViolation(one, use) === undefined);
  if (chain !== undefined) return { type: "trusted", chain };
  const [best] = found;
  if (best === undefined) return { type: "unknown-ca", problem: describeUnknownCa(certificates[0]) };
  const problem = best.violations[0] ?? `${opensslRuleViolation(best.chain, use)} (${opensslError})`;
  return { type: "invalid", chain: best.chain, problem };
}

export function isAmong({ x509 }: Certificate, certificates: readonly Certificate[]): boolean {
  return certificates.some((one) => one.x509.raw.equals(x509.raw));
}

/** The chains of valid signatures from the leaf to a trusted certificate, shortest first. */
function buildChains([leaf, ...intermediates]: Chain, trusted: readonly Certificate[]): readonly Chain[] {
  const candidates = [...trusted, ...intermediates.filter((one) => !isAmong(one, trusted))];
  const complete: Chain[] = isAmong(leaf, trusted) ? [[leaf]] : [];
  const partial: Chain[] = [[leaf]];
  let checksLeft = SIGNATURE_CHECKS_MAX;
  // A breadth-first search: the loop also visits the chains that it appends to `partial`.
  for (const chain of partial) {
    const last = chain.at(-1) ?? leaf;
    for (const issuer of possibleIssuers(last, candidates)) {
      if (chain.some((one) => isSameEntity(one, issuer))) continue;
      if (checksLeft === 0) return complete;
      checksLeft--;
      if (!isSignedBy(last, issuer)) continue;
      if (trusted.includes(issuer)) complete.push([...chain, issuer]);
      else partial.push([...chain, issuer]);
    }
  }
  return complete;
}

/**
 * Returns the candidates whose subject is the certificate's issuer. As in Go, a matching key identifier is not
 * required, but moves a candidate to the front.
 */
function possibleIssuers(certificate: Certificate, candidates: readonly Certificate[]): ReadonlySet<Certificate> {
  const named = candidates.filter((one) => namesAsIssuer(certificate, one));
  return new Set([...named.filter(({ x509 }) => certificate.x509.checkIssued(x509)), ...named]);
}

/**
 * Whether two certificates have the same subject, key and names. Detects the loop that two CAs form if they have signed
 * each other.
 */
function isSameEntity(one: Certificate, other: Certificate): boolean {
  const namesOf = (certificate: Certificate): string | undefined =>
    extensionOf(certificate, EXTENSION.subjectAltName)?.content.toString("hex");
  return one.subject.equals(other.subject) && one.publicKey.equals(other.publicKey) && namesOf(one) === namesOf(other);
}

function describeUnknownCa({ x509 }: Certificate): string {
  return `was issued by ${quotedName(x509.issuer)}, which does not chain to a trusted CA; add its CA to the CA file, or its intermediate CAs to the certificate's file`;
}
