// Decides which certificates one side of a member accepts: the chain, the host, the revocation lists and the allowed names.
//
// The rules are etcd's. Keelson 0.1 had OpenSSL's and Node's, which accept some certificates that etcd refuses. Between members these are still
// accepted, with a warning. Otherwise an upgraded member would be cut off from its cluster.
import { isIP } from "node:net";
import { checkServerIdentity } from "node:tls";
import { printable } from "../../base/index.ts";
import {
  type Certificate,
  type Chain,
  isAmong,
  isRevokedByIssuer,
  isSignedBy,
  listsSerialNumber,
  matchesHost,
  type Presented,
  quotedName,
  type RevocationList,
  type Role,
  type Verdict,
  verify,
  wrongHost,
} from "../../pki/index.ts";
import type { TlsSettings } from "../config/tls-flags.ts";
import { commonNameOf } from "./certificate-names.ts";

export interface PolicyOptions extends Pick<TlsSettings, "side" | "allowedCommonNames" | "allowedHostnames"> {
  /** Undefined: the CAs that Node trusts, which only OpenSSL knows. */
  readonly trusted: readonly Certificate[] | undefined;
  readonly revocationLists: readonly RevocationList[];
}

/** The other end of a connection, whose certificate leads to a trusted CA. */
export interface Identity {
  readonly role: Role;
  readonly chain: Chain;
  /** Everything that it sent. */
  readonly presented: Chain;
}

/** Reasons and warnings are one line each. */
export type Decision =
  | { readonly type: "accepted"; readonly identity: Identity; readonly warnings: readonly string[] }
  /** "untrusted": no CA vouches for the other end. "refused": one does, but the certificate is revoked or has the wrong name. */
  | { readonly type: "untrusted" | "refused"; readonly reason: string };

/** A reason for which etcd refuses a certificate. */
interface Objection {
  readonly reason: string;
  /** Keelson 0.1 accepts it. */
  readonly isLegacy: boolean;
}

export class CertificatePolicy {
  readonly #options: PolicyOptions;

  constructor(options: PolicyOptions) {
    this.#options = options;
  }

  /** `host`: the name or address at which a server was called; undefined for a caller. */
  decide(presented: Presented, host: string | undefined): Decision {
    const role = host === undefined ? "client" : "server";
    const [leaf] = presented.certificates;
    const verdict = this.#verify(presented, role);
    const problems =
      verdict.type === "trusted" ? [] : [`the certificate ${quotedName(leaf.x509.subject)} ${verdict.problem}`];
    if (verdict.type !== "trusted" && (verdict.type !== "legacy" || !this.#toleratesLegacy))
      return { type: "untrusted", reason: problems.join() };
    const identity = { role, chain: verdict.chain, presented: presented.certificates } as const;
    const objections = [...(host === undefined ? [] : hostObjections(leaf, host)), ...this.#objectionsTo(identity)];
    const reason = this.#refusalAmong(objections);
    if (reason !== undefined) return { type: "refused", reason };
    return { type: "accepted", identity, warnings: [...problems, ...objections.map((one) => one.reason)] };
  }

  /** Why an identity that an earlier policy accepted loses its connection; undefined if it keeps it. */
  refusalOf(identity: Identity): string | undefined {
    return this.#refusalAmong(this.#objectionsTo(identity));
  }

  get #toleratesLegacy(): boolean {
    return this.#options.side === "peer";
  }

  #verify(presented: Presented, role: Role): Verdict {
    const { trusted } = this.#options;
    if (trusted !== undefined) return verify(presented, trusted, { role, nowMs: Date.now() });
    const { certificates, opensslError } = presented;
    if (opensslError === undefined) return { type: "trusted", chain: [certificates[0]] };
    return { type: "invalid", problem: `is not valid under a public CA (${opensslError}); set --peer-trusted-ca-file` };
  }

  #refusalAmong(objections: readonly Objection[]): string | undefined {
    return objections.find(({ isLegacy }) => !(isLegacy && this.#toleratesLegacy))?.reason;
  }

  #objectionsTo(identity: Identity): readonly Objection[] {
    return [...this.#revocations(identity), ...this.#nameObjections(identity.chain[0])];
  }

  /**
   * etcd looks up the serial number of each certificate that a caller sends, whichever CA issued the list. But CAs count independently: in the usual
   * OpenSSL recipe, an intermediate CA and its first client both have the number 1000. OpenSSL also sends CAs from the caller's CA file unasked,
   * which Go doesn't. So a CA from our own CA file, which the caller needn't send, is revoked only by its issuer's list.
   */
  #revocations({ role, chain, presented }: Identity): readonly Objection[] {
    const { revocationLists: lists, trusted = [] } = this.#options;
    if (lists.length === 0) return [];
    const [leaf, ...sent] = presented;
    const revoked = listsSerialNumber(lists, leaf)
      ? leaf
      : [...sent, ...withIssuers(chain, trusted)].find((one) => isRevokedByIssuer(lists, one));
    if (revoked !== undefined)
      return [{ reason: `certificate ${revoked.x509.serialNumber} was revoked`, isLegacy: false }];
    const namesakes =
      role === "client" ? sent.filter((one) => listsSerialNumber(lists, one) && !isAmong(one, trusted)) : [];
    return namesakes.map(({ x509 }) => ({
      reason: `the CA ${quotedName(x509.subject)} has the serial number of a revoked certificate, ${x509.serialNumber}; add that CA to the CA file`,
      isLegacy: true,
    }));
  }

  #nameObjections(leaf: Certificate): readonly Objection[] {
    const { allowedCommonNames, allowedHostnames } = this.#options;
    if (allowedCommonNames.length > 0) {
      const name = commonNameOf(leaf.x509) ?? "";
      if (allowedCommonNames.includes(name)) return [];
      return [{ reason: `the common name ${printable(JSON.stringify(name))} is not allowed`, isLegacy: false }];
    }
    if (allowedHostnames.length === 0 || allowedHostnames.some((host) => matchesHost(leaf, host))) return [];
    const isLegacy = allowedHostnames.some(
      (host) => isIP(host) === 0 && leaf.x509.checkHost(host, { subject: "never" }) !== undefined,
    );
    return [{ reason: "the certificate is for none of the allowed host names", isLegacy }];
  }
}

function hostObjections(leaf: Certificate, host: string): readonly Objection[] {
  if (matchesHost(leaf, host)) return [];
  const reason = `the certificate ${wrongHost(leaf, host)}; reissue it with that host as a subject alternative name`;
  return [{ reason, isLegacy: checkServerIdentity(host, leaf.x509.toLegacyObject()) === undefined }];
}

/** The chain, and the trusted CAs above its end. */
function withIssuers(chain: Chain, trusted: readonly Certificate[]): readonly Certificate[] {
  const all = new Set(chain);
  for (const certificate of all) for (const ca of trusted) if (!all.has(ca) && isSignedBy(certificate, ca)) all.add(ca);
  return [...all];
}
