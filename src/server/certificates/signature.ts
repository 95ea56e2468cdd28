// Signs a certificate with the key of its issuer.
import { createPublicKey, type KeyObject, type webcrypto, X509Certificate } from "node:crypto";
import type { Extension, Name } from "@peculiar/x509";
import { CertificateError } from "../../platform/pki/index.ts";
import type { X509 } from "./x509.ts";

/** The content of a certificate before it is signed. */
export interface CertificateTemplate {
  readonly subject: Name;
  /** The subject's private key. The certificate contains the matching public key. */
  readonly privateKey: KeyObject;
  readonly days: number;
  readonly extensions: readonly Extension[];
}

/** A CA that can sign. */
export interface Issuer {
  readonly name: Name;
  readonly privateKey: KeyObject;
  /**
   * The key identifier from the CA's certificate. Verifiers use it to find the issuer. It is copied rather than
   * recomputed, because tools compute it in different ways.
   */
  readonly keyId: string | undefined;
  /** When the CA's certificate expires. Issued certificates expire no later than this. */
  readonly notAfter: Date;
}

export const DAY_MS = 86_400_000;
/** Certificates are backdated by this much: a machine whose clock lags would reject one that begins now. */
const CLOCK_SKEW_MS = 3_600_000;

const CURVES: Readonly<Record<string, string>> = { prime256v1: "P-256", secp384r1: "P-384", secp521r1: "P-521" };

/** The certificate as PEM text. Without an issuer it is signed with its own key. */
export async function sign(x509: X509, template: CertificateTemplate, issuer?: Issuer): Promise<string> {
  const { subject, privateKey, days, extensions } = template;
  const nowMs = Date.now();
  const endMs = Math.min(nowMs + days * DAY_MS, issuer?.notAfter.getTime() ?? Number.POSITIVE_INFINITY);
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer?.name ?? subject,
    notBefore: new Date(nowMs - CLOCK_SKEW_MS),
    notAfter: new Date(endMs),
    publicKey: publicKeyOf(privateKey),
    signingKey: signingKeyOf(issuer?.privateKey ?? privateKey),
    extensions: [
      ...extensions,
      ...(issuer?.keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuer.keyId)]),
    ],
  });
  return new X509Certificate(Buffer.from(certificate.rawData)).toString();
}

/** The public half of a key, as SubjectPublicKeyInfo in DER. */
export function publicKeyOf(privateKey: KeyObject): Buffer<ArrayBuffer> {
  return Buffer.from(createPublicKey(privateKey).export({ type: "spki", format: "der" }));
}

/**
 * The key in the form that Web Crypto signs with. A CA that another program created may have an RSA key, or another
 * curve.
 */
export function signingKeyOf(key: KeyObject): webcrypto.CryptoKey {
  const curve = CURVES[key.asymmetricKeyDetails?.namedCurve ?? ""];
  if (curve !== undefined) return key.toCryptoKey({ name: "ECDSA", namedCurve: curve }, false, ["sign"]);
  if (key.asymmetricKeyType === "rsa") {
    return key.toCryptoKey({ name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" }, false, ["sign"]);
  }
  throw new CertificateError(`cannot sign with a key of the type ${key.asymmetricKeyType}; allowed: ECDSA, RSA`);
}
