// Creates and extends a CA's certificate revocation list (RFC 5280, section 5).
import type { Extension, X509Crl, X509CrlEntryParams } from "@peculiar/x509";
import {
  CertificateError,
  certificatesIn,
  isSelfSigned,
  isSignedBy,
  parseCertificate,
  parseSerialNumber,
  readPem,
} from "../../platform/pki/index.ts";
import type { CertifiedKey } from "./credentials.ts";
import { issuerOf } from "./issue.ts";
import { type Issuer, signingKeyOf } from "./signature.ts";
import { loadX509, type X509 } from "./x509.ts";

export interface RevocationOptions {
  /** The serial numbers of the certificates to revoke, in hexadecimal. */
  readonly serialNumbers: readonly string[];
  /** The existing revocation list in PEM format, if any. */
  readonly list?: string | undefined;
}

const INVALID_LIST_MESSAGE = "it is not a valid revocation list";

/** OID of the extension cRLNumber. */
const CRL_NUMBER = "2.5.29.20";

/**
 * The CA's revocation list in PEM: the entries of `list`, and the new ones. It is valid for as long as the CA, because
 * many programs accept no certificate at all once the list is outdated. Throws CertificateError if `list` can't be
 * extended.
 */
export async function revokeCertificates(
  authority: CertifiedKey,
  { serialNumbers, list }: RevocationOptions,
): Promise<string> {
  const x509 = await loadX509();
  const issuer = issuerOf(x509, authority);
  // Only a root CA is checked: an intermediate CA's serial number comes from its parent, so it may equal that of a
  // certificate that it issued.
  const caCertificate = parseCertificate(certificatesIn(authority.cert)[0]);
  if (
    isSelfSigned(caCertificate) &&
    serialNumbers.some((number) => parseSerialNumber(number) === caCertificate.serialNumber)
  )
    throw new CertificateError("a CA can't revoke itself; create a new CA, and reissue the certificates");
  const previousList = list === undefined ? undefined : await parseList(x509, list, authority);
  const signingKey = signingKeyOf(issuer.privateKey);
  const { rawData } = await x509.X509CrlGenerator.create({
    issuer: issuer.name,
    nextUpdate: issuer.notAfter,
    entries: mergeEntries(x509, previousList, serialNumbers),
    extensions: extensionsOf(x509, issuer, previousList),
    signingAlgorithm: { name: signingKey.algorithm.name, hash: "SHA-256" },
    signingKey,
  });
  return `${x509.PemConverter.encode(rawData, "X509 CRL")}\n`;
}

/** Merges old and new entries. A certificate that is revoked twice keeps its first revocation date. */
function mergeEntries(
  x509: X509,
  previousList: X509Crl | undefined,
  serialNumbers: readonly string[],
): X509CrlEntryParams[] {
  const now = new Date();
  const added = serialNumbers.map((serialNumber) => ({ serialNumber, revocationDate: now, reason: undefined }));
  const entries = new Map<bigint, X509CrlEntryParams>();
  for (const { serialNumber, revocationDate, reason } of [...(previousList?.entries ?? []), ...added]) {
    const serial = parseSerialNumber(serialNumber);
    // Always set a reason. Otherwise the library writes an empty extension list, which the RFC forbids.
    const entry = { serialNumber, revocationDate, reason: reason ?? x509.X509CrlReason.privilegeWithdrawn };
    if (!entries.has(serial)) entries.set(serial, entry);
  }
  return [...entries.values()];
}

/** Whether `authority` has signed the first certificate in `pem`. */
export function isIssuedBy(pem: string, { cert }: CertifiedKey): boolean {
  return isSignedBy(parseCertificate(certificatesIn(pem)[0]), parseCertificate(certificatesIn(cert)[0]));
}

async function parseList(x509: X509, pem: string, { cert }: CertifiedKey): Promise<X509Crl> {
  let lists: readonly X509Crl[];
  try {
    lists = readPem(pem).map(({ der }) => new x509.X509Crl(der));
  } catch (error) {
    throw new CertificateError(INVALID_LIST_MESSAGE, { cause: error });
  }
  const [list] = lists;
  if (list === undefined) throw new CertificateError(INVALID_LIST_MESSAGE);
  if (lists.length > 1)
    throw new CertificateError(`it contains ${lists.length} lists, and only a single one can be extended`);
  if (await list.verify({ publicKey: new x509.X509Certificate(certificatesIn(cert)[0].raw).publicKey })) return list;
  throw new CertificateError("it was signed by a different CA");
}

/** Returns the CRL number and authority key identifier extensions. */
function extensionsOf(x509: X509, { keyId }: Issuer, previousList: X509Crl | undefined): Extension[] {
  const number = previousList?.getExtension(CRL_NUMBER)?.value;
  return [
    new x509.Extension(CRL_NUMBER, false, encodeInteger(number === undefined ? 1n : decodeInteger(number) + 1n)),
    ...(keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(keyId)]),
  ];
}

/** A positive INTEGER of at most 127 bytes in DER: its type, its length, and the number with a leading zero bit. */
function encodeInteger(value: bigint): Buffer<ArrayBuffer> {
  const length = Math.floor(value.toString(2).length / 8) + 1;
  return Buffer.from([0x02, length, ...Buffer.from(value.toString(16).padStart(2 * length, "0"), "hex")]);
}

function decodeInteger(der: ArrayBuffer): bigint {
  return BigInt(`0x${Buffer.from(der).toString("hex", 2)}`);
}
