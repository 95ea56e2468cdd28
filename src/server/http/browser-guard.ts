// Protects against cross-origin requests, because any page in the operator's browser can reach loopback and private
// networks. Two headers are checked: Origin, and Host, which reveals DNS rebinding.
//
// Clients other than browsers control both headers, so checking them gains nothing. As in etcd, these clients may use
// any host name unless --host-whitelist is set. The member's web UI has the same origin, and is read-only unless
// --ui=write is set.
import { isIP } from "node:net";

export interface BrowserRules {
  /** Allowed origins; "*" allows all. */
  readonly cors: readonly string[];
  /** The allowed host names (--host-whitelist); "*" allows all. If the list is empty, only browsers are restricted. */
  readonly hosts: readonly string[];
  /** Names of this member. They are always allowed, as are IP addresses and localhost. */
  readonly ownHosts: readonly string[];
  /** --ui */
  readonly ui: "read" | "write" | "off";
}

/** The parts of a request that are checked. */
export interface CheckedHeaders {
  readonly host: string | undefined;
  readonly origin: string | undefined;
  readonly userAgent: string | undefined;
  /** The requested gateway path, normalized to /v3/; undefined for other paths. */
  readonly gatewayPath?: string | undefined;
}

/** The calls that a read-only page may make. Signing in changes nothing. */
const READ_ONLY_PATHS: ReadonlySet<string> = new Set([
  "/v3/kv/range",
  "/v3/watch",
  "/v3/lease/leases",
  "/v3/lease/timetolive",
  "/v3/cluster/member/list",
  "/v3/maintenance/status",
  "/v3/maintenance/snapshot",
  "/v3/auth/status",
  "/v3/auth/authenticate",
  "/v3/auth/user/get",
  "/v3/auth/role/get",
]);

export type BrowserDecision =
  | { readonly allowed: true; readonly headers: Readonly<Record<string, string>> }
  | { readonly allowed: false; readonly status: 403 | 421; readonly message: string };

/** Checks a request's headers. If the request is allowed, returns the CORS headers to add to the response. */
export function checkBrowserRequest(
  rules: BrowserRules,
  { host, origin, userAgent, gatewayPath }: CheckedHeaders,
): BrowserDecision {
  const name = hostName(host ?? "");
  const mayUseAnyName = rules.hosts.length === 0 && !isFromBrowser({ origin, userAgent });
  if (!mayUseAnyName && !isKnownHost(rules, name))
    return { allowed: false, status: 421, message: `unknown host "${name}": allow it with --host-whitelist` };
  if (origin === undefined) return { allowed: true, headers: {} };
  if (rules.ui !== "off" && isOwnOrigin(origin, host)) {
    if (rules.ui === "write" || gatewayPath === undefined || READ_ONLY_PATHS.has(gatewayPath))
      return { allowed: true, headers: {} };
    return { allowed: false, status: 403, message: "the web UI is read-only: start the member with --ui=write" };
  }
  if (!rules.cors.includes("*") && !rules.cors.includes(origin))
    return { allowed: false, status: 403, message: `cross-origin request from "${origin}": allow it with --cors` };
  const headers = {
    "access-control-allow-origin": rules.cors.includes("*") ? "*" : origin,
    "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
    "access-control-allow-headers": "accept, content-type, authorization",
  };
  return { allowed: true, headers };
}

/** A page's GET to its own host has no Origin, but every browser's User-Agent begins with Mozilla. */
function isFromBrowser({ origin, userAgent = "" }: Pick<CheckedHeaders, "origin" | "userAgent">): boolean {
  return origin !== undefined || userAgent.startsWith("Mozilla/");
}

function isKnownHost({ hosts, ownHosts }: BrowserRules, name: string): boolean {
  if (name === "" || name === "localhost" || isIP(name) !== 0) return true;
  return hosts.includes("*") || [...hosts, ...ownHosts].some((known) => known.toLowerCase() === name);
}

/** Whether this is a same-origin request: Origin has the same host and port as the Host header. */
function isOwnOrigin(origin: string, host = ""): boolean {
  const page = URL.parse(origin);
  return page !== null && page.host !== "" && page.host === URL.parse(`${page.protocol}//${host}`)?.host;
}

/** Normalizes a Host header: "[::1]:80" becomes "::1", and "Localhost:80" becomes "localhost". */
function hostName(host: string): string {
  return host
    .replace(/:\d+$/, "")
    .replaceAll(/^\[|\]$/g, "")
    .toLowerCase();
}
