// Reads and verifies certificates, keys and revocation lists, for members, the client and `keelson cert`.
export {
  type Certificate,
  isSelfSigned,
  isSignedBy,
  isUsableAs,
  nameIn,
  parseCertificate,
  quotedName,
  type TlsRole,
} from "./certificate.ts";
export { CertificateError } from "./certificate-error.ts";
export { type Chain, keyUsageProblem } from "./chain-rules.ts";
export { opensslErrorOn, presentedOn, weaknessIn } from "./handshake.ts";
export { canonicalAddress, type Hosts, hostListOf, hostsIn, matchesHost, textNamesIn, wrongHost } from "./names.ts";
export {
  certificatesIn,
  keyPairProblem,
  type PemText,
  pemOf,
  privateKeyIn,
  publicKeyIn,
  readPem,
  serverCasIn,
} from "./pem.ts";
export {
  isRevokedByIssuer,
  listsSerialNumber,
  type RevocationList,
  revocationListsIn,
  serialOf,
} from "./revocation-list.ts";
export { isAmong, type Presented, type Verification, verify } from "./verify.ts";
