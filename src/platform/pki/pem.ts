// The PEM (RFC 7468) parser shared by members, the client and `keelson cert`.
//
// PEM files are edited and concatenated with every kind of tool. A bundle may have a byte order mark before each block,
// no newline between two blocks, or comments in any code page, which etcd accepts too. The blocks themselves are ASCII.
// So the reader looks for the boundaries, and ignores the text between blocks. OpenSSL never sees the file, only what
// Node exports from the parsed blocks.
import type { KeyObject, X509Certificate } from "node:crypto";
import { NOT_UTF8 } from "../../base/index.ts";
import { EXTENDED_KEY_USAGE } from "./certificate.ts";
import { CertificateError } from "./certificate-error.ts";
import { elementsOf, oidOf, sequenceOf } from "./der.ts";

export type PemText = string | Uint8Array;

export interface PemBlock {
  /** Such as "CERTIFICATE". */
  readonly label: string;
  readonly der: Buffer;
  readonly isEncrypted: boolean;
}

/**
 * Called for each unusable part of the input. Like every message in this file, `problem` is a phrase that follows the
 * file name.
 */
export type OnSkipped = (problem: string) => void;

/** A commented-out line, or a boundary. */
const TOKEN = /^(?:\xef\xbb\xbf)?[ \t]*#.*$|-----(BEGIN|END) ([A-Z0-9 ]+)-----/gm;
/** The dashes of a boundary in UTF-16. Such a block, perhaps a revocation list, must not be skipped as mere text. */
const WIDE_BOUNDARY = "-\0-\0-\0-\0-";
const HEADER = /^[ \t]*[\w-]+:.*$/gm;
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;

const CERTIFICATE_LABELS = ["CERTIFICATE", "TRUSTED CERTIFICATE", "X509 CERTIFICATE"];
const REJECTED_USES_TAG = 0xa0;
const KEY_TYPES = ["pkcs8", "pkcs1", "sec1"] as const;

/**
 * Returns all blocks in order. Throws CertificateError for a malformed block. An incomplete block is reported to
 * `onSkipped`, which also throws by default.
 */
export function readPem(source: PemText, onSkipped: OnSkipped = fail): readonly PemBlock[] {
  const text = Buffer.from(source).toString("latin1");
  if (text.includes(WIDE_BOUNDARY)) fail(`is ${NOT_UTF8}`);
  const lineAt = (index: number): number => text.slice(0, index).split("\n").length;
  const reportIncomplete = ({ index }: RegExpExecArray): void =>
    onSkipped(`has an incomplete PEM block at line ${lineAt(index)}`);
  const blocks: PemBlock[] = [];
  let begin: RegExpExecArray | undefined;
  for (const token of text.matchAll(TOKEN)) {
    const [, boundary, label = ""] = token;
    if (boundary === undefined) continue;
    if (boundary === "END" && begin?.[2] === label) {
      const block = parseBlock(label, text.slice(begin.index + begin[0].length, token.index));
      blocks.push(block ?? fail(`has a damaged PEM block at line ${lineAt(begin.index)}`));
    } else if (begin !== undefined || boundary === "END") reportIncomplete(begin ?? token);
    begin = boundary === "BEGIN" ? token : undefined;
  }
  if (begin !== undefined) reportIncomplete(begin);
  return blocks;
}

/** The certificates in a text, which may also hold keys. Throws CertificateError if it has none, or a damaged one. */
export function certificatesIn(
  source: PemText,
  onSkipped: OnSkipped = fail,
): readonly [X509Certificate, ...X509Certificate[]] {
  return certificatesFromBlocks(readPem(source, onSkipped), onSkipped);
}

/**
 * Like `certificatesIn`, without the CAs that the text itself marks as rejected for servers, as the bundles of some
 * systems do.
 */
export function serverCasIn(source: PemText, onSkipped: OnSkipped): readonly X509Certificate[] {
  const blocks = readPem(source, onSkipped);
  const usable = blocks.filter((block) => !isRejectedForServers(block));
  if (usable.length === 0 && blocks.length > 0) fail("has only CAs that it marks as rejected for servers");
  return certificatesFromBlocks(usable, onSkipped);
}

/**
 * The first private key in a text, which may also hold certificates. Throws CertificateError if it has no usable one.
 */
