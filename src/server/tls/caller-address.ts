// Checks that a peer calls from an address that its certificate names, as etcd does: a stolen certificate is useless on another machine.
import { lookup, lookupService, reverse } from "node:dns/promises";
import { printable } from "../../base/index.ts";
import { canonicalAddress, type Hosts } from "../../pki/index.ts";

/** Each lookup returns an empty list if it finds nothing. */
export interface Resolver {
  /** The ways to find the names of an address. */
  readonly reverseLookups: readonly ((address: string) => Promise<readonly string[]>)[];
  readonly addressesOf: (name: string) => Promise<readonly string[]>;
}

const SYSTEM_RESOLVER: Resolver = {
  // Go returns all names. Of a line in /etc/hosts, `lookupService` returns only the first name, and `reverse` only the others.
  reverseLookups: [
    (address) =>
      lookupService(address, 0).then(
        ({ hostname }) => [hostname],
        () => [],
      ),
    (address) => reverse(address).catch(() => []),
  ],
  addressesOf: async (name) => (await lookup(name, { all: true }).catch(() => [])).map(({ address }) => address),
};

/**
 * What is wrong with a caller at `remoteAddress`; undefined: nothing. A certificate without host names and addresses is valid everywhere. In this
 * check, etcd lets a wildcard stand for any number of labels.
 */
export async function callerProblem(
  hosts: Hosts,
  remoteAddress: string,
  { reverseLookups, addressesOf }: Resolver = SYSTEM_RESOLVER,
): Promise<string | undefined> {
  const address = canonicalAddress(remoteAddress);
  const { addresses } = hosts;
  const names = hosts.names.map((name) => name.toLowerCase());
  if ((addresses.length === 0 && names.length === 0) || addresses.includes(address)) return undefined;
  const suffixes = names.filter((name) => name.startsWith("*.")).map((name) => name.slice(1));
  const isNamed = async (namesOf: Resolver["reverseLookups"][number]): Promise<boolean> =>
    (await namesOf(address))
      .map((name) => name.toLowerCase().replace(/\.$/, ""))
      .some((name) => names.includes(name) || suffixes.some((suffix) => name.endsWith(suffix)));
  const leadsHere = async (name: string): Promise<boolean> =>
    !name.startsWith("*.") && (await addressesOf(name)).map(canonicalAddress).includes(address);
  // All at once: a name server that doesn't know one of them may take seconds to say so, and the caller doesn't wait for long.
  if (names.length > 0 && (await isAnyTrue([...names.map(leadsHere), ...reverseLookups.map(isNamed)])))
    return undefined;
  return `the certificate is for ${printable([...addresses, ...names].join(", "))}, not for the caller's address; --peer-skip-client-san-verification accepts it`;
}

/** Resolves with the first that is true. */
async function isAnyTrue(answers: readonly Promise<boolean>[]): Promise<boolean> {
  const trueOnes = answers.map(async (answer) => (await answer) || Promise.reject(new Error("it is false")));
  return await Promise.any(trueOnes).catch(() => false);
}
