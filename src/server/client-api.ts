// What a member serves on its client ports and on --listen-metrics-urls.
import {
  type AccessEvent,
  ApiServer,
  type ClientObserver,
  createHttpServer,
  type HttpRequest,
  type HttpResponse,
  requireUser,
  TokenExpiry,
  tryJwtKeys,
} from "../api/index.ts";
import { ServerConfigError } from "./config/config-error.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { admit, type EndpointOptions, serveEndpoint } from "./http/endpoints.ts";
import type { Listeners, RefusalReport } from "./listeners.ts";
import type { Logger } from "./log.ts";
import type { ReplicatedMember } from "./member/replicated-member.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";
import { countRpcs } from "./metrics/rpc-metrics.ts";
import { certificateUser } from "./tls/index.ts";
import type { Activity } from "./ui/activity.ts";
import type { ClusterView } from "./ui/cluster-view.ts";
import type { Recorder } from "./ui/recorder.ts";
import { serveUi } from "./ui/serve-ui.ts";

/** The ports for clients, and those of --listen-metrics-urls. */
export interface ClientPorts {
  readonly clients: Listeners;
  readonly metrics: Listeners;
}

interface ApiParts {
  readonly config: ServerConfig;
  readonly ports: ClientPorts;
  readonly metrics: MemberMetrics;
  readonly log: Logger;
  readonly accessed: ((event: AccessEvent) => void) | undefined;
  /** For the cluster page. */
  readonly activity: Activity;
  readonly recorder: Recorder;
  readonly view: ClusterView;
}

/** Rejects with ServerConfigError if the keys of --auth-token=jwt can't sign or verify tokens. */
export async function requireUsableJwt({ jwt }: Pick<ServerConfig, "jwt">): Promise<void> {
  if (jwt === undefined) return;
  await tryJwtKeys(jwt).catch((error: Error) => {
    throw new ServerConfigError(`--auth-token: ${error.message}`);
  });
}

/** The services on the client port, and the endpoints on it and on --listen-metrics-urls. */
export function startApi(parts: ApiParts, member: ReplicatedMember): ApiServer {
  const { config, ports, metrics, log } = parts;
  const { cors, jsonGateway, ui } = config;
  const { clientIdentity } = config.security;
  const rules = { cors, hosts: config.hostWhitelist, ownHosts: ownHosts(config), jsonGateway, ui };
  const endpoints: EndpointOptions = {
    member,
    metrics: () => metrics.text(),
    countCheck: (check) => metrics.countCheck(check),
    countHealth: (isWell) => (isWell ? metrics.healthSuccess : metrics.healthFailures).inc(),
    ui: undefined,
  };
  const { jwt, tokenTtlMs: ttlMs } = config;
  const tokens = { jwt, tokenExpiry: ttlMs === undefined ? undefined : new TokenExpiry({ ttlMs }) };
  const requireSignIn = ({ headers }: HttpRequest) => requireUser(headers, { member, ...tokens });
  const page: EndpointOptions["ui"] = (url, request, response) =>
    serveUi({ view: parts.view, requireUser: requireSignIn }, url, { request, response });
  const rpcs = countRpcs(metrics.registry, { extensive: config.extensiveMetrics });
  const serveHttp = (request: HttpRequest, response: HttpResponse): Promise<void> =>
    serveEndpoint(endpoints, request, response);
  const admitHttp = (request: HttpRequest, response: HttpResponse): boolean => admit(rules, request, response);
  const closed = reportClosed(log);
  const api = new ApiServer({
    member,
    limits: {
      requestBytesMax: config.requestBytesMax,
      txnOperationsMax: config.txnOperationsMax,
      progressNotifyMs: config.watchProgressIntervalMs,
      leaseTtlSecondsMin: Math.ceil((1.5 * config.electionTimeoutMs) / 1000),
      streamsWithoutLeaderMs: 3 * config.electionTimeoutMs,
      bcryptCost: config.bcryptCost,
      ...tokens,
    },
    accessed: parts.accessed,
    certificateUser: (socket) => clientIdentity && certificateUser(socket, clientIdentity),
    serveHttp: (request, response) =>
      serveEndpoint({ ...endpoints, ui: ui === "off" ? undefined : page }, request, response),
    admitHttp,
    observer: {
      ...rpcs,
      handled: (method, status, ms) => {
        rpcs.handled(method, status, ms);
        if (status === 0) parts.activity.handled(method, ms);
        parts.recorder.called(method, status, ms);
      },
      ...closed,
    },
    streamsMax: config.concurrentStreamsMax,
    jsonCallsMax: config.jsonCallsMax,
  });
  const onlyEndpoints = createHttpServer(
    (request, response) => (admitHttp(request, response) ? serveHttp(request, response) : undefined),
    closed,
  );
  ports.metrics.accept((socket) => onlyEndpoints.emit("connection", socket), reportRefusals(METRICS_FULL, parts));
  ports.clients.accept((socket) => api.accept(socket), reportRefusals(CLIENTS_FULL, parts));
  return api;
}

/** Logs the connections that this member closes. */
function reportClosed(log: Logger): Pick<ClientObserver, "failed" | "closedUnread" | "closedUnfinished"> {
  return {
    failed(error, client) {
      const text = error instanceof Error ? error.stack : String(error);
      log.error(
        { client, error: text },
        "internal error while serving a client; its connection was closed. Please report this",
      );
    },
    closedUnread(client, bytes) {
      log.warn(
        { client, bytes },
        "closed the client connection with the most unread responses: they use too much memory",
      );
    },
    closedUnfinished(client, bytes) {
      log.warn(
        { client, bytes },
        "closed the client connection with the most unfinished requests: they use too much memory",
      );
    },
  };
}

const CLIENTS_FULL =
  "too many client connections: refusing new ones. To allow more, raise the open file limit (ulimit -n)";
const METRICS_FULL = "too many connections to --listen-metrics-urls: refusing new ones";

/** Counts every refusal. The log gets one line each time the limit is reached. */
function reportRefusals(message: string, { log, metrics }: Pick<ApiParts, "log" | "metrics">): RefusalReport {
  return ({ isFirst, connectionsMax }) => {
    metrics.refusedConnections.inc();
    if (isFirst) log.warn({ connections: connectionsMax }, message);
  };
}

/** The names by which this member expects to be called. */
function ownHosts({ listenClientUrls, advertiseClientUrls }: ServerConfig): readonly string[] {
  return [...listenClientUrls.map(({ host }) => host), ...advertiseClientUrls.map((url) => new URL(url).hostname)];
}
