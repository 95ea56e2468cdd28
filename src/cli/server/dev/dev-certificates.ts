// The certificates of a cluster that `keelson dev --tls` starts: an authority, one for each member, one for clients.
import { existsSync, rmSync } from "node:fs";
import path from "node:path";
import {
  type CertifiedKey,
  type CredentialFiles,
  createAuthority,
  issueCertificate,
  writeCredentials,
} from "../../../server/certificates/index.ts";
import { authorityFiles, credentialFilesIn, readCredentials } from "../cert/certificate-files.ts";
import { hostsOfMember } from "../cert/hosts.ts";

/** As long as the authority: there is no one to renew them. */
const DAYS = 3650;
/** The user who may do everything, once the cluster has users. */
const CLIENT = "root";

/** Where the certificates of a member are, or without a name those of clients. */
export function certificateFiles(directory: string, member = CLIENT): CredentialFiles & { readonly caFile: string } {
  const certificates = path.join(directory, "certs");
  return { ...credentialFilesIn(certificates, member), caFile: authorityFiles(certificates).certFile };
}

/** Creates what is missing. Throws ConfigError if the authority is there and cannot be read. */
export async function keepCertificates(directory: string, members: readonly string[]): Promise<void> {
  const authority = authorityFiles(path.join(directory, "certs"));
  await createMissing(authority, () => createAuthority({ days: DAYS }));
  for (const name of [...members, CLIENT]) {
    const hosts = name === CLIENT ? [] : hostsOfMember(name, []);
    const create = () => issueCertificate(readCredentials(authority), { name, hosts, days: DAYS });
    await createMissing(certificateFiles(directory, name), create);
  }
}

/** The certificate is written last: a key without one is what an interrupted start has left. */
async function createMissing(files: CredentialFiles, create: () => Promise<CertifiedKey>): Promise<void> {
  if (existsSync(files.certFile)) return;
  rmSync(files.keyFile, { force: true });
  writeCredentials(await create(), files);
}
