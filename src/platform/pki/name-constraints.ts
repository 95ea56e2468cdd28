// Checks a CA's name constraints (RFC 5280, section 4.2.1.10) for the names that can identify a member or a user: host
// names, IP addresses and URIs.
//
// OpenSSL also checks them, but that is not sufficient. It may have built a different chain from the same certificates,
// through an unconstrained CA that Go rejects. It also compares wildcards literally, so `*.example.com` would pass
// although `db.example.com` is excluded.
import { isIP } from "node:net";
import { type Certificate, EXTENSION, extensionOf, NAME_TAG } from "./certificate.ts";
import { type Element, elementsOf, sequenceOf } from "./der.ts";
import { altNamesOfType, matchesHost } from "./names.ts";

export type NameConstraints = Readonly<Record<"permitted" | "excluded", readonly Element[]>>;

const PERMITTED = 0xa0;
const EXCLUDED = 0xa1;

/** Matches a domain without empty labels. Otherwise `db.example.com.` would bypass an exclusion. */
const DOMAIN = /^[^.]+(\.[^.]+)*$/;

/** Both lists are empty if the CA has no constraints. */
export function nameConstraintsOf(ca: Certificate): NameConstraints {
  const extension = extensionOf(ca, EXTENSION.nameConstraints);
  const namesIn = (list: number): readonly Element[] => {
    const subtrees = extension && sequenceOf(extension).find(({ tag }) => tag === list);
    return subtrees === undefined ? [] : elementsOf(subtrees.content).flatMap((one) => sequenceOf(one).slice(0, 1));
  };
  return { permitted: namesIn(PERMITTED), excluded: namesIn(EXCLUDED) };
}

/** Each type of name is restricted only by the constraints of that type. */
export function meetsNameConstraints(leaf: Certificate, constraints: NameConstraints): boolean {
  const excludedHosts = altNamesOfType({ alternativeNames: constraints.excluded }, "dns");
  if (excludedHosts.some((host) => matchesHost(leaf, host))) return false;
  return leaf.alternativeNames.every((name) => {
    const permitted = constraints.permitted.filter(({ tag }) => tag === name.tag);
    const excluded = constraints.excluded.filter(({ tag }) => tag === name.tag);
    if (permitted.length + excluded.length === 0) return true;
    const isAllowed = (isWithin: (constraint: Buffer) => boolean): boolean =>
      (permitted.length === 0 || permitted.some(({ content }) => isWithin(content))) &&
      !excluded.some(({ content }) => isWithin(content));
    if (name.tag === NAME_TAG.ip) return isAllowed((network) => isInNetwork(name.content, network));
    if (name.tag !== NAME_TAG.dns && name.tag !== NAME_TAG.uri) return true; // left to OpenSSL
    const host = name.tag === NAME_TAG.dns ? textOf(name.content) : hostOf(textOf(name.content));
    return DOMAIN.test(host) && isAllowed((domain) => isInDomain(host, textOf(domain)));
  });
}

/** `network` is an address followed by a mask of the same length. */
function isInNetwork(address: Buffer, network: Buffer): boolean {
  if (network.length !== 2 * address.length) return false;
  return address.every((byte, at) => ((byte ^ network.readUInt8(at)) & network.readUInt8(address.length + at)) === 0);
}

/** A domain with a leading dot matches only its subdomains. The empty domain matches every host. */
function isInDomain(host: string, domain: string): boolean {
  return domain === "" || host === domain || host.endsWith(domain.startsWith(".") ? domain : `.${domain}`);
}

/** Empty if the URI has no host name. */
function hostOf(uri: string): string {
  const host = URL.parse(uri)?.hostname ?? "";
  return host.startsWith("[") || isIP(host) !== 0 ? "" : host;
}

function textOf(name: Buffer): string {
  return name.toString("latin1").toLowerCase();
}
