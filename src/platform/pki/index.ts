// Reads and verifies certificates, keys and revocation lists, for members, the client and `keelson cert`.
export {
  type Certificate,
  commonNameOrDn,
  isSelfSigned,
  isSignedBy,
  isUsableAs,
  parseCertificate,
  quotedName,
  type TlsRole,
} from "./certificate.ts";
export { CertificateError } from "./certificate-error.ts";
export { type Chain, keyUsageProblem } from "./chain-rules.ts";
export { describeWeakCertificate, opensslErrorOf, readPeerCertificates } from "./handshake.ts";
export {
  altNamesOfType,
  canonicalAddress,
  describeHostMismatch,
  type Hosts,
  hostListOf,
  hostsIn,
  matchesHost,
} from "./names.ts";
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
  parseSerialNumber,
  type RevocationList,
  revocationListsIn,
} from "./revocation-list.ts";
export { isAmong, type PeerCertificates, type Verification, verify } from "./verify.ts";
