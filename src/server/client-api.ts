// The client side of a server: its client ports and --listen-metrics-urls, and the services and endpoints on them.

import type { Socket } from "node:net";
import { stackOf } from "../base/index.ts";
import {
  type AccessEvent,
  type ApiOptions,
  ApiServer,
  apiOptions,
  type ClientObserver,
  createHttpServer,
  type HttpRequest,
  type HttpResponse,
  requireUser,
  TokenExpiry,
  validateJwtKeys,
} from "../db/api/index.ts";
import type { ReplicatedMember } from "../db/member/index.ts";
import { ServerConfigError } from "./config/config-error.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { hostOfUrl } from "./config/values.ts";
import { admit, type EndpointOptions, sendStillStarting, serveEndpoint } from "./http/endpoints.ts";
import type { StartingMember } from "./http/health.ts";
import type { Logger } from "./log/log.ts";
import { countRpcs } from "./metrics/rpc-metrics.ts";
import { Monitoring, type MonitoringOptions } from "./monitoring.ts";
import type { RefusalReport } from "./ports/listeners.ts";
import { type ClientPorts, openPorts } from "./ports/ports.ts";
import { clientMemoryLimits } from "./process/memory-limit.ts";
import { processHost } from "./process-host.ts";
import { certificateUser, requireCertificates, Security } from "./tls/index.ts";
import { serveUi, uiResponseBytes } from "./ui/serve-ui.ts";

const STARTING = "the member is starting";

export interface ClientSideOptions extends Omit<MonitoringOptions, "security"> {
  readonly log: Logger;
  /** See MemberLog.accessed. */
  readonly accessed?: ((event: AccessEvent) => void) | undefined;
}

/** The parts of a server that exist before its member. */
export interface ClientSide {
  readonly security: Security;
  readonly monitoring: Monitoring;
  readonly api: ClientApi;
}

interface ApiParts extends Pick<ClientSideOptions, "log" | "accessed"> {
  readonly config: ServerConfig;
  readonly ports: ClientPorts;
  readonly monitoring: Monitoring;
}

/** Loads the certificates and opens the ports; `resources` closes them. Throws ServerConfigError. */
export async function openClientSide(
  config: ServerConfig,
  options: ClientSideOptions,
  resources: AsyncDisposableStack,
): Promise<ClientSide> {
  const onRepaired = (): void => options.repairs.count("certificate");
  const security = resources.adopt(await Security.open(config, options.log, onRepaired), (opened) => opened.close());
  requireCertificates(config);
  const ports = await openPorts(config, security, resources, options.log);
  const monitoring = new Monitoring(config, { ...options, security });
  return { security, monitoring, api: new ClientApi({ ...options, config, ports, monitoring }) };
}

/** Rejects with ServerConfigError if the keys of --auth-token=jwt can't sign or verify tokens. */
export async function requireUsableJwt({ jwt }: Pick<ServerConfig, "jwt">): Promise<void> {
  if (jwt === undefined) return;
  await validateJwtKeys(jwt).catch((error: Error) => {
    throw new ServerConfigError(`--auth-token: ${error.message}`);
  });
}

/**
 * Serves the API on the client ports, and the HTTP endpoints on the client and metrics ports. It is created before the
 * member, so that health probes get a response during startup. API calls wait until `serve` is called.
 */
class ClientApi {
  readonly #parts: ApiParts;
  readonly #server: ApiServer;
  readonly #tokens: Pick<ApiOptions, "jwt" | "tokenExpiry">;
  #starting: StartingMember = { startupReason: STARTING };
  #member: ReplicatedMember | undefined;

