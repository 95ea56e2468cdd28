// The host names and addresses of a certificate, matched as Go's crypto/x509 does (RFC 9525).
//
// Node's own functions differ from it in both directions. They refuse `*.etcd`, accept `db*.example.com`, and fall back
// to the common name.
import { isIP, SocketAddress } from "node:net";
import { printable } from "../../base/index.ts";
import { type Certificate, NAME_TAG } from "./certificate.ts";

type WithAltNames = Pick<Certificate, "alternativeNames">;

export interface Hosts {
  /** As they are written in the certificate, wildcards included. */
  readonly names: readonly string[];
  /** In the form of `canonicalAddress`. */
  readonly addresses: readonly string[];
}

/** Underscores aren't valid in host names, but common. */
const HOST_NAME = /^\w[\w-]*(\.\w[\w-]*)*$/;

export function hostsIn(certificate: WithAltNames): Hosts {
  const addresses = certificate.alternativeNames.filter(({ tag }) => tag === NAME_TAG.ip);
  return {
    names: altNamesOfType(certificate, "dns"),
    addresses: addresses.flatMap(({ content }) => addressOf(content)),
  };
}

/** Names and addresses in the certificate's order. */
export function hostListOf({ alternativeNames }: WithAltNames): readonly string[] {
  return alternativeNames.flatMap((name) => Object.values(hostsIn({ alternativeNames: [name] })).flat());
}

/** The subject alternative names of one type. */
export function altNamesOfType({ alternativeNames }: WithAltNames, type: "dns" | "uri"): readonly string[] {
  return alternativeNames.filter(({ tag }) => tag === NAME_TAG[type]).map(({ content }) => content.toString("latin1"));
}

/**
 * Whether the certificate is for `host`, a name or an IP address. A wildcard stands for exactly one label, the first.
 */
export function matchesHost(certificate: WithAltNames, host: string): boolean {
  const { names, addresses } = hostsIn(certificate);
  const address = host.replace(/^\[(.*)\]$/, "$1");
  if (isIP(address) !== 0) return addresses.includes(canonicalAddress(address));
  const wanted = lowerCase(host);
  const relative = wanted.replace(/\.$/, "");
  const candidates = HOST_NAME.test(relative) ? [wanted, relative] : [wanted];
  if (HOST_NAME.test(relative) && relative.includes(".")) candidates.push(relative.replace(/^[^.]+/, "*"));
  return wanted !== "" && names.some((name) => candidates.includes(lowerCase(name)));
}

/** Describes a host name mismatch, in a phrase that follows a subject such as "the certificate". */
export function describeHostMismatch(certificate: WithAltNames, host: string): string {
  const all = hostListOf(certificate);
  if (all.length === 0) return `has no subject alternative name for ${host}, and a common name doesn't count`;
  return `is for ${printable(all.join(", "))}, not for ${host}`;
}

/**
 * The canonical text of an IP address: compressed, without a zone, and IPv4 without the prefix that it has on an IPv6
 * socket.
 */
export function canonicalAddress(address: string): string {
  if (isIP(address) !== 6) return address;
  const compressed = new SocketAddress({ address: address.replace(/%.*$/, ""), family: "ipv6" }).address;
  return compressed.replace(/^::ffff:(?=.*\.)/, "");
}

/** Empty if the length fits neither IPv4 nor IPv6. */
function addressOf(bytes: Buffer): readonly string[] {
  if (bytes.length === 4) return [bytes.join(".")];
  if (bytes.length !== 16) return [];
  return [canonicalAddress(bytes.toString("hex").replaceAll(/(.{4})(?=.)/g, "$1:"))];
}

/** Lowercases ASCII letters only: Unicode's rules would turn the Kelvin sign into "k". */
function lowerCase(text: string): string {
  return text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
}
