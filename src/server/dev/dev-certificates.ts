// The certificates of a cluster that `keelson dev --tls` starts: a CA, one for each member, and one for clients.
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import {
  authorityFiles,
  type CertifiedKey,
  type CredentialFiles,
  createAuthority,
  credentialFilesIn,
  hostsOfMember,
  issueCertificate,
  readCredentials,
  writeCredentials,
} from "../certificates/index.ts";

/** The certificates are valid as long as the CA, because nothing renews them. */
const DAYS = 3650;
/** The client's user name. root has all permissions once authentication is enabled. */
const CLIENT = "root";

/** Returns the certificate paths of a member, or of the client if no member is given. */
export function certificateFiles(directory: string, member = CLIENT): CredentialFiles & { readonly caFile: string } {
  const certificates = path.join(directory, "certs");
  return { ...credentialFilesIn(certificates, member), caFile: authorityFiles(certificates).certFile };
}

/** Creates any missing certificates. Throws ServerConfigError if the CA exists but cannot be read. */
export async function ensureCertificates(directory: string, members: readonly string[]): Promise<void> {
  const authority = authorityFiles(path.join(directory, "certs"));
  await createMissing(authority, () => createAuthority({ days: DAYS }));
  for (const name of [...members, CLIENT]) {
    const hosts = name === CLIENT ? [] : hostsOfMember(name, []);
    const create = () => issueCertificate(readCredentials(authority), { name, hosts, days: DAYS });
    await createMissing(certificateFiles(directory, name), create);
  }
}

/** The certificate is written last: a key without one is left over from an interrupted start. */
async function createMissing(files: CredentialFiles, create: () => Promise<CertifiedKey>): Promise<void> {
  if (existsSync(files.certFile)) return;
  rmSync(files.keyFile, { force: true });
  writeCredentials(await create(), files);
}