  constructor(parts: ApiParts) {
    const { config, ports, monitoring, log } = parts;
    const { cors, jsonGateway, ui, jwt, tokenTtlMs: ttlMs } = config;
    const { clientIdentity } = config.security;
    this.#parts = parts;
    this.#tokens = { jwt, tokenExpiry: ttlMs === undefined ? undefined : new TokenExpiry({ ttlMs }) };
    const rules = { cors, hosts: config.hostWhitelist, ownHosts: ownHosts(config), jsonGateway, ui };
    const admitHttp = (request: HttpRequest, response: HttpResponse): boolean => admit(rules, request, response);
    const uiHandler: EndpointOptions["ui"] = ui === "off" ? undefined : (...exchange) => this.#servePage(...exchange);
    const rpcs = countRpcs(monitoring.metrics.registry, { extensive: config.extensiveMetrics });
    const closeObserver = closedConnectionLogger(log);
    this.#server = new ApiServer({
      host: processHost,
      clientMemory: clientMemoryLimits(config),
      limits: apiOptions({
        requestBytesMax: config.requestBytesMax,
        txnOperationsMax: config.txnOperationsMax,
        progressNotifyMs: config.watchProgressIntervalMs,
        electionTimeoutMs: config.electionTimeoutMs,
        bcryptCost: config.bcryptCost,
        ...this.#tokens,
      }),
      accessed: parts.accessed,
      logAdminCall: (fields, message) => log.info(fields, message),
      certificateUser: (socket) => clientIdentity && certificateUser(socket, clientIdentity),
      serveHttp: (request, response) => serveEndpoint(this.#endpoints(uiHandler), request, response),
      httpResponseBytes: ({ url = "" }) => uiResponseBytes(url),
      admitHttp,
      observer: {
        ...rpcs,
        handled: (method, status, ms) => {
          rpcs.handled(method, status, ms);
          monitoring.handled(method, status, ms);
        },
        ...closeObserver,
      },
      streamsMax: config.concurrentStreamsMax,
      jsonCallsMax: config.jsonCallsMax,
    });
    const metricsServer = createHttpServer(
      (request, response) =>
        admitHttp(request, response) ? serveEndpoint(this.#endpoints(undefined), request, response) : undefined,
      closeObserver,
    );
    ports.metrics.accept((socket) => metricsServer.emit("connection", socket), reportRefusals(METRICS_FULL, parts));
    ports.clients.accept((socket) => this.#server.accept(socket), reportRefusals(CLIENTS_FULL, parts));
  }

  /** The client ports, in the order of --listen-client-urls. */
  get ports(): readonly number[] {
    return this.#parts.ports.clients.ports;
  }

  /** See Listeners.adopt. */
  adopt(socket: Socket): void {
    this.#parts.ports.clients.adopt(socket);
  }

  /** See ApiServer.delayHandshakes. */
  delayHandshakes(): void {
    this.#server.delayHandshakes();
  }

  /** Sets the startup step that health probes report. If `isLong` is set, calls are rejected instead of waiting. */
  reportStep(step: string, { isLong }: { readonly isLong: boolean }): void {
    this.#starting = { startupReason: `${STARTING}: ${step}` };
    if (isLong) this.#server.refuse(this.#starting.startupReason);
  }

  serve(member: ReplicatedMember): void {
    this.#member = member;
    this.#server.serve(member);
  }

  /** Accepts no new connections. Open ones stay until `close`. */
  stopListening(): void {
    const { clients, metrics } = this.#parts.ports;
    clients.stop();
    metrics.stop();
  }

  /** See ApiServer.close. */
  close(): Promise<void> {
    return this.#server.close();
  }

  #endpoints(ui: EndpointOptions["ui"]): EndpointOptions {
    const { metrics } = this.#parts.monitoring;
    return {
      member: this.#member ?? this.#starting,
      metrics: () => metrics.text(),
      countCheck: (check) => metrics.countCheck(check),
      countHealth: (isHealthy) => (isHealthy ? metrics.healthSuccess : metrics.healthFailures).inc(),
      ui,
    };
  }

  async #servePage(url: URL, request: HttpRequest, response: HttpResponse): Promise<void> {
    const member = this.#member;
    const { view } = this.#parts.monitoring;
    if (member === undefined || view === undefined) return sendStillStarting(response, this.#starting);
    const requireSignIn = ({ headers }: HttpRequest) =>
      requireUser(headers, { member, host: processHost, ...this.#tokens });
    await serveUi({ view, requireUser: requireSignIn, accessed: this.#parts.accessed }, url, { request, response });
  }
}

/** Logs the connections that this member closes. */
function closedConnectionLogger(log: Logger): Pick<ClientObserver, "failed" | "closedUnread"> {
  return {
    failed(error, client) {
      const text = stackOf(error);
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
  };
}

const CLIENTS_FULL =
  "too many client connections: refusing new ones. To allow more, raise the open file limit (ulimit -n)";
const METRICS_FULL = "too many connections to --listen-metrics-urls: refusing new ones";

/** Counts every refused connection, and logs once each time the limit is reached. */
function reportRefusals(message: string, { log, monitoring }: ApiParts): RefusalReport {
  return ({ isFirst, connectionsMax }) => {
    monitoring.metrics.refusedConnections.inc();
    if (isFirst) log.warn({ connections: connectionsMax }, message);
  };
}

/** Returns the host names that clients are expected to use for this member. */
function ownHosts({ listenClientUrls, advertiseClientUrls }: ServerConfig): readonly string[] {
  return [...listenClientUrls.map(({ host }) => host), ...advertiseClientUrls.map(hostOfUrl)];
}
