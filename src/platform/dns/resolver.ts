// A resolver whose lookups are independent of each other, and can be cancelled.
//
// Node's dns.lookup calls getaddrinfo on libuv's thread pool, at most twice at a time, and cannot cancel a call. If the
// name server for member 3 does not respond, the retries for member 3 fill that queue, and members 1 and 2 can no
// longer resolve each other. Even process.exit waits for a pending lookup.
//
// So, like Go's resolver, this resolver reads the hosts file and the search domains itself, and queries the name
// servers from the event loop. It uses the C library only outside Linux, and for other sources in nsswitch.conf.
import { isIP, type LookupFunction, type Socket, type TcpNetConnectOpts } from "node:net";
import { hostname } from "node:os";
import { LibcLookups } from "./libc.ts";
import { LookupError, type LookupProblem } from "./lookup-error.ts";
import { type LookupResult, queryAddresses, queryNames } from "./name-servers.ts";
import {
  type HostsEntry,
  isSameIp,
  parseHosts,
  parseSearchRules,
  parseSources,
  type SearchRules,
  type Source,
  SystemFile,
  searchNames,
  withoutFinalDot,
} from "./system-files.ts";

interface ResolverOptions {
  /** The directory with hosts, resolv.conf and nsswitch.conf. If undefined, every lookup uses the C library. */
  readonly directory: string | undefined;
  /** Name servers to use instead of the system's, each as "address:port". */
  readonly servers?: readonly string[];
}

/** Resolves names without caching. A lookup rejects with LookupError, or with its signal's reason if it is aborted. */
export class HostResolver {
  readonly #hosts: SystemFile<readonly HostsEntry[]>;
  readonly #search: SystemFile<SearchRules>;
  readonly #sources: () => readonly Source[];
  readonly #servers: readonly string[] | undefined;
  readonly #libc = new LibcLookups();

  constructor({ directory, servers }: ResolverOptions) {
    this.#hosts = new SystemFile(`${directory}/hosts`, parseHosts);
    this.#search = new SystemFile(`${directory}/resolv.conf`, (text) =>
      parseSearchRules(text, { hostname: hostname(), environment: process.env }),
    );
    const sources = new SystemFile(`${directory}/nsswitch.conf`, parseSources);
    this.#sources = () => (directory === undefined ? ["libc"] : sources.read());
    this.#servers = servers;
  }

  /** Resolves a host name to at least one address, IPv4 addresses first. An IP address resolves to itself. */
  async addressesOf(host: string, signal?: AbortSignal): Promise<readonly [string, ...string[]]> {
    // Normalize the name as in a URL: Bücher.example becomes xn--bcher-kva.example, and 127.1 becomes 127.0.0.1.
    const name = isIP(host) === 0 ? (URL.parse(`http://${host}`)?.hostname ?? host) : host;
    if (isIP(name) !== 0) return [name];
    const found = await this.#find(host, signal, {
      files: () => this.#addressesInFiles(withoutFinalDot(name)),
      dns: () => queryAddresses(searchNames(name, this.#search.read()), { servers: this.#servers, signal }),
      libc: () => this.#libc.addressesOf(name),
    });
    const [first, ...others] = [...new Set(found)].sort((one, other) => isIP(one) - isIP(other));
    if (first === undefined) throw new LookupError(host, "not-found");
    return [first, ...others];
  }

  /** Performs a reverse lookup, and returns all names of an IP address. */
  namesOf(address: string, signal?: AbortSignal): Promise<readonly string[]> {
    return this.#find(address, signal, {
      files: () => this.#hosts.read().flatMap((entry) => (isSameIp(entry.address, address) ? entry.names : [])),
      dns: () => queryNames(address, { servers: this.#servers, signal }),
      libc: () => this.#libc.namesOf(address),
    });
  }

  #addressesInFiles(name: string): readonly string[] {
    const listed = this.#hosts.read().filter(({ names }) => names.includes(name));
    if (listed.length > 0) return listed.map(({ address }) => address);
    return /(^|\.)localhost$/.test(name) ? ["127.0.0.1", "::1"] : []; // RFC 6761 §6.3
  }

  /** Tries the sources in the order of nsswitch.conf, and returns the first non-empty result. */
  async #find(
    subject: string,
    signal: AbortSignal | undefined,
    lookups: Readonly<Record<Source, () => LookupResult | Promise<LookupResult>>>,
  ): Promise<readonly string[]> {
    let problem: LookupProblem = "not-found";
    signal?.throwIfAborted();
    for (const source of this.#sources()) {
      // If the name servers did not respond, the C library would only wait for them again.
      if (source === "libc" && problem === "silent") break;
      const result = await lookups[source]();
      signal?.throwIfAborted();
      if (typeof result !== "string" && result.length > 0) return result;
      if (result === "silent" || result === "failed") problem = result;
    }
    throw new LookupError(subject, problem);
  }
}

/** The resolver of this machine. */
export const RESOLVER = new HostResolver({ directory: process.platform === "linux" ? "/etc" : undefined });

/**
 * The connection timeout per address. Node abandons an address when it tries the next, by default after 250 ms. With a
 * longer round-trip time, only the last address could succeed, which is often an unreachable IPv6 address.
 */
const ADDRESS_MS_MAX = 750;

type LookupOptions = Pick<TcpNetConnectOpts, "lookup" | "autoSelectFamilyAttemptTimeout">;

/** Calls `connect` with options for net.connect or tls.connect. The lookup is cancelled when the socket closes. */
export function withLookup<Connecting extends Socket>(connect: (options: LookupOptions) => Connecting): Connecting {
  const closed = new AbortController();
  const lookup: LookupFunction = (host, { all, family }, done) => {
    RESOLVER.addressesOf(host, closed.signal).then(
      (addresses) => {
        const found = addresses.map((address) => ({ address, family: isIP(address) }));
        // A connection from a given local address gets one attempt, and needs an address of that family.
        const single = addresses.find((address) => isIP(address) === family) ?? addresses[0];
        if (all === true) done(null, found);
        else done(null, single, isIP(single));
      },
      (error: Error) => done(error, []),
    );
  };
  return connect({ lookup, autoSelectFamilyAttemptTimeout: ADDRESS_MS_MAX }).once("close", () => closed.abort());
}
