// A certificate together with its private key.
import { generateKeyPairSync, type KeyObject, type X509Certificate } from "node:crypto";
import { CertificateError, certificatesIn, privateKeyIn } from "../../platform/pki/index.ts";

/** A certificate and key in PEM format. The field names match Node's `tls` options. */
export interface CertifiedKey {
  readonly cert: string;
  /** PKCS #8, not encrypted. */
  readonly key: string;
}

/** A new ECDSA key on the curve P-256: every TLS library accepts it, and a handshake costs a tenth of one with RSA. */
export function newPrivateKey(): KeyObject {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
}

/**
 * Parses a certificate and its key. Throws CertificateError if either is malformed, or if they don't match. `owner` is
 * used in the error message.
 */
export function parseCredentials(
  { cert, key }: CertifiedKey,
  owner: "CA's " | "" = "",
): { readonly certificate: X509Certificate; readonly privateKey: KeyObject } {
  const certificate = withErrorPrefix(`the ${owner}certificate file`, () => certificatesIn(cert)[0]);
  const privateKey = withErrorPrefix(`the ${owner}key file`, () => privateKeyIn(key));
  if (certificate.checkPrivateKey(privateKey)) return { certificate, privateKey };
  throw new CertificateError(`the ${owner}key belongs to another certificate`);
}

function withErrorPrefix<T>(prefix: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof CertificateError
      ? new CertificateError(`${prefix} ${error.message}`, { cause: error })
      : error;
  }
}
