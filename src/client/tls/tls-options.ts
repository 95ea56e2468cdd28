// The client's option `tls`: trusted CAs, and the client's own certificate.

import type { SecureContext, SecureContextOptions } from "node:tls";
import { types } from "node:util";
import { messageOf } from "../../base/index.ts";
import { readCredentialFileSync } from "../../platform/input/index.ts";
import {
  type Certificate,
  CertificateError,
  certificatesIn,
  describeWeakCertificate,
  keyPairProblem,
  type PemText,
  parseCertificate,
  pemOf,
  privateKeyIn,
  serverCasIn,
} from "../../platform/pki/index.ts";

/**
 * Certificates or a private key in PEM format, given as content or as a file path. Files are read again whenever the
 * client reconnects, so you can renew certificates without a restart. The encoding is UTF-8, and a private
 * key must not be encrypted.
 */
export type PemSource = string | Uint8Array | { readonly file: string };

/**
 * The `tls` option of `new Client`. Connections use TLS 1.2 or newer. As in etcdctl, a certificate's common name (CN)
 * does not count as a host name.
 */
export interface TlsOptions {
  /**
   * The CAs that may have signed the members' certificates. An intermediate CA doesn't need its root. Default: the
   * public ones that Node.js trusts.
   */
  readonly ca?: PemSource | undefined;
  /** The client certificate, for members that require one. You must also set `key`. */
  readonly cert?: PemSource | undefined;
  /** The private key that belongs to `cert`. */
  readonly key?: PemSource | undefined;
  /** The host name or IP address that the members' certificates must be valid for. Default: the endpoint's host. */
  readonly serverName?: string | undefined;
  /**
   * Disables verification of the server's certificate. An attacker on the network can then read and modify all traffic.
   */
  readonly insecureSkipVerify?: boolean | undefined;
}

type PemOption = "ca" | "cert" | "key";

/** Thrown if the `tls` option refers to an unreadable file or has invalid content. The message is a single line. */
export class TlsOptionsError extends Error {
  override readonly name = "TlsOptionsError";
  readonly option: PemOption;
  /** The message without the option's name. */
  readonly problem: string;

  constructor(option: PemOption, problem: string, cause?: unknown) {
    super(`tls.${option}: ${problem}`, { cause });
    this.option = option;
    this.problem = problem;
  }
}

/** The certificates and key from TlsOptions, loaded and parsed. */
export interface TlsMaterial {
  readonly secureContext: SecureContext;
  /** The CAs from the `ca` option, or undefined to use Node's default CAs. */
  readonly trusted: readonly Certificate[] | undefined;
  /** A one-line warning for each part of `ca` that was ignored. */
  readonly warnings: readonly string[];
}

/** Loads and checks the certificates and the key. Throws TlsOptionsError. */
export function materialOf({ ca, cert, key }: TlsOptions): TlsMaterial {
  if (cert === undefined && key !== undefined)
    throw new TlsOptionsError("key", "the matching certificate is also required");
  if (cert !== undefined && key === undefined)
    throw new TlsOptionsError("cert", "the matching private key is also required");
  const warnings: string[] = [];
  // As in etcdctl, an incomplete PEM block doesn't make the other CAs unusable.
  const skip = (problem: string): void =>
    void warnings.push(`tls.ca: ${describeSource(ca)} ${problem}: that part is ignored`);
  const trusted =
    ca === undefined ? undefined : read("ca", ca, (text) => serverCasIn(text, skip).map(parseCertificate));
  const pem: SecureContextOptions = {};
  if (trusted !== undefined) {
    pem.ca = trusted.map(({ x509 }) => x509.toString());
    // As in Go, an intermediate CA is trusted without its root.
    pem.allowPartialTrustChain = true;
  }
  if (cert !== undefined && key !== undefined) Object.assign(pem, keyPairOf(cert, key));
  try {
    const secureContext = process.getBuiltinModule("node:tls").createSecureContext({
      ...pem,
      minVersion: "TLSv1.2",
      // The server's certificate is checked once per connection, so it must not change.
      secureOptions: process.getBuiltinModule("node:crypto").constants.SSL_OP_NO_RENEGOTIATION,
    });
    return { secureContext, trusted, warnings };
  } catch (error) {
    const problem = describeWeakCertificate(error) ?? `cannot be used: ${messageOf(error)}`;
    throw new TlsOptionsError("cert", `${describeSource(cert)} ${problem}`, error);
  }
}

function keyPairOf(cert: PemSource, key: PemSource): { readonly cert: string; readonly key: string } {
  const chain = read("cert", cert, certificatesIn);
  const privateKey = read("key", key, privateKeyIn);
  const problem = keyPairProblem(chain, privateKey);
  if (problem === "foreign-key")
    throw new TlsOptionsError("key", `${describeSource(key)} belongs to another certificate`);
  if (problem === "leaf-not-first")
    throw new TlsOptionsError(
      "cert",
      `${describeSource(cert)} must begin with the certificate of the key; move its CAs after it`,
    );
  return { cert: chain.join(""), key: pemOf(privateKey) };
}

function read<T>(option: PemOption, source: PemSource, parse: (text: PemText) => T): T {
  try {
    const isContent = typeof source === "string" || types.isUint8Array(source);
    return parse(isContent ? source : readCredentialFileSync(source.file));
  } catch (error) {
    // An error from reading the file already includes the path in its message.
    if (!(error instanceof CertificateError)) throw new TlsOptionsError(option, messageOf(error), error);
    throw new TlsOptionsError(option, `${describeSource(source)} ${error.message}${hintFor(source)}`, error);
  }
}

/** Returns a hint if `source` looks like a file path that was passed as PEM text, and otherwise an empty string. */
function hintFor(source: PemSource): string {
  // PEM text always contains line breaks and the dashes of "-----BEGIN".
  const isPath = typeof source === "string" && source !== "" && !/\n|-----/.test(source);
  return isPath ? `; a file is given as { file: ${JSON.stringify(source)} }` : "";
}

/** Names a PEM source in an error message. */
function describeSource(source: PemSource | undefined): string {
  return typeof source === "object" && "file" in source ? source.file : "the text";
}
