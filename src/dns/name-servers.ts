// Queries to the name servers of resolv.conf. They run on the event loop (c-ares), and each lookup is cancelled on its own.
import { Resolver } from "node:dns/promises";
import type { LookupProblem } from "./lookup-error.ts";

/** The timeout doubles with each round over the servers. The first is short, so that a second server is asked before a caller gives up. */
const RETRIES = { timeout: 500, tries: 4 };
/** How long the other address family may take once one has addresses (RFC 8305 §3). Some name servers never answer for IPv6. */
const RESOLUTION_DELAY_MS = 300;
const NOT_FOUND: readonly unknown[] = ["ENOTFOUND", "ENODATA", "EBADNAME"];

/** What a source has found, or why it has found nothing. */
export type Finding = readonly string[] | LookupProblem;

export interface QueryOptions {
  /** Instead of those of resolv.conf. */
  readonly servers: readonly string[] | undefined;
  /** Ends the queries; they count as unanswered. */
  readonly signal: AbortSignal | undefined;
}

/** The addresses of the first of these names that has any. Silence ends the search, because a later name may be another host. */
export function queryAddresses(names: readonly string[], options: QueryOptions): Promise<Finding> {
  return withResolver(options, async (resolver) => {
    let problem: LookupProblem = "not-found";
    for (const name of names) {
      const finding = options.signal?.aborted === true ? "silent" : await queryBothFamilies(resolver, name);
      if (finding === "failed") problem = finding;
      else if (finding !== "not-found") return finding;
    }
    return problem;
  });
}

export function queryNames(address: string, options: QueryOptions): Promise<Finding> {
  return withResolver(options, (resolver) => resolver.reverse(address).catch(problemOf));
}

/** A new resolver reads resolv.conf again, and has no cached answers. */
async function withResolver(
  { servers, signal }: QueryOptions,
  query: (resolver: Resolver) => Promise<Finding>,
): Promise<Finding> {
  const resolver = new Resolver(RETRIES);
  if (servers !== undefined) resolver.setServers(servers);
  const cancel = (): void => resolver.cancel();
  signal?.addEventListener("abort", cancel);
  try {
    return await query(resolver);
  } finally {
    signal?.removeEventListener("abort", cancel);
  }
}

async function queryBothFamilies(resolver: Resolver, name: string): Promise<Finding> {
  let timer: NodeJS.Timeout | undefined;
  const limitOther = (): void => {
    timer ??= setTimeout(() => resolver.cancel(), RESOLUTION_DELAY_MS);
  };
  const found = (addresses: readonly string[]): Finding => {
    if (addresses.length === 0) return "not-found"; // an alias without addresses of this family
    limitOther();
    return addresses;
  };
  const findings = await Promise.all([
    resolver.resolve4(name).then(found, (error: NodeJS.ErrnoException) => {
      if (error.code === "ENOTFOUND") limitOther(); // the name doesn't exist, in any family
      return problemOf(error);
    }),
    resolver.resolve6(name).then(found, problemOf),
  ]);
  clearTimeout(timer);
  const addresses = findings.filter((finding) => typeof finding !== "string").flat();
  return addresses.length > 0 ? addresses : findings[0];
}

function problemOf({ code }: NodeJS.ErrnoException): LookupProblem {
  if (NOT_FOUND.includes(code)) return "not-found";
  return code === "ETIMEOUT" || code === "ECANCELLED" ? "silent" : "failed";
}
