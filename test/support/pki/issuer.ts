// Certificates and revocation lists for tests, made in-process, with every field under the test's control.
import { constants, createHash, createPublicKey, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { isIPv4 } from "node:net";
import { bits, integer, NULL, octets, oid, sequence, TRUE, time, value } from "./der-writer.ts";

export type KeyType = "P-256" | "P-384" | "P-521" | "secp256k1" | "ed25519" | "ed448" | "rsa-1024" | "rsa-2048";
export type Hash = "sha1" | "sha224" | "sha256" | "sha384" | "sha512";
export type KeyUsage = keyof typeof KEY_USAGE_BITS;
export type ExtendedKeyUsage = keyof typeof EXTENDED_KEY_USAGES;

export interface Name {
  readonly commonName: string;
  readonly organization?: string;
  /** PrintableString instead of UTF8String. */
  readonly isPrintable?: boolean;
}

/** Omitted fields get the values of a well-formed certificate without that extension. */
export interface Profile {
  readonly subject: Name;
  /** Default: the subject of the issuer. */
  readonly issuerName?: Name;
  readonly key?: KeyObject;
  readonly serial?: bigint;
  readonly hash?: Hash;
  /** For an issuer with RSA: PSS with a salt of this many bytes. */
  readonly pssSaltBytes?: number;
  /** Days from now. Default: -1 to 60. */
  readonly validity?: readonly [number, number];
  /** Creates an X.509 version 1 certificate, which has no extensions. */
  readonly isVersion1?: boolean;
  readonly isCa?: boolean | undefined;
  readonly pathLength?: number;
  readonly keyUsage?: readonly KeyUsage[];
  readonly extendedKeyUsage?: readonly ExtendedKeyUsage[];
  /** Host names, IPv4 addresses, IPv6 addresses in full, and URIs. */
  readonly hosts?: readonly string[];
  /** Default: "right". */
  readonly keyIds?: "right" | "none" | "wrong";
  readonly permitted?: readonly string[];
  readonly excluded?: readonly string[];
  readonly extensions?: readonly Buffer[];
}

export interface Issued {
  readonly profile: Profile;
  readonly serial: bigint;
  readonly issuerName: Name;
  readonly der: Buffer;
  readonly privateKey: KeyObject;
  /** In PEM. */
  readonly cert: string;
  readonly key: string;
}

const DAY_MS = 86_400_000;
const KEY_USAGE_BITS = {
  digitalSignature: 0x80,
  keyEncipherment: 0x20,
  dataEncipherment: 0x10,
  keyCertSign: 4,
  cRLSign: 2,
};
const EXTENDED_KEY_USAGES = {
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
  emailProtection: "1.3.6.1.5.5.7.3.4",
  any: "2.5.29.37.0",
};
/** The last arcs of the OIDs. */
const HASH_ARCS = {
  sha1: { rsa: 5, ecdsa: "1", plain: undefined },
  sha224: { rsa: 14, ecdsa: "3.1", plain: 4 },
  sha256: { rsa: 11, ecdsa: "3.2", plain: 1 },
  sha384: { rsa: 12, ecdsa: "3.3", plain: 2 },
  sha512: { rsa: 13, ecdsa: "3.4", plain: 3 },
};

/** The extension policyConstraints: certificates below this CA need a policy. */
export const REQUIRES_POLICY = extension("2.5.29.36", sequence(value(0x80, Buffer.from([0]))));

export function newKey(type: KeyType = "P-256"): KeyObject {
  if (type === "ed25519") return generateKeyPairSync("ed25519").privateKey;
  if (type === "ed448") return generateKeyPairSync("ed448").privateKey;
  if (type.startsWith("rsa")) return generateKeyPairSync("rsa", { modulusLength: Number(type.slice(4)) }).privateKey;
  return generateKeyPairSync("ec", { namedCurve: type }).privateKey;
}

/** Without an issuer, the certificate is self-signed. */
export function issue(profile: Profile, issuer?: Issued): Issued {
  const { subject, key = newKey(), serial = 1n, validity = [-1, 60], isVersion1 = false } = profile;
  const issuerName = profile.issuerName ?? issuer?.profile.subject ?? subject;
  const signingKey = issuer?.privateKey ?? key;
  const extensions = isVersion1 ? [] : extensionsOf(profile, { key, signingKey });
  const der = signed(signingKey, profile, (algorithm) => [
    ...(isVersion1 ? [] : [value(0xa0, integer(2))]),
    integer(serial),
    algorithm,
    nameOf(issuerName),
    sequence(...validity.map((days) => time(new Date(Date.now() + days * DAY_MS)))),
    nameOf(subject),
    publicKeyOf(key),
    ...(extensions.length === 0 ? [] : [value(0xa3, sequence(...extensions))]),
  ]);
  const keyText = key.export({ type: "pkcs8", format: "pem" }).toString();
  return { profile, serial, issuerName, der, privateKey: key, cert: pem("CERTIFICATE", der), key: keyText };
}

export function issueCa(commonName: string, profile: Partial<Profile> = {}, issuer?: Issued): Issued {
  return issue({ subject: { commonName }, isCa: true, ...profile }, issuer);
}

/** Issues a certificate that is valid for a server or client on localhost. */
export function issueLeaf(commonName: string, profile: Partial<Profile>, issuer: Issued | undefined): Issued {
  return issue({ subject: { commonName }, serial: 2n, hosts: ["127.0.0.1", "localhost"], ...profile }, issuer);
}

/** Returns a DER-encoded certificate revocation list. */
export function revocationList(issuer: Issued, serials: readonly bigint[]): Buffer {
  const now = time(new Date());
  return signed(issuer.privateKey, {}, (algorithm) => [
    integer(1),
    algorithm,
    nameOf(issuer.profile.subject),
    now,
    ...(serials.length === 0 ? [] : [sequence(...serials.map((serial) => sequence(integer(serial), now)))]),
  ]);
}

export function pem(label: string, der: Buffer): string {
  const lines = der.toString("base64").match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

export function extension(id: string, content: Buffer, { isCritical = false } = {}): Buffer {
  return sequence(oid(id), ...(isCritical ? [TRUE] : []), octets(content));
}

function signed(
  key: KeyObject,
  { hash = "sha256", pssSaltBytes }: Pick<Profile, "hash" | "pssSaltBytes">,
  fieldsWith: (algorithm: Buffer) => readonly Buffer[],
): Buffer {
  const saltLength = key.asymmetricKeyType === "rsa" && hash !== "sha1" ? pssSaltBytes : undefined;
  const algorithm = saltLength === undefined ? algorithmOf(key, hash) : pssOf(hash, saltLength);
  const body = sequence(...fieldsWith(algorithm));
  const pss = saltLength !== undefined && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
  return sequence(
    body,
    algorithm,
    bits(sign(key.asymmetricKeyType?.startsWith("ed") ? null : hash, body, { key, ...pss })),
  );
}

function algorithmOf({ asymmetricKeyType: type }: KeyObject, hash: Hash): Buffer {
  if (type === "rsa") return sequence(oid(`1.2.840.113549.1.1.${HASH_ARCS[hash].rsa}`), NULL);
  if (type === "ec") return sequence(oid(`1.2.840.10045.4.${HASH_ARCS[hash].ecdsa}`));
  return sequence(oid(type === "ed25519" ? "1.3.101.112" : "1.3.101.113"));
}

function pssOf(hash: Hash, saltBytes: number): Buffer {
  const digest = sequence(oid(`2.16.840.1.101.3.4.2.${HASH_ARCS[hash].plain}`), NULL);
  const mask = sequence(oid("1.2.840.113549.1.1.8"), digest);
  const parameters = sequence(value(0xa0, digest), value(0xa1, mask), value(0xa2, integer(saltBytes)));
  return sequence(oid("1.2.840.113549.1.1.10"), parameters);
}

function extensionsOf(profile: Profile, keys: Readonly<Record<"key" | "signingKey", KeyObject>>): readonly Buffer[] {
  const { isCa, pathLength, keyUsage, extendedKeyUsage, hosts = [], keyIds = "right", permitted, excluded } = profile;
  const idOf = (key: KeyObject, salt = ""): Buffer => createHash("sha1").update(salt).update(publicKeyOf(key)).digest();
  const subtrees = (tag: number, names: readonly string[] | undefined): readonly Buffer[] =>
    names === undefined ? [] : [value(tag, ...names.map((name) => sequence(value(0x82, name))))];
  const constraints = [...(isCa ? [TRUE] : []), ...(pathLength === undefined ? [] : [integer(pathLength)])];
  const names = [...subtrees(0xa0, permitted), ...subtrees(0xa1, excluded)];
  const isCritical = true;
  return [
    isCa !== undefined && extension("2.5.29.19", sequence(...constraints), { isCritical }),
    keyUsage !== undefined && extension("2.5.29.15", keyUsageOf(keyUsage), { isCritical }),
    extendedKeyUsage !== undefined &&
      extension("2.5.29.37", sequence(...extendedKeyUsage.map((usage) => oid(EXTENDED_KEY_USAGES[usage])))),
    hosts.length > 0 && extension("2.5.29.17", sequence(...hosts.map(generalNameOf))),
    keyIds !== "none" && extension("2.5.29.14", octets(idOf(keys.key))),
    keyIds !== "none" &&
      extension("2.5.29.35", sequence(value(0x80, idOf(keys.signingKey, keyIds === "wrong" ? "x" : "")))),
    names.length > 0 && extension("2.5.29.30", sequence(...names), { isCritical }),
    ...(profile.extensions ?? []),
  ].filter((one) => one !== false);
}

function keyUsageOf(usages: readonly KeyUsage[]): Buffer {
  const byte = usages.reduce((sum, usage) => sum | KEY_USAGE_BITS[usage], 0);
  return bits(Buffer.from([byte]), Math.log2(byte & -byte));
}

function generalNameOf(host: string): Buffer {
  if (host.includes("://")) return value(0x86, host);
  if (host.includes(":")) return value(0x87, Buffer.from(host.replaceAll(":", ""), "hex"));
  return isIPv4(host) ? value(0x87, Buffer.from(host.split(".").map(Number))) : value(0x82, host);
}

function nameOf({ commonName, organization, isPrintable = false }: Name): Buffer {
  const attribute = (id: string, text: string): Buffer =>
    value(0x31, sequence(oid(id), value(isPrintable ? 0x13 : 0x0c, text)));
  return sequence(
    ...(organization === undefined ? [] : [attribute("2.5.4.10", organization)]),
    attribute("2.5.4.3", commonName),
  );
}

function publicKeyOf(key: KeyObject): Buffer {
  return createPublicKey(key).export({ type: "spki", format: "der" });
}
