// Warnings about certificates that are unsuitable for their configured use. As in etcd, the member still starts,
// because some clients skip verification.
import {
  type Chain,
  commonNameOrDn,
  isSelfSigned,
  isUsableAs,
  keyUsageProblem,
  type TlsRole,
  verify,
} from "../../platform/pki/index.ts";

/** The certificates in a file. */
export interface CertificateFile {
  readonly file: string;
  readonly certificates: Chain;
}

/** The certificates for incoming connections and outgoing connections, and the trusted CAs. */
type Files = Readonly<Record<"accepting" | "calling" | "cas", CertificateFile | undefined>>;

/** Returns a one-line warning with advice for each problem. */
export function certificateWarnings(side: "client" | "peer", { accepting, calling, cas }: Files): readonly string[] {
  const [prefix, remoteParties] = side === "peer" ? ["peer-", "members"] : ["", "clients"];
  const warnings = new Set<string>();
  const check = (own: CertificateFile | undefined, role: TlsRole, wrongPurpose: string): void => {
    if (own === undefined) return;
    const problem = verificationProblem(own, role, cas);
    if (!isUsableAs(own.certificates[0], role)) warnings.add(wrongPurpose);
    else if (problem !== undefined)
      warnings.add(`${remoteParties} may refuse the certificate in ${own.file}: it ${problem}`);
  };
  check(
    accepting,
    "server",
    `--${prefix}cert-file: ${accepting?.file} is not a server certificate, so ${remoteParties} will reject it; create one with "keelson cert member"`,
  );
  check(
    side === "peer" ? calling : undefined,
    "client",
    `${calling?.file} is not a client certificate, so peers will reject connections from this member; create one with "keelson cert member", or set --peer-client-cert-file`,
  );
  if (cas !== undefined && !cas.certificates.some((one) => one.x509.ca || isSelfSigned(one)))
    warnings.add(
      `--${prefix}trusted-ca-file: ${cas.file} is the certificate of ${commonNameOrDn(cas.certificates[0].x509.subject)}, not of a CA, so no ${remoteParties} will be accepted; use the certificate of the CA that signed it, such as ca.crt`,
    );
  return [...warnings];
}

/**
 * Verifies a certificate as a peer with the same CA file would. An unknown CA is not reported, because the peer may
 * trust other CAs. Expiry has a separate warning.
 */
function verificationProblem(
  { certificates }: CertificateFile,
  role: TlsRole,
  cas: CertificateFile | undefined,
): string | undefined {
  const [leaf] = certificates;
  const use = { role, nowMs: Math.min(Date.now(), leaf.x509.validToDate.getTime()) };
  const verdict = verify({ certificates, opensslError: undefined }, cas?.certificates ?? [], use);
  return verdict.type === "invalid" ? verdict.problem : keyUsageProblem(leaf, role);
}