export function privateKeyIn(source: PemText): KeyObject {
  const block = readPem(source).find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) return fail("has no private key in PEM format");
  if (block.isEncrypted) return fail('is encrypted; decrypt it first, for example with "openssl pkey"');
  const { createPrivateKey } = process.getBuiltinModule("node:crypto");
  for (const type of KEY_TYPES) {
    try {
      return createPrivateKey({ key: block.der, format: "der", type });
    } catch {
      // As in Go, the label doesn't decide the format.
    }
  }
  return fail("has a damaged private key, or one in a format other than PKCS #8, PKCS #1 or SEC 1");
}

/**
 * Returns the first public key in the input, or else derives it from the first certificate or the private key. Throws
 * CertificateError if there is none.
 */
export function publicKeyIn(source: PemText): KeyObject {
  const { createPublicKey } = process.getBuiltinModule("node:crypto");
  const blocks = readPem(source);
  const block = blocks.find(({ label }) => label.endsWith("PUBLIC KEY"));
  if (block === undefined) {
    if (blocks.some(({ label }) => CERTIFICATE_LABELS.includes(label))) return certificatesIn(source)[0].publicKey;
    const hasPrivateKey = blocks.some(({ label }) => label.endsWith("PRIVATE KEY"));
    return hasPrivateKey ? createPublicKey(privateKeyIn(source)) : fail("has no public key in PEM format");
  }
  try {
    return createPublicKey({ key: block.der, format: "der", type: block.label.startsWith("RSA") ? "pkcs1" : "spki" });
  } catch (error) {
    throw new CertificateError("has a damaged public key", { cause: error });
  }
}

/**
 * Checks a certificate file against its key before OpenSSL does, whose message names no file. "foreign-key": the key
 * belongs to none of the certificates. "leaf-not-first": TLS needs the key's certificate before its CAs.
 */
export function keyPairProblem(
  chain: readonly X509Certificate[],
  key: KeyObject,
): "foreign-key" | "leaf-not-first" | undefined {
  const position = chain.findIndex((certificate) => certificate.checkPrivateKey(key));
  if (position === 0) return undefined;
  return position < 0 ? "foreign-key" : "leaf-not-first";
}

/** A key as PEM text: PKCS #8 without encryption, or SubjectPublicKeyInfo. */
export function pemOf(key: KeyObject): string {
  return key.export({ type: key.type === "private" ? "pkcs8" : "spki", format: "pem" }).toString();
}

/** Undefined if the body is not base64. */
function parseBlock(label: string, body: string): PemBlock | undefined {
  const base64 = body.replaceAll(HEADER, "").replaceAll(/\s/g, "");
  if (!BASE64.test(base64)) return undefined;
  const isEncrypted = label.startsWith("ENCRYPTED") || /Proc-Type:.*ENCRYPTED/.test(body);
  return { label, der: Buffer.from(base64, "base64"), isEncrypted };
}

function certificatesFromBlocks(
  blocks: readonly PemBlock[],
  onSkipped: OnSkipped,
): readonly [X509Certificate, ...X509Certificate[]] {
  if (blocks.some(({ label }) => label === "PKCS7"))
    onSkipped('has certificates in a PKCS #7 block; convert it with "openssl pkcs7 -print_certs"');
  const [first, ...others] = blocks.filter(({ label }) => CERTIFICATE_LABELS.includes(label)).map(certificateOf);
  return first === undefined ? fail("has no certificate in PEM format") : [first, ...others];
}

/** In OpenSSL's format, the certificate is followed by its trusted and its rejected uses. */
function isRejectedForServers({ label, der }: PemBlock): boolean {
  const [, settings] = label === "TRUSTED CERTIFICATE" ? elementsOf(der) : [];
  const rejected = settings && sequenceOf(settings).find(({ tag }) => tag === REJECTED_USES_TAG);
  const uses = rejected === undefined ? [] : elementsOf(rejected.content).map(oidOf);
  return uses.includes(EXTENDED_KEY_USAGE.server) || uses.includes(EXTENDED_KEY_USAGE.any);
}

function certificateOf({ der }: PemBlock): X509Certificate {
  // Loaded lazily, so that a client without TLS starts faster.
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  try {
    return new X509Certificate(der);
  } catch (error) {
    throw new CertificateError("has a damaged certificate", { cause: error });
  }
}

function fail(problem: string): never {
  throw new CertificateError(problem);
}
