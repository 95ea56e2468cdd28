// Adds IPv6 listeners for 0.0.0.0. In Go, and so in etcd, that address means all IPv4 and IPv6 addresses.
//
// IPv6 gets a separate socket. With a dual-stack socket, IPv4 clients would appear in the logs as ::ffff:10.0.0.1, and
// a port that is in use for IPv6 only would prevent the member from starting.
import { isIPv6 } from "node:net";
import type { EventLog } from "../../db/member/index.ts";
import type { ParsedUrl } from "../config/values.ts";
import { listenError } from "./listen-error.ts";

/** A URL to listen on. */
export interface ListenUrl extends ParsedUrl {
  /** With the host "::": leaves IPv4 to another socket. */
  readonly ipv6Only?: boolean;
}

const ALL_OF_IPV6 = { host: "::", ipv6Only: true };

/** The errors of a machine that has no IPv6. */
const UNSUPPORTED = ["EAFNOSUPPORT", "EPROTONOSUPPORT", "EADDRNOTAVAIL"];

/**
 * Returns the URLs, plus an IPv6 listener for each URL with the host 0.0.0.0 and a fixed port. The IPv6 listener is
 * omitted if another URL has an IPv6 address for that port, or if the machine has no IPv6. Any other failure to listen
 * on IPv6 is logged.
 */
export async function withIpv6Listeners(
  urls: readonly ParsedUrl[],
  log: Pick<EventLog, "warn">,
): Promise<readonly ListenUrl[]> {
  const ipv6Listeners: ListenUrl[] = [];
  for (const wildcard of urls.filter(({ host, port }) => host === "0.0.0.0" && port !== 0)) {
    const { url, host, port } = wildcard;
    if (urls.some((other) => other.port === port && isIPv6(other.host))) continue;
    const error = await listenError({ ...ALL_OF_IPV6, port });
    if (error === undefined) ipv6Listeners.push({ ...wildcard, ...ALL_OF_IPV6 });
    // If IPv4 fails as well, the member stops with that error.
    else if (!UNSUPPORTED.includes(error.code ?? "") && (await listenError({ host, port })) === undefined)
      log.warn({ url, error: error.message }, "cannot listen on IPv6; this URL is served over IPv4 only");
  }
  return [...urls, ...ipv6Listeners];
}
