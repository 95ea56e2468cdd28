// Extracts the peer's certificates and OpenSSL's verification errors from Node's TLS API.
import type { TLSSocket } from "node:tls";
import { parseCertificate } from "./certificate.ts";
import { CertificateError } from "./certificate-error.ts";
import type { PeerCertificates } from "./verify.ts";

/**
 * Returns the certificates that the peer presented. Call it only once, after the handshake: Node 26.0 removes the
 * certificates from the connection when it returns them. Throws CertificateError if there is no certificate, or if one
 * is malformed.
 */
export function readPeerCertificates(socket: TLSSocket, opensslError: string | undefined): PeerCertificates {
  const all = [];
  // Despite its name, `issuerCertificate` is the next certificate that was sent.
  for (let next = socket.getPeerX509Certificate(); next !== undefined; next = next.issuerCertificate) all.push(next);
  const [leaf, ...others] = all.map(parseCertificate);
  if (leaf === undefined) throw new CertificateError("has no certificate");
  return { certificates: [leaf, ...others], opensslError };
}

/** Returns OpenSSL's error code if it rejected the server's certificate on a `tls.connect` connection. */
export function opensslErrorOf({ authorized, authorizationError }: TLSSocket): string | undefined {
  return authorized ? undefined : String(authorizationError);
}

/**
 * Explains why `tls.createSecureContext` rejected a certificate as too weak, in a phrase that follows the file name.
 * Returns undefined for other errors.
 */
export function describeWeakCertificate(error: unknown): string | undefined {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  if (code.endsWith("_KEY_TOO_SMALL"))
    return "has a certificate whose key is too short; reissue it with RSA of at least 2048 bits";
  if (code.endsWith("_MD_TOO_WEAK"))
    return "has a certificate with a weak signature, such as SHA-1; reissue it with SHA-256";
  return undefined;
}
