// GET /ui and all below it: the pages, and the figures that they show.
import { type HttpRequest, type HttpResponse, RpcError } from "../../api/index.ts";
import type { ClusterView } from "./cluster-view.ts";
import { servePage } from "./pages.ts";

/** More than a member keeps. */
const SECONDS_MAX = 600;

const TRACE_PATH = "/ui/last-30-s.jsonl";
/** The paths below /ui that are not files of the site. */
export const UI_DATA_PATHS: readonly string[] = ["/ui/figures", TRACE_PATH];

export interface UiOptions {
  readonly view: ClusterView;
  /** Rejects with RpcError if the cluster has users, and the request is of none. */
  readonly requireUser: (request: HttpRequest) => Promise<void>;
}

/** Answers a GET or HEAD that was admitted. */
export async function serveUi(
  options: UiOptions,
  url: URL,
  exchange: { request: HttpRequest; response: HttpResponse },
) {
  const { request, response } = exchange;
  if (!UI_DATA_PATHS.includes(url.pathname)) return servePage(url.pathname, request, response);
  try {
    await options.requireUser(request);
    if (url.pathname === TRACE_PATH)
      send(response, { status: 200, type: "application/jsonl", text: await options.view.trace() });
    else json(response, 200, await options.view.clusterFigures(secondsIn(url)));
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    json(response, error.code === "unavailable" ? 503 : 401, { error: error.message });
  }
}

/** The number of seconds that a question asks for. */
function secondsIn({ searchParams }: URL): number {
  const asked = Number(searchParams.get("seconds") ?? 0);
  return Number.isSafeInteger(asked) ? Math.min(SECONDS_MAX, Math.max(0, asked)) : 0;
}

function json(response: HttpResponse, status: number, body: object): void {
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
