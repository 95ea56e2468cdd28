// Verifies that a peer connects from an address that is listed in its certificate, as etcd does. This makes a stolen
// certificate useless on another machine.
import { setMaxListeners } from "node:events";
import { printable } from "../../base/index.ts";
import { RESOLVER } from "../../platform/dns/index.ts";
import { canonicalAddress, type Hosts } from "../../platform/pki/index.ts";

/** A failed lookup is treated as an empty result. */
export type Resolver = Readonly<
  Record<"addressesOf" | "namesOf", (subject: string, signal: AbortSignal) => Promise<readonly string[]>>
>;

/**
 * The reason to refuse a caller at `remoteAddress`, or undefined. A certificate without host names and addresses is
 * valid everywhere. In this check, etcd lets a wildcard stand for any number of labels.
 */
export async function callerProblem(
  hosts: Hosts,
  remoteAddress: string,
  resolver: Resolver = RESOLVER,
): Promise<string | undefined> {
  const address = canonicalAddress(remoteAddress);
  const { addresses } = hosts;
  const names = hosts.names.map((name) => name.toLowerCase());
  if ((addresses.length === 0 && names.length === 0) || addresses.includes(address)) return undefined;
  const suffixes = names.filter((name) => name.startsWith("*.")).map((name) => name.slice(1));
  const lookupAbort = new AbortController();
  const matchesReverseLookup = async (): Promise<boolean> =>
    (await resolver.namesOf(address, lookupAbort.signal))
      .map((name) => name.toLowerCase().replace(/\.$/, ""))
      .some((name) => names.includes(name) || suffixes.some((suffix) => name.endsWith(suffix)));
  const resolvesToCaller = async (name: string): Promise<boolean> =>
    !name.startsWith("*.") &&
    (await resolver.addressesOf(name, lookupAbort.signal)).map(canonicalAddress).includes(address);
  setMaxListeners(0, lookupAbort.signal); // one for each name
  // Run the lookups in parallel, because a negative DNS response can take seconds and the peer would time out.
  const isAccepted = names.length > 0 && (await isAnyTrue([...names.map(resolvesToCaller), matchesReverseLookup()]));
  lookupAbort.abort();
  if (isAccepted) return undefined;
  return `the certificate is for ${printable([...addresses, ...names].join(", "))}, not for the caller's address; use --peer-skip-client-san-verification to accept it`;
}

/** Resolves with true as soon as any promise does, and otherwise with false. */
async function isAnyTrue(answers: readonly Promise<boolean>[]): Promise<boolean> {
  const matches = answers.map(async (answer) => (await answer) || Promise.reject(new Error("no match")));
  return await Promise.any(matches).catch(() => false);
}
