// The creation of certificates: a CA, certificates for members and clients, self-signed ones, and revocation lists.
export { CertificateError } from "../../platform/pki/index.ts";
export { ServerConfigError } from "../config/config-error.ts";
export {
  authorityFiles,
  certAndKeyFiles,
  credentialFilesIn,
  readCredentials,
  readPemFile,
} from "./certificate-directory.ts";
export { type CertificateInfo, readCertificateInfo } from "./certificate-info.ts";
export { type CredentialFiles, replaceFile, writeCredentials } from "./credential-files.ts";
export type { CertifiedKey } from "./credentials.ts";
export { hostsOf, hostsOfMember, isHost } from "./host-names.ts";
export {
  type AuthorityOptions,
  type CertificateOptions,
  createAuthority,
  issueCertificate,
  renewCertificate,
  selfSigned,
} from "./issue.ts";
export {
  extendRevocationList,
  isRevoked,
  replaceCertificate,
  revocationListFile,
  serialNumbersOf,
} from "./revocation-file.ts";
export { isIssuedBy, type RevocationOptions, revokeCertificates } from "./revoke.ts";
export { DAY_MS } from "./signature.ts";
