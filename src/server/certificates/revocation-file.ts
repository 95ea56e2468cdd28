// Maintains revoked.crl, the revocation list in a certificate directory.
//
// A renewed certificate has a new serial number, and the previous certificate stays valid until it expires. An attacker
// may hold either. So `renew` keeps replaced certificates in NAME.crt.old, and all of them are revoked together.
import { appendFileSync, existsSync } from "node:fs";
import path from "node:path";
import {
  CertificateError,
  certificatesIn,
  isRevokedByIssuer,
  isSelfSigned,
  listsSerialNumber,
  parseCertificate,
  type RevocationList,
  revocationListsIn,
} from "../../platform/pki/index.ts";
import { readPemFile } from "./certificate-directory.ts";
import { readCertificateInfo } from "./certificate-info.ts";
import { replaceFile } from "./credential-files.ts";
import type { CertifiedKey } from "./credentials.ts";
import { isIssuedBy, revokeCertificates } from "./revoke.ts";

export function revocationListFile(directory: string): string {
  return path.join(directory, "revoked.crl");
}

/** Adds serial numbers to a revocation list, creating it if needed. Returns the total number of entries. */
export async function extendRevocationList(
  listFile: string,
  { authority, serialNumbers }: { readonly authority: CertifiedKey; readonly serialNumbers: readonly string[] },
): Promise<number> {
  const before = existsSync(listFile) ? readPemFile(listFile) : undefined;
  const list = await revokeCertificates(authority, { serialNumbers, list: before });
  replaceFile(listFile, list);
  return parseRevocationLists(list).reduce((count, { serialNumbers }) => count + serialNumbers.size, 0);
}

/**
 * The serial numbers of a certificate, and of those that it has replaced. Throws CertificateError if another CA signed
 * it.
 */
export function serialNumbersOf(certFile: string, authority: CertifiedKey): readonly string[] {
  const text = readPemFile(certFile);
  const [current] = readCertificateInfo(text);
  if (current === undefined || !isIssuedBy(text, authority))
    throw new CertificateError("it was signed by a different CA; specify that CA's directory with --dir");
  const replaced = replacedFile(certFile);
  return [current, ...(existsSync(replaced) ? readCertificateInfo(readPemFile(replaced)) : [])].map(
    ({ serialNumber }) => serialNumber,
  );
}

/** Replaces a certificate by a renewed one with the same key. */
export function replaceCertificate(
  certFile: string,
  { before, renewed }: Readonly<Record<"before" | "renewed", CertifiedKey>>,
): void {
  appendFileSync(replacedFile(certFile), certificatesIn(before.cert)[0].toString(), { flush: true });
  replaceFile(certFile, renewed.cert);
}

/**
 * Whether the certificate or a CA in its chain is revoked. Returns false if the list does not exist. Throws
 * CertificateError if the list is malformed.
 */
export function isRevoked({ cert }: CertifiedKey, listFile: string): boolean {
  if (!existsSync(listFile)) return false;
  const lists = parseRevocationLists(readPemFile(listFile));
  const [leaf, ...chain] = certificatesIn(cert);
  const certificate = parseCertificate(leaf);
  // Skip root CAs: a root's serial number may equal that of a revoked certificate that it issued.
  if (!isSelfSigned(certificate) && listsSerialNumber(lists, certificate)) return true;
  return chain.some((ca) => isRevokedByIssuer(lists, parseCertificate(ca)));
}

function parseRevocationLists(text: string): readonly RevocationList[] {
  try {
    return revocationListsIn(Buffer.from(text, "latin1"));
  } catch (error) {
    throw new CertificateError("it is not a valid revocation list", { cause: error });
  }
}

function replacedFile(certFile: string): string {
  return `${certFile}.old`;
}
