// The fields of a certificate that `keelson cert` shows.
import {
  type Certificate,
  CertificateError,
  certificatesIn,
  commonNameOrDn,
  hostListOf,
  isSelfSigned,
  isUsableAs,
  parseCertificate,
} from "../../platform/pki/index.ts";

export interface CertificateInfo {
  /** The common name; without one, the whole subject. */
  readonly name: string;
  readonly issuer: string;
  /** Whether the certificate is signed with its own key, like a root CA. */
  readonly isSelfSigned: boolean;
  /** Host names and IP addresses. */
  readonly hosts: readonly string[];
  /** The permitted use. A member's certificate is for "servers and clients". */
  readonly purpose: "an authority" | "servers and clients" | "servers" | "clients" | "other purposes";
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** The serial number in hexadecimal, which identifies the certificate in revocation lists. */
  readonly serialNumber: string;
}

/** All certificates of a PEM text, in its order. Throws CertificateError if it has none, or a damaged one. */
export function readCertificateInfo(pem: string): readonly CertificateInfo[] {
  try {
    return certificatesIn(pem).map(parseCertificate).map(toCertificateInfo);
  } catch (error) {
    throw error instanceof CertificateError ? new CertificateError(`it ${error.message}`, { cause: error }) : error;
  }
}

function toCertificateInfo(certificate: Certificate): CertificateInfo {
  const { x509 } = certificate;
  return {
    name: commonNameOrDn(x509.subject),
    issuer: commonNameOrDn(x509.issuer),
    isSelfSigned: isSelfSigned(certificate),
    hosts: hostListOf(certificate),
    purpose: purposeOf(certificate),
    notBefore: x509.validFromDate,
    notAfter: x509.validToDate,
    serialNumber: x509.serialNumber,
  };
}

function purposeOf(certificate: Certificate): CertificateInfo["purpose"] {
  if (certificate.x509.ca) return "an authority";
  const isForClients = isUsableAs(certificate, "client");
  if (isUsableAs(certificate, "server")) return isForClients ? "servers and clients" : "servers";
  return isForClients ? "clients" : "other purposes";
}
