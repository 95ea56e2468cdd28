// The comparison of peer URLs by address: http://[0:0:0:0:0:0:0:1]:2380 equals http://[::1]:2380, and a name stands for
// its addresses. The scheme counts, because an https:// port refuses a caller without TLS.
import { RESOLVER } from "../../platform/dns/index.ts";

/** Returns the addresses of a host name, or an empty list if it is unknown. */
export type Resolve = (host: string) => Promise<readonly string[]>;

/**
 * Whether each URL of one list has a counterpart in the other. Names are resolved only if the texts differ; an unknown
 * name matches none.
 */
export async function areSameAddresses(
  leftUrls: readonly string[],
  rightUrls: readonly string[],
  { resolve = addressesOf }: { readonly resolve?: Resolve | undefined } = {},
): Promise<boolean> {
  if (leftUrls.length !== rightUrls.length) return false;
  const [left, right] = [leftUrls, rightUrls].map((urls) => urls.map(originOf).sort());
  if (left?.join() === right?.join()) return true;
  const [leftAddresses, rightAddresses] = await Promise.all(
    [leftUrls, rightUrls].map((urls) => resolveUrls(urls, resolve)),
  );
  const isMatched = (addresses: readonly string[], candidates: readonly (readonly string[])[]): boolean =>
    candidates.some((candidate) => candidate.some((address) => addresses.includes(address)));
  if (leftAddresses === undefined || rightAddresses === undefined) return false;
  return (
    leftAddresses.every((addresses) => isMatched(addresses, rightAddresses)) &&
    rightAddresses.every((place) => isMatched(place, leftAddresses))
  );
}

/** A Unix socket has no origin, and the flags allow hosts that `URL` rejects. Both are compared as texts. */
function originOf(url: string): string {
  return parseNetworkUrl(url)?.origin ?? url;
}

function parseNetworkUrl(url: string): URL | null {
  return url.startsWith("unix:") ? null : URL.parse(url);
}

/** The addresses, with the port, of each URL. */
function resolveUrls(urls: readonly string[], resolve: Resolve): Promise<readonly (readonly string[])[]> {
  return Promise.all(
    urls.map(async (url) => {
      const parsed = parseNetworkUrl(url);
      if (parsed === null) return [url];
      const { protocol, hostname, port } = parsed;
      return (await resolve(hostname.replaceAll(/[[\]]/g, ""))).map((address) => `${protocol} ${address} ${port}`);
    }),
  );
}

function addressesOf(host: string): Promise<readonly string[]> {
  return RESOLVER.addressesOf(host).catch(() => []);
}
