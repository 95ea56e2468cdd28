// GET /ui and all paths below it: the pages, and the status that they show.

import { type AccessEvent, type HttpRequest, type HttpResponse, routeEvent } from "../../db/api/index.ts";
import type { Principal } from "../../db/auth/index.ts";
import { type RpcCode, RpcError } from "../../protocol/etcd/index.ts";
import type { ClusterView } from "./cluster-view.ts";
import { parseLeaseId } from "./lease-view.ts";
import { servePage } from "./pages.ts";

/** The largest `seconds` parameter, which exceeds the history that a member keeps. */
const SECONDS_MAX = 600;
/** The maximum number of lease TTLs that one request may ask for. */
const REQUESTED_TTLS_MAX = 300;
/** The approximate size of each of the large responses. */
const LARGE_RESPONSE_BYTES = 1_048_576;

const LEASES_PATH = "/ui/leases";
const RIGHTS_PATH = "/ui/rights";
const TRACE_PATH = "/ui/last-30-s.jsonl";
/** The paths below /ui that are not files of the site. */
export const UI_DATA_PATHS: readonly string[] = ["/ui/figures", LEASES_PATH, RIGHTS_PATH, TRACE_PATH];

/** HTTP status codes by RPC error code. All other errors map to 401. */
const STATUS_BY_CODE: Partial<Record<RpcCode, number>> = { "out-of-range": 400, "not-found": 404, unavailable: 503 };

export interface UiOptions {
  readonly view: ClusterView;
  /** Rejects with RpcError if the cluster has users and the request is not authenticated. */
  readonly requireUser: (request: HttpRequest) => Promise<Principal | undefined>;
  /** Writes to the access log. Called only for requests that read keys. */
  readonly accessed: ((event: AccessEvent) => void) | undefined;
}

/** The memory to reserve for a request. Files, traces and surveys of leases are large; the status must stay available without memory. */
export function uiResponseBytes(url: string): number {
  const pathname = URL.parse(url, "http://member")?.pathname ?? "";
  const isFile = pathname.startsWith("/ui/") && !UI_DATA_PATHS.includes(pathname);
  const isLarge = isFile || pathname === TRACE_PATH || pathname === LEASES_PATH;
  return isLarge ? LARGE_RESPONSE_BYTES : 0;
}

/** Serves a GET or HEAD request that has passed the browser checks. */
export async function serveUi(
  options: UiOptions,
  url: URL,
  exchange: { request: HttpRequest; response: HttpResponse },
) {
  const { request, response } = exchange;
  if (!UI_DATA_PATHS.includes(url.pathname)) return servePage(url.pathname, request, response);
  const { view, accessed } = options;
  const startedAt = performance.now();
  let principal: Principal | undefined;
  let failure: unknown;
  try {
    principal = await options.requireUser(request);
    if (url.pathname === TRACE_PATH)
      send(response, { status: 200, type: "application/jsonl", text: await view.trace() });
    else if (url.pathname === RIGHTS_PATH) sendJson(response, 200, view.rightsOf(principal));
    else if (url.pathname === LEASES_PATH) sendJson(response, 200, await leasesFor(principal, view, url));
    else sendJson(response, 200, await view.clusterStatus(requestedSeconds(url)));
  } catch (error) {
    failure = error;
    if (!(error instanceof RpcError)) throw error;
    sendJson(response, STATUS_BY_CODE[error.code] ?? 401, { error: error.message });
  } finally {
    if (url.pathname === LEASES_PATH)
      accessed?.(routeEvent(LEASES_PATH, request, { principal, ms: performance.now() - startedAt, error: failure }));
  }
}

function leasesFor(principal: Principal | undefined, { leases }: ClusterView, { searchParams }: URL): Promise<object> {
  if (leases === undefined) throw new RpcError("not-found", "this member runs with --enable-grpc-gateway=false");
  const requested = searchParams.getAll("time");
  const leaseIds = requested.flatMap(parseLeaseId);
  if (leaseIds.length < requested.length || leaseIds.length > REQUESTED_TTLS_MAX)
    throw new RpcError("out-of-range", `"time" takes a hexadecimal lease id, at most ${REQUESTED_TTLS_MAX} times`);
  return leases.overview(principal, leaseIds);
}

/** The number of seconds that a request asks for. */
function requestedSeconds({ searchParams }: URL): number {
  const requested = Number(searchParams.get("seconds") ?? 0);
  return Number.isSafeInteger(requested) ? Math.min(SECONDS_MAX, Math.max(0, requested)) : 0;
}

function sendJson(response: HttpResponse, status: number, body: object): void {
  send(response, { status, type: "application/json", text: JSON.stringify(body) });
}

function send(
  response: HttpResponse,
  { status, type, text }: { readonly status: number; readonly type: string; readonly text: string },
): void {
  const body = Buffer.from(text);
  const headers = {
    "content-type": type,
    "content-length": body.length,
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
  };
  response.writeHead(status, headers).end(body);
}
