// Verification of a server's certificate, by etcdctl's rules.
import type { TLSSocket } from "node:tls";
import {
  type Certificate,
  describeHostMismatch,
  hostListOf,
  matchesHost,
  opensslErrorOf,
  type PeerCertificates,
  readPeerCertificates,
  verify,
} from "../../platform/pki/index.ts";
import { RealDate } from "../real-time.ts";

export interface ExpectedServer {
  readonly serverName: string;
  /** The trusted CAs. If undefined, Node's default CAs apply, and OpenSSL's verification result is used. */
  readonly trusted: readonly Certificate[] | undefined;
}

const UNKNOWN_CA = "comes from an unknown authority; pass the authority's certificate (tls.ca, --cacert)";
const OTHER_CA =
  "comes from another authority than the given one (tls.ca, --cacert); pass the certificate of its authority";

const PROBLEM_BY_OPENSSL_ERROR: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired; renew it",
  CERT_NOT_YET_VALID: "is not valid yet; compare the clocks of both machines",
  INVALID_PURPOSE: "is not valid for server authentication",
  CERT_SIGNATURE_FAILURE: UNKNOWN_CA,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_CA,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_CA,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_CA,
};

/**
 * Verifies the server's certificate chain and host name. Returns undefined if both are valid. Otherwise returns the
 * problem and its remedy, worded to follow "the server's certificate".
 */
export function serverProblem(socket: TLSSocket, { serverName, trusted }: ExpectedServer): string | undefined {
  try {
    const presented = readPeerCertificates(socket, opensslErrorOf(socket));
    return chainProblem(presented, trusted) ?? nameProblem(presented.certificates[0], serverName);
  } catch {
    return "can't be read";
  }
}

function chainProblem(presented: PeerCertificates, trusted: ExpectedServer["trusted"]): string | undefined {
  const { opensslError } = presented;
  if (trusted === undefined) {
    if (opensslError === undefined) return undefined;
    return PROBLEM_BY_OPENSSL_ERROR[opensslError] ?? `is not valid (${opensslError})`;
  }
  const verdict = verify(presented, trusted, { role: "server", nowMs: RealDate.now() });
  if (verdict.type === "trusted") return undefined;
  return verdict.type === "unknown-ca" ? OTHER_CA : verdict.problem;
}

function nameProblem(leaf: Certificate, serverName: string): string | undefined {
  if (matchesHost(leaf, serverName)) return undefined;
  const lacksHostName = hostListOf(leaf).length === 0;
  const remedy = lacksHostName ? "reissue it with one" : "connect to one of its names, or set tls.serverName";
  return `${describeHostMismatch(leaf, serverName)}; ${remedy}`;
}
