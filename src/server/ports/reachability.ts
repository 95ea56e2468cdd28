// A comparison of the addresses that a member listens on with those that it advertises. Host names are not resolved.
import { isIPv4 } from "node:net";
import type { ParsedUrl } from "../config/values.ts";

/**
 * Returns the advertised URLs that are unreachable because the member listens only on loopback and they name another
 * host. Returns none for any other listener, which may be behind DNS or NAT. Ports are not compared, for the same
 * reason.
 */
export function unreachableUrls(listening: readonly ParsedUrl[], advertised: readonly string[]): readonly string[] {
  if (!listening.every(({ url }) => isLoopback(url))) return [];
  const hosts = listening.map(({ url }) => hostOf(url));
  return advertised.filter((url) => !hosts.includes(hostOf(url)));
}

/** Whether only this machine can reach the URL. */
export function isLoopback(url: string): boolean {
  const host = hostOf(url);
  return host === "localhost" || (isIPv4(host) && host.startsWith("127."));
}

/** Whether the URL's host is localhost or an equivalent, such as 127.0.0.1 or [::1]. */
export function isLocalhost(url: string): boolean {
  return hostOf(url) === "localhost";
}

/** A Unix socket counts as localhost. */
function hostOf(url: string): string {
  const host = url.startsWith("unix") ? "localhost" : (URL.parse(url)?.hostname ?? url);
  return host === "127.0.0.1" || host === "[::1]" || host.endsWith(".localhost") ? "localhost" : host;
}
