// The kinds of keys and signatures that Go's crypto/x509 supports. OpenSSL supports more.
import type { Certificate } from "./certificate.ts";
import { type Element, elementsOf, integerOf, OBJECT_IDENTIFIER, oidOf, sequenceOf } from "./der.ts";

const RSA = "1.2.840.113549.1.1.1";
const RSA_PSS = "1.2.840.113549.1.1.10";
const ECDSA = "1.2.840.10045.2.1";
const ED25519 = "1.3.101.112";

/** P-224, P-256, P-384 and P-521. */
const CURVES = ["1.3.132.0.33", "1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35"];
const UNCOMPRESSED_POINT = 4;
/** The limit of Go's crypto/tls. */
const RSA_BITS_MAX = 8192;
/** The limit of OpenSSL at Node's security level. */
const RSA_BITS_MIN = 2048;

/** RSA and ECDSA with SHA-256, SHA-384 and SHA-512. */
const SIGNATURES = [
  ...[11, 12, 13].map((arc) => `1.2.840.113549.1.1.${arc}`),
  ...[2, 3, 4].map((arc) => `1.2.840.10045.4.3.${arc}`),
  ED25519,
];

const HASH_BYTES: ReadonlyMap<string, bigint> = new Map([
  ["2.16.840.1.101.3.4.2.1", 32n],
  ["2.16.840.1.101.3.4.2.2", 48n],
  ["2.16.840.1.101.3.4.2.3", 64n],
]);

export function hasSupportedKey(certificate: Certificate): boolean {
  const [algorithm, key] = elementsOf(certificate.publicKey);
  const [type, curve] = sequenceOf(algorithm);
  if (oidOf(type) === RSA) return (rsaBitsOf(certificate) ?? 0) <= RSA_BITS_MAX;
  if (oidOf(type) !== ECDSA) return oidOf(type) === ED25519;
  return curve?.tag === OBJECT_IDENTIFIER && CURVES.includes(oidOf(curve)) && key?.content[1] === UNCOMPRESSED_POINT;
}

export function hasShortKey(certificate: Certificate): boolean {
  return (rsaBitsOf(certificate) ?? RSA_BITS_MIN) < RSA_BITS_MIN;
}

export function hasSupportedSignature({ signatureAlgorithm: [type, parameters] }: Certificate): boolean {
  return oidOf(type) === RSA_PSS ? isStandardPss(parameters) : SIGNATURES.includes(oidOf(type));
}

/** RFC 4055, section 3.1: the same hash for message and mask, and a salt as long as the hash. */
function isStandardPss(parameters: Element | undefined): boolean {
  const [hash, mask, salt] = [0xa0, 0xa1, 0xa2].map((tag) => {
    const field = sequenceOf(parameters).find((one) => one.tag === tag);
    return field && elementsOf(field.content)[0];
  });
  if (hash === undefined || mask === undefined || salt === undefined) return false;
  const hashOid = oidOf(sequenceOf(hash)[0]);
  return hashOid === oidOf(sequenceOf(sequenceOf(mask)[1])[0]) && HASH_BYTES.get(hashOid) === integerOf(salt);
}

function rsaBitsOf({ x509 }: Certificate): number | undefined {
  return x509.publicKey.asymmetricKeyDetails?.modulusLength;
}
