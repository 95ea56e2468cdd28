// A reader for certificate revocation lists (RFC 5280, section 5.1), for which Node has no API.
//
// Signatures and dates are ignored, as in etcd. OpenSSL's own check would refuse every certificate once the list is
// outdated, and a cluster would stop because no one renewed a file.
import type { Certificate } from "./certificate.ts";
import { CertificateError } from "./certificate-error.ts";
import {
  contentOf,
  type Element,
  elementsOf,
  GENERALIZED_TIME,
  integerOf,
  SEQUENCE,
  sequenceOf,
  UTC_TIME,
} from "./der.ts";
import { readPem } from "./pem.ts";

export interface RevocationList {
  /** The name of its CA, in the form of `Certificate.issuer`. */
  readonly issuer: Buffer;
  readonly serialNumbers: ReadonlySet<bigint>;
}

/** Parses all DER or PEM revocation lists in a file. Throws CertificateError if there is none, or one is malformed. */
export function revocationListsIn(file: Buffer): readonly RevocationList[] {
  const blocks = readPem(file).filter(({ label }) => label === "X509 CRL");
  try {
    return (blocks.length > 0 ? blocks.map(({ der }) => der) : [file]).flatMap(parseLists);
  } catch (error) {
    throw new CertificateError("is not a valid revocation list", { cause: error });
  }
}

/** Whether any list contains the certificate's serial number, regardless of the issuer. */
export function listsSerialNumber(
  lists: readonly RevocationList[],
  { serialNumber }: Pick<Certificate, "serialNumber">,
): boolean {
  return lists.some(({ serialNumbers }) => serialNumbers.has(serialNumber));
}

/**
 * Whether the certificate's issuer has revoked it. A root CA can't be revoked, because its list covers only the
 * certificates that it signed.
 */
export function isRevokedByIssuer(lists: readonly RevocationList[], certificate: Certificate): boolean {
  const { issuer, subject, serialNumber } = certificate;
  if (issuer.equals(subject)) return false;
  return lists.some((list) => list.issuer.equals(issuer) && list.serialNumbers.has(serialNumber));
}

/** A serial number in hexadecimal digits, as Node prints it. Some CAs issue negative ones. */
export function parseSerialNumber(hexadecimal: string): bigint {
  return hexadecimal.startsWith("-") ? -BigInt(`0x${hexadecimal.slice(1)}`) : BigInt(`0x${hexadecimal}`);
}

/** Parses one or more DER lists, which may have been concatenated with `cat`. */
function parseLists(bytes: Buffer): readonly RevocationList[] {
  const [first, ...others] = elementsOf(bytes);
  return [first, ...others].map(parseList);
}

function parseList(list: Element | undefined): RevocationList {
  // version?, algorithm, issuer, thisUpdate, nextUpdate?, revokedCertificates?, extensions?
  const fields = sequenceOf(sequenceOf(list)[0]);
  const isTime = ({ tag }: Element): boolean => tag === UTC_TIME || tag === GENERALIZED_TIME;
  const issuer = contentOf(fields[fields.findIndex(isTime) - 1], SEQUENCE);
  const revoked = fields[fields.findLastIndex(isTime) + 1];
  const entries = revoked?.tag === SEQUENCE ? sequenceOf(revoked) : [];
  return { issuer, serialNumbers: new Set(entries.map((entry) => integerOf(sequenceOf(entry)[0]))) };
}
