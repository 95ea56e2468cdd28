// Queries to the name servers of resolv.conf. They run on the event loop (c-ares), and each lookup is cancelled on its
// own.
//
// No single timeout fits: c-ares discards a response that arrives after it, but a lost packet or a silent first server
// must not cost seconds. So a lookup queries once with a long timeout. If it isn't done after half a second, a second
// query runs in parallel with short timeouts and retries.
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { LookupProblem } from "./lookup-error.ts";

/** The default timeout of resolv.conf(5). */
const SINGLE_ATTEMPT = { timeout: 5000, tries: 1 };
const RETRIES_AFTER_MS = 500;
const RETRIES = { timeout: 500, maxTimeout: 1000, tries: 5 };
/**
 * How long to wait for the IPv6 query once the IPv4 query has determined the result (RFC 8305 §3). Some name servers
 * never respond to IPv6 queries.
 */
const RESOLUTION_DELAY_MS = 300;
/** The same delay, if the missing family may be the only one that works. */
const NEEDED_FAMILY_DELAY_MS = 1500;
const NOT_FOUND: readonly unknown[] = ["ENOTFOUND", "ENODATA", "EBADNAME"];

/** The addresses or names from a source, or the reason why there are none. */
export type LookupResult = readonly string[] | LookupProblem;

export interface QueryOptions {
  /** Name servers to use instead of those in resolv.conf. */
  readonly servers: readonly string[] | undefined;
  /** Cancels the queries, which are then treated as timed out. */
  readonly signal: AbortSignal | undefined;
}

/** Returns the resolver for the next name, or undefined if the lookup has finished or was cancelled. */
type NextResolver = () => Resolver | undefined;

/**
 * Returns the addresses of the first name that resolves. A timeout stops the search, because a later name may refer to
 * a different host.
 */
export function queryAddresses(names: readonly string[], options: QueryOptions): Promise<LookupResult> {
  return runHedged(options, async (nextResolver) => {
    let problem: LookupProblem = "not-found";
    for (const name of names) {
      const resolver = nextResolver();
      const result = resolver === undefined ? "silent" : await queryBothFamilies(resolver, name);
      if (result === "failed") problem = result;
      else if (result !== "not-found") return result;
    }
    return problem;
  });
}

export function queryNames(address: string, options: QueryOptions): Promise<LookupResult> {
  return runHedged(
    options,
    async (nextResolver) => (await nextResolver()?.reverse(address).catch(classifyDnsError)) ?? "silent",
  );
}

/** Runs a lookup once with a long timeout, and hedges it with retries. The first response wins. */
async function runHedged(
  { servers, signal }: QueryOptions,
  lookUp: (nextResolver: NextResolver) => Promise<LookupResult>,
): Promise<LookupResult> {
  const ended = new AbortController();
  const resolvers: Resolver[] = [];
  const end = (): void => {
    ended.abort();
    for (const resolver of resolvers) resolver.cancel();
  };
  // A new resolver reads resolv.conf again, and has no cached answers.
  const create = (timeouts: typeof SINGLE_ATTEMPT): Resolver | undefined => {
    if (ended.signal.aborted || signal?.aborted === true) return undefined;
    const resolver = new Resolver(timeouts);
    if (servers !== undefined) resolver.setServers(servers);
    resolvers.push(resolver);
    return resolver;
  };
  signal?.addEventListener("abort", end);
  // One resolver for each name: c-ares shortens its timeout after a few quick responses.
  const firstLookup = lookUp(() => create(SINGLE_ATTEMPT));
  const retryLookup = sleep(RETRIES_AFTER_MS, undefined, { signal: ended.signal }).then(
    () => {
      // One resolver for all names: it remembers a silent server.
      const resolver = create(RETRIES);
      return lookUp(() => (ended.signal.aborted ? undefined : resolver));
    },
    () => "silent" as const,
  );
  try {
    return await Promise.race([
      firstLookup.then((result) => (result === "silent" ? retryLookup : result)),
      retryLookup.then((result) => (result === "silent" ? firstLookup : result)),
    ]);
  } finally {
    signal?.removeEventListener("abort", end);
    end();
  }
}

async function queryBothFamilies(resolver: Resolver, name: string): Promise<LookupResult> {
  const timers: NodeJS.Timeout[] = [];
  const cancelOtherFamilyAfter = (ms: number): void => void timers.push(setTimeout(() => resolver.cancel(), ms));
  let isMissing = false;
  const ipv4 = resolver.resolve4(name).then(resultOf, (error: NodeJS.ErrnoException) => {
    isMissing = error.code === "ENOTFOUND"; // the name does not exist in any address family
    return classifyDnsError(error);
  });
  const ipv6 = resolver.resolve6(name).then(resultOf, classifyDnsError);
  void ipv4.then((ipv4Result) =>
    cancelOtherFamilyAfter(isMissing || isFound(ipv4Result) ? RESOLUTION_DELAY_MS : NEEDED_FAMILY_DELAY_MS),
  );
  void ipv6.then((ipv6Result) => isFound(ipv6Result) && cancelOtherFamilyAfter(NEEDED_FAMILY_DELAY_MS));
  const [ipv4Result, ipv6Result] = await Promise.all([ipv4, ipv6]);
  for (const timer of timers) clearTimeout(timer);
  const addresses = [ipv4Result, ipv6Result].filter(isFound).flat();
  if (addresses.length > 0) return addresses;
  return ipv4Result === "not-found" && !isMissing && ipv6Result !== "not-found" ? "failed" : ipv4Result;
}

function isFound(result: LookupResult): result is readonly string[] {
  return typeof result !== "string";
}

/** An empty response is possible: a CNAME may have no addresses in the requested family. */
function resultOf(addresses: readonly string[]): LookupResult {
  return addresses.length === 0 ? "not-found" : addresses;
}

function classifyDnsError({ code }: NodeJS.ErrnoException): LookupProblem {
  if (NOT_FOUND.includes(code)) return "not-found";
  return code === "ETIMEOUT" || code === "ECANCELLED" ? "silent" : "failed";
}
