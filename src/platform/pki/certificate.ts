// The fields of a certificate (RFC 5280, section 4) that verification needs.
import type { X509Certificate } from "node:crypto";
import { printable } from "../../base/index.ts";
import { CertificateError } from "./certificate-error.ts";
import {
  BIT_STRING,
  BOOLEAN,
  contentOf,
  type Element,
  elementsOf,
  INTEGER,
  integerOf,
  OCTET_STRING,
  oidOf,
  SEQUENCE,
  sequenceOf,
} from "./der.ts";

export const EXTENSION = {
  keyUsage: "2.5.29.15",
  subjectAltName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  nameConstraints: "2.5.29.30",
  crlDistributionPoints: "2.5.29.31",
  certificatePolicies: "2.5.29.32",
  policyMappings: "2.5.29.33",
  policyConstraints: "2.5.29.36",
  extendedKeyUsage: "2.5.29.37",
  inhibitAnyPolicy: "2.5.29.54",
} as const;

/** The tags of a GeneralName's alternatives. */
export const NAME_TAG = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 } as const;

/** Bits of `Certificate.keyUsage`. */
export const KEY_USAGE = { digitalSignature: 0x80, keyCertSign: 0x04 } as const;

/** The end of a connection that presents a certificate. */
export type TlsRole = "server" | "client";

export const EXTENDED_KEY_USAGE = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2", any: "2.5.29.37.0" };

export interface Extension {
  readonly oid: string;
  readonly isCritical: boolean;
  /** In DER. */
  readonly value: Buffer;
}

export interface Certificate {
  readonly x509: X509Certificate;
  /** The X.509 version, 1 to 3. Only version 3 has extensions. */
  readonly version: number;
  readonly serialNumber: bigint;
  /** Distinguished names in DER. Go compares them byte by byte. */
  readonly issuer: Buffer;
  readonly subject: Buffer;
  /** The fields of the AlgorithmIdentifier with which the issuer signed. */
  readonly signatureAlgorithm: readonly Element[];
  /** The content of SubjectPublicKeyInfo. */
  readonly publicKey: Buffer;
  readonly extensions: readonly Extension[];
  readonly basicConstraints: { readonly isCa: boolean; readonly pathLength: number | undefined } | undefined;
  /** The first eight key usage bits, or undefined if the usage is unrestricted. */
  readonly keyUsage: number | undefined;
  /** The permitted usages as OIDs, or undefined if the usage is unrestricted. */
  readonly extendedKeyUsage: readonly string[] | undefined;
  /** The GeneralNames of subjectAltName. */
  readonly alternativeNames: readonly Element[];
}

const VERSION_TAG = 0xa0;
const EXTENSIONS_TAG = 0xa3;

/**
 * Throws CertificateError if a field is malformed. OpenSSL reads extensions only when it needs them, so Node hasn't
 * checked them.
 */
export function parseCertificate(x509: X509Certificate): Certificate {
  try {
    return parse(x509);
  } catch (error) {
    throw new CertificateError("has a damaged certificate", { cause: error });
  }
}

export function extensionOf({ extensions }: Pick<Certificate, "extensions">, oid: string): Element | undefined {
  const extension = extensions.find((one) => one.oid === oid);
  return extension && elementsOf(extension.value)[0];
}

/** Whether the extended key usage allows the certificate, and all that it signs, to be used in this role. */
export function isUsableAs({ extendedKeyUsage }: Certificate, role: TlsRole): boolean {
  return extendedKeyUsage?.some((oid) => oid === EXTENDED_KEY_USAGE[role] || oid === EXTENDED_KEY_USAGE.any) ?? true;
}

/** Whether the certificate names `issuer` as its issuer, possibly in another encoding. */
export function namesAsIssuer(certificate: Certificate, issuer: Certificate): boolean {
  return certificate.issuer.equals(issuer.subject) || certificate.x509.checkIssued(issuer.x509);
}

export function isSignedBy(certificate: Certificate, issuer: Certificate): boolean {
  return namesAsIssuer(certificate, issuer) && certificate.x509.verify(issuer.x509.publicKey);
}

export function isSelfSigned(certificate: Certificate): boolean {
  return isSignedBy(certificate, certificate);
}

/**
 * Extracts the common name from a distinguished name in Node's format, which has lines such as "O=Example" and "CN=m1".
 * Returns all attributes if there is no common name.
 */
export function commonNameOrDn(distinguishedName: string | undefined): string {
  const lines = distinguishedName?.split("\n") ?? [];
  const commonName = lines.findLast((line) => line.startsWith("CN="))?.slice("CN=".length);
  // Node puts a backslash before punctuation, and writes a control character as a backslash and two hexadecimal digits.
  const unescaped = commonName?.replaceAll(/\\([0-9A-F]{2}|.)/g, (_, escaped: string) =>
    escaped.length === 1 ? escaped : String.fromCharCode(Number.parseInt(escaped, 16)),
  );
  return unescaped ?? lines.join(", ");
}

/** A distinguished name for a message. */
export function quotedName(distinguishedName: string | undefined): string {
  return `"${printable(commonNameOrDn(distinguishedName).slice(0, NAME_CHARS_MAX))}"`;
}

const NAME_CHARS_MAX = 128;

function parse(x509: X509Certificate): Certificate {
  const all = sequenceOf(sequenceOf(elementsOf(x509.raw)[0])[0]);
  const version = all[0]?.tag === VERSION_TAG ? all[0] : undefined;
  const [serialNumber, algorithm, issuer, _validity, subject, publicKey, ...rest] = all.slice(version ? 1 : 0);
  const wrapped = rest.find(({ tag }) => tag === EXTENSIONS_TAG);
  const extensions = wrapped === undefined ? [] : sequenceOf(elementsOf(wrapped.content)[0]).map(parseExtension);
  const read = <T>(oid: string, decode: (value: Element) => T): T | undefined => {
    const value = extensionOf({ extensions }, oid);
    return value && decode(value);
  };
  return {
    x509,
    version: version === undefined ? 1 : Number(integerOf(elementsOf(version.content)[0])) + 1,
    serialNumber: integerOf(serialNumber),
    issuer: contentOf(issuer, SEQUENCE),
    subject: contentOf(subject, SEQUENCE),
    signatureAlgorithm: sequenceOf(algorithm),
    publicKey: contentOf(publicKey, SEQUENCE),
    extensions,
    basicConstraints: read(EXTENSION.basicConstraints, parseBasicConstraints),
    keyUsage: read(EXTENSION.keyUsage, (bits) => contentOf(bits, BIT_STRING)[1] ?? 0),
    extendedKeyUsage: read(EXTENSION.extendedKeyUsage, (usages) => sequenceOf(usages).map(oidOf)),
    alternativeNames: read(EXTENSION.subjectAltName, sequenceOf) ?? [],
  };
}

function parseExtension(element: Element): Extension {
  const fields = sequenceOf(element);
  const value = contentOf(fields.at(-1), OCTET_STRING);
  if (value.length === 0 && Object.values<string>(EXTENSION).includes(oidOf(fields[0])))
    throw new CertificateError("an extension is empty");
  return { oid: oidOf(fields[0]), isCritical: isTrue(fields[1]), value };
}

function parseBasicConstraints(element: Element): Certificate["basicConstraints"] {
  const fields = sequenceOf(element);
  const pathLength = fields.find(({ tag }) => tag === INTEGER);
  return { isCa: isTrue(fields[0]), pathLength: pathLength && Number(integerOf(pathLength)) };
}

function isTrue(element: Element | undefined): boolean {
  return element?.tag === BOOLEAN && element.content[0] !== 0;
}
