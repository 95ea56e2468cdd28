// The certificates that etcd accepts and Keelson deliberately rejects. They are also listed in
// docs/reference/etcd-compatibility.md.
import { type Issued, REQUIRES_POLICY } from "../../support/pki/issuer.ts";
import type { Offer, Pki } from "./generate.ts";
import type { Role } from "./verifiers.ts";

export interface StatedDifference {
  readonly name: string;
  readonly why: string;
  readonly appliesTo: (offer: Offer, role: Role, pki: Pki) => boolean;
}

export const STATED_DIFFERENCES: readonly StatedDifference[] = [
  {
    name: "RSA key of fewer than 2048 bits",
    why: "OpenSSL rejects it as too weak",
    appliesTo: ({ leaf, issuers }) =>
      [leaf, ...issuers].some(({ privateKey }) => (privateKey.asymmetricKeyDetails?.modulusLength ?? 2048) < 2048),
  },
  {
    name: "neither digitalSignature nor the role's extended key usage",
    why: "nothing says that the CA meant the key for TLS; Go ignores the key usage",
    appliesTo: ({ leaf: { profile } }, role) =>
      profile.keyUsage?.includes("digitalSignature") === false &&
      profile.extendedKeyUsage?.includes(role === "client" || role === "calling peer" ? "clientAuth" : "serverAuth") !==
        true,
  },
  {
    name: "a server's elliptic-curve key without digitalSignature, in TLS 1.2",
    why: "OpenSSL aborts the handshake",
    appliesTo: ({ leaf: { profile, privateKey }, tlsVersion }, role) =>
      (role === "server" || role === "called peer") &&
      tlsVersion === "TLSv1.2" &&
      privateKey.asymmetricKeyType !== "rsa" &&
      profile.keyUsage?.includes("digitalSignature") === false,
  },
  {
    name: "two CAs with one name, and no key identifiers",
    why: "OpenSSL's failure at the wrong CA ends a handshake that has to wait for more bytes",
    appliesTo: ({ leaf, sent }, role, { trusted }) =>
      (role === "client" || role === "calling peer") &&
      [leaf, ...sent].some(
        ({ profile, issuerName }) =>
          profile.keyIds === "none" &&
          new Set([...trusted, ...sent].filter((ca) => ca.profile.subject.commonName === issuerName.commonName)).size >
            1,
      ),
  },
  {
    name: "name constraints in a chain that OpenSSL rejects",
    why: "only OpenSSL checks name constraints, so its rejection is final",
    appliesTo: ({ issuers }) => issuers.some(({ profile }) => (profile.permitted ?? profile.excluded) !== undefined),
  },
  {
    name: "a required policy that not all certificates of the chain name",
    why: "anyPolicy and policy mappings aren't evaluated",
    appliesTo: ({ issuers }) => issuers.some(({ profile }) => profile.extensions?.includes(REQUIRES_POLICY)),
  },
  {
    name: "revoked certificate of a called peer",
    why: "etcd checks only callers, and would send its data to a revoked member",
    appliesTo: ({ leaf, sent }, role, pki) =>
      role === "called peer" &&
      (pki.revocations?.serials.includes(leaf.serial) === true || sent.some((ca) => isRevoked(ca, pki))),
  },
  {
    name: "revoked intermediate CA",
    why: "etcd notices it only if the caller sends the CA's certificate",
    appliesTo: ({ issuers }, role, pki) => role !== "server" && issuers.some((ca) => isRevoked(ca, pki)),
  },
];

/** Whether a CA's certificate is on its issuer's revocation list. */
function isRevoked({ issuerName, profile, serial }: Issued, { revocations }: Pki): boolean {
  const lister = revocations?.issuer.profile.subject.commonName;
  return (
    issuerName.commonName === lister &&
    profile.subject.commonName !== lister &&
    revocations?.serials.includes(serial) === true
  );
}
