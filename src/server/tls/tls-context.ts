// The TLS contexts and the certificate policy of one side, for both directions. Nothing else creates TLS contexts, so a
// revocation list, an allowed name or a minimum version can't apply to one listener and be missing on another.
import { constants } from "node:crypto";
import tls, { type SecureContext, type SecureContextOptions } from "node:tls";
import {
  type Certificate,
  CertificateError,
  certificatesIn,
  describeWeakCertificate,
  keyPairProblem,
  parseCertificate,
  pemOf,
  privateKeyIn,
  revocationListsIn,
} from "../../platform/pki/index.ts";
import type { KeyPairFiles, TlsSettings } from "../config/tls-flags.ts";
import { CertificatePolicy } from "./certificate-policy.ts";
import { type CertificateFile, certificateWarnings } from "./certificate-warnings.ts";

/** The contents of files, by their paths. */
export type FileContents = ReadonlyMap<string, Buffer>;

/** When the certificate in a file expires. */
export interface CertificateExpiry {
  readonly file: string;
  readonly expiresMs: number;
}

export interface TlsContext {
  /** The context for incoming connections, or undefined if this side has no certificate. */
  readonly accepting: SecureContext | undefined;
  readonly calling: SecureContext;
  /** Whether the certificates of incoming connections are verified. */
  readonly verifiesClients: boolean;
  /** Whether server certificates are verified on outgoing connections. */
  readonly verifiesServers: boolean;
  readonly policy: CertificatePolicy;
  readonly expiries: readonly CertificateExpiry[];
  /** Warnings about files that are only partly usable, or don't fit their use. One line each, with advice. */
  readonly mistakes: readonly string[];
}

interface KeyPair extends CertificateFile {
  /** In PEM. */
  readonly key: string;
}

/** The files that `createTlsContext` needs. */
export function tlsFilesOf({ certificate, callingCertificate, caFile, crlFile }: TlsSettings): readonly string[] {
  const pairs = [certificate, callingCertificate].flatMap((pair) =>
    pair === undefined ? [] : [pair.certFile, pair.keyFile],
  );
  return [...pairs, caFile, crlFile].filter((file) => file !== undefined);
}

/** Builds the TLS context, and throws a one-line error if a file is unusable. */
export function createTlsContext(settings: TlsSettings, files: FileContents): TlsContext {
  const { certificate, callingCertificate, caFile, crlFile } = settings;
  const accepting = certificate && readKeyPair(certificate, files);
  const calling = callingCertificate === undefined ? accepting : readKeyPair(callingCertificate, files);
  // As in etcd, an incomplete block in the CA file doesn't stop the member.
  const skipped: string[] = [];
  const skip = (problem: string): void => void skipped.push(`${caFile} ${problem}: that part is ignored`);
  const cas = caFile === undefined ? undefined : readCertificates(caFile, files, skip);
  const revocationLists = crlFile === undefined ? [] : read(crlFile, files, revocationListsIn);
  const trust = cas && trustOptionsOf(cas);
  return {
    accepting: accepting && secureContextOf(settings, accepting, trust),
    calling: secureContextOf(settings, calling, trust),
    verifiesClients: settings.requiresCertificate,
    verifiesServers: settings.selfSigned === undefined,
    policy: new CertificatePolicy({ ...settings, trusted: cas?.certificates, revocationLists }),
    expiries: expiriesOf([accepting, calling], cas),
    mistakes: [...skipped, ...certificateWarnings(settings.side, { accepting, calling, cas })],
  };
}

/** When a certificate expires, in Unix ms. Throws a one-line error if it, or its key, can't be used. */
export function expiryOfKeyPair(pair: KeyPairFiles, files: FileContents): number {
  return Math.min(...expiriesOf([readKeyPair(pair, files)], undefined).map(({ expiresMs }) => expiresMs));
}

/** As in Go, an intermediate CA is trusted without its root. */
function trustOptionsOf({ certificates }: CertificateFile): SecureContextOptions {
  return { ca: certificates.map(({ x509 }) => x509.toString()), allowPartialTrustChain: true };
}

function secureContextOf(
  { minVersion, maxVersion, ciphers }: TlsSettings,
  keyPair: KeyPair | undefined,
  trust: SecureContextOptions | undefined,
): SecureContext {
  const options: SecureContextOptions = {
    minVersion,
    maxVersion,
    ciphers,
    honorCipherOrder: true,
    // A resumed session would skip the checks: a certificate that was revoked meanwhile would still be accepted.
    // Renegotiation, which TLS 1.3 no longer has, costs a member far more than its client.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    sessionIdContext: "keelson",
    ...trust,
    ...(keyPair !== undefined && { cert: keyPair.certificates.map(({ x509 }) => x509).join(""), key: keyPair.key }),
  };
  try {
    return tls.createSecureContext(options);
  } catch (error) {
    const weakness = describeWeakCertificate(error);
    throw weakness === undefined ? error : new Error(`${keyPair?.file} ${weakness}`);
  }
}

function readKeyPair({ certFile, keyFile }: KeyPairFiles, files: FileContents): KeyPair {
  const own = readCertificates(certFile, files);
  const key = read(keyFile, files, privateKeyIn);
  const chain = own.certificates.map(({ x509 }) => x509);
  const problem = keyPairProblem(chain, key);
  if (problem === "foreign-key") throw new Error(`${keyFile} is not the private key of the certificate in ${certFile}`);
  if (problem === "leaf-not-first")
    throw new Error(`${certFile} must begin with the certificate of ${keyFile}; move its CAs after it`);
  return { ...own, key: pemOf(key) };
}

function readCertificates(file: string, files: FileContents, skipped?: (problem: string) => void): CertificateFile {
  return read(file, files, (bytes) => {
    const [first, ...others] = certificatesIn(bytes, skipped);
    return { file, certificates: [parseCertificate(first), ...others.map(parseCertificate)] };
  });
}

function read<T>(file: string, files: FileContents, parse: (bytes: Buffer) => T): T {
  const bytes = files.get(file);
  if (bytes === undefined) throw new Error(`${file} was not read`);
  try {
    return parse(bytes);
  } catch (error) {
    throw error instanceof CertificateError ? new Error(`${file} ${error.message}`) : error;
  }
}

/**
 * A chain expires with its first certificate to expire. A CA file expires with its last one, because the others are
 * being replaced.
 */
function expiriesOf(
  own: readonly (CertificateFile | undefined)[],
  cas: CertificateFile | undefined,
): readonly CertificateExpiry[] {
  const expiryOf = ({ x509 }: Certificate): number => x509.validToDate.getTime();
  const chains = [...new Set(own)].filter((one) => one !== undefined);
  return [
    ...chains.map(({ file, certificates }) => ({ file, expiresMs: Math.min(...certificates.map(expiryOf)) })),
    ...(cas === undefined ? [] : [{ file: cas.file, expiresMs: Math.max(...cas.certificates.map(expiryOf)) }]),
  ];
}
