// The HTTP endpoints besides the API: /health, /livez, /readyz, /version, /metrics, /debug/vars, and the pages below
// /ui.
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import {
  CLUSTER_VERSION,
  ETCD_VERSION,
  gatewayPathOf,
  type HttpRequest,
  type HttpResponse,
} from "../../db/api/index.ts";
import { type BrowserRules, checkBrowserRequest } from "./browser-guard.ts";
import { type DebugVarsMember, debugVars } from "./debug-vars.ts";
import {
  type CheckedMember,
  type CheckReport,
  type HttpAnswer,
  health,
  isStarting,
  PROBE_PATHS,
  probe,
  type StartingMember,
} from "./health.ts";

/** All paths that are served here, except those below /ui. */
export const ENDPOINT_PATHS: readonly string[] = ["/health", "/version", "/metrics", "/debug/vars", ...PROBE_PATHS];

export interface AccessRules extends BrowserRules {
  /** --enable-grpc-gateway */
  readonly jsonGateway: boolean;
}

export interface EndpointOptions {
  readonly member: (CheckedMember & DebugVarsMember) | StartingMember;
  readonly metrics: () => Promise<{ readonly type: string; readonly body: string }>;
  readonly countHealth: (isHealthy: boolean) => void;
  readonly countCheck: CheckReport;
  /** Serves /ui and the paths below it. Undefined if this listener has no web UI. */
  readonly ui: ((url: URL, request: HttpRequest, response: HttpResponse) => Promise<void>) | undefined;
}

/**
 * Returns true if the caller should serve the request, and false if a response has already been sent. Sets the CORS
 * headers of an allowed request. As in etcd, OPTIONS gets 200 on every path: browsers send it as a preflight request,
 * and HAProxy as its default health check.
 */
export function admit(rules: AccessRules, request: HttpRequest, response: HttpResponse): boolean {
  const { host, origin, "user-agent": userAgent } = request.headers;
  const gatewayPath = gatewayPathOf(request.url ?? "");
  const verdict = checkBrowserRequest(rules, { host, origin, userAgent, gatewayPath });
  if (!verdict.allowed) {
    send(response, { status: verdict.status, type: "text/plain; charset=utf-8", body: `${verdict.message}\n` });
    return false;
  }
  for (const [name, value] of Object.entries(verdict.headers)) response.setHeader(name, value);
  const location = withSingleSlashes(request.url ?? "");
  if (request.method === "OPTIONS") response.writeHead(200).end();
  else if (location !== undefined) response.writeHead(301, { location }).end();
  else if (!rules.jsonGateway && gatewayPath !== undefined) send(response, NOT_FOUND);
  else return true;
  return false;
}

/** "/health?a" for "//health?a". Undefined if the path has no doubled slash. */
function withSingleSlashes(target: string): string | undefined {
  if (!/^\/([^?]*\/)?\//.test(target)) return undefined;
  // Parsing comes first, because it turns backslashes into slashes. The result thus never names another host.
  const { pathname, search } = new URL(`http://member${target}`);
  return pathname.replaceAll(/\/+/g, "/") + search;
}

/** Serves a request that `admit` has accepted. */
export async function serveEndpoint(
  options: EndpointOptions,
  request: HttpRequest,
  response: HttpResponse,
): Promise<void> {
  const url = URL.parse(request.url ?? "", "http://member");
  if (url?.pathname === "/" && options.ui !== undefined && isPageRequest(request)) {
    // The location is relative, so that it also works behind a proxy that adds a path prefix.
    response.writeHead(302, { location: "ui/", vary: "accept", "content-length": 0 }).end();
    return;
  }
  const ui = url !== null && /^\/ui(\/|$)/.test(url.pathname) ? options.ui : undefined;
  if (url === null || (ui === undefined && !ENDPOINT_PATHS.includes(url.pathname))) return send(response, NOT_FOUND);
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.setHeader("allow", "GET");
    return send(response, { status: 405, type: "text/plain; charset=utf-8", body: "Method Not Allowed\n" });
  }
  if (url.pathname === "/metrics") return sendMetrics(options, request, response);
  await (ui?.(url, request, response) ?? serveStatusEndpoint(options, url, response));
}

/** Whether a browser is navigating to the URL. Java's HttpURLConnection also asks for HTML by default. */
function isPageRequest({ method, headers }: HttpRequest): boolean {
  const isJava = headers["user-agent"]?.startsWith("Java/") ?? false;
  return (method === "GET" || method === "HEAD") && ACCEPTS_HTML.test(headers.accept ?? "") && !isJava;
}

/** Matches an Accept header that lists HTML, unless with the weight 0. */
const ACCEPTS_HTML = /\btext\/html\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i;

const NOT_FOUND: HttpAnswer = { status: 404, type: "text/plain; charset=utf-8", body: "404 page not found\n" };

/** Matches an Accept-Encoding header that lists gzip, unless with the weight 0. */
const ACCEPTS_GZIP = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i;

async function sendMetrics(options: EndpointOptions, request: HttpRequest, response: HttpResponse): Promise<void> {
  const { type, body } = await options.metrics();
  response.setHeader("content-type", type);
  if (!ACCEPTS_GZIP.test(String(request.headers["accept-encoding"]))) return void response.writeHead(200).end(body);
  const compressed = await promisify(gzip)(body);
  response.writeHead(200, { "content-encoding": "gzip" }).end(compressed);
}

async function serveStatusEndpoint(
  options: EndpointOptions,
  { pathname, searchParams }: URL,
  response: HttpResponse,
): Promise<void> {
  if (pathname === "/version") {
    // Scripts poll this path to learn that a member has started.
    if (isStarting(options.member)) return sendStillStarting(response, options.member);
    const body = JSON.stringify({ etcdserver: ETCD_VERSION, etcdcluster: CLUSTER_VERSION });
    send(response, { status: 200, type: "application/json", body });
  } else if (pathname === "/debug/vars") {
    if (isStarting(options.member)) return sendStillStarting(response, options.member);
    const body = `${JSON.stringify(debugVars(options.member), undefined, 2)}\n`;
    send(response, { status: 200, type: "application/json", body });
  } else if (pathname === "/health") {
    const answer = await health(options.member, searchParams);
    options.countHealth(answer.status === 200);
    send(response, answer);
  } else {
    send(
      response,
      (await probe(options.member, { path: pathname, query: searchParams, report: options.countCheck })) ?? NOT_FOUND,
    );
  }
}

/** Responds with 503 to a request that cannot be served during startup. */
export function sendStillStarting(response: HttpResponse, { startupReason }: StartingMember): void {
  send(response, { status: 503, type: "text/plain; charset=utf-8", body: `${startupReason}\n` });
}

function send(response: HttpResponse, { status, type, body }: HttpAnswer): void {
  const headers = {
    "content-type": type,
    "content-length": Buffer.byteLength(body),
    "x-content-type-options": "nosniff",
  };
  response.writeHead(status, headers).end(body);
}
