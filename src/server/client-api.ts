// What a member serves on its client ports and on --listen-metrics-urls.

import { stackOf } from "../base/index.ts";
import {
  type AccessEvent,
  type ApiOptions,
  ApiServer,
  type ClientObserver,
  createHttpServer,
  type HttpRequest,
  type HttpResponse,
  requireUser,
  TokenExpiry,
  tryJwtKeys,
} from "../db/api/index.ts";
import { ServerConfigError } from "./config/config-error.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { admit, type EndpointOptions, sendNotYet, serveEndpoint } from "./http/endpoints.ts";
import type { StartingMember } from "./http/health.ts";
import type { Logger } from "./log/log.ts";
import type { ReplicatedMember } from "./member/replicated-member.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";
import { countRpcs } from "./metrics/rpc-metrics.ts";
import type { Listeners, RefusalReport } from "./ports/listeners.ts";
import { memoryBudget } from "./process/memory-limit.ts";
import { processHost } from "./process-host.ts";
import { certificateUser } from "./tls/index.ts";
import type { Activity } from "./ui/activity.ts";
import type { ClusterView } from "./ui/cluster-view.ts";
import type { Recorder } from "./ui/recorder.ts";
import { serveUi } from "./ui/serve-ui.ts";

const STARTING = "the member is starting";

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
}

/** A member that has finished starting. */
interface ServedMember {
  readonly member: ReplicatedMember;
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

/**
 * The services on the client ports, and the endpoints on them and on --listen-metrics-urls. It exists before its member does, so that probes are
 * answered during the start. Calls wait for `serve`.
 */
export class ClientApi {
  readonly #parts: ApiParts;
  readonly #server: ApiServer;
  readonly #tokens: Pick<ApiOptions, "jwt" | "tokenExpiry">;
  #starting: StartingMember = { startupReason: STARTING };
  #served: ServedMember | undefined;

  constructor(parts: ApiParts) {
    const { config, ports, metrics, log } = parts;
    const { cors, jsonGateway, ui, jwt, tokenTtlMs: ttlMs } = config;
    const { clientIdentity } = config.security;
    this.#parts = parts;
    this.#tokens = { jwt, tokenExpiry: ttlMs === undefined ? undefined : new TokenExpiry({ ttlMs }) };
    const rules = { cors, hosts: config.hostWhitelist, ownHosts: ownHosts(config), jsonGateway, ui };
    const admitHttp = (request: HttpRequest, response: HttpResponse): boolean => admit(rules, request, response);
    const page: EndpointOptions["ui"] = ui === "off" ? undefined : (...exchange) => this.#servePage(...exchange);
    const rpcs = countRpcs(metrics.registry, { extensive: config.extensiveMetrics });
    const closed = reportClosed(log);
    const sharedBytes = Math.max(memoryBudget().bufferBytes, 2 * config.requestBytesMax);
    this.#server = new ApiServer({
      host: processHost,
      clientMemory: { sharedBytes, bytesMax: 2 * sharedBytes },
      limits: {
        requestBytesMax: config.requestBytesMax,
        txnOperationsMax: config.txnOperationsMax,
        progressNotifyMs: config.watchProgressIntervalMs,
        leaseTtlSecondsMin: Math.ceil((1.5 * config.electionTimeoutMs) / 1000),
        streamsWithoutLeaderMs: 3 * config.electionTimeoutMs,
        bcryptCost: config.bcryptCost,
        ...this.#tokens,
      },
      accessed: parts.accessed,
      certificateUser: (socket) => clientIdentity && certificateUser(socket, clientIdentity),
      serveHttp: (request, response) => serveEndpoint(this.#endpoints(page), request, response),
      admitHttp,
      observer: {
        ...rpcs,
        handled: (method, status, ms) => {
          rpcs.handled(method, status, ms);
          if (status === 0) this.#served?.activity.handled(method, ms);
          this.#served?.recorder.called(method, status, ms);
        },
        ...closed,
      },
      streamsMax: config.concurrentStreamsMax,
      jsonCallsMax: config.jsonCallsMax,
    });
    const onlyEndpoints = createHttpServer(
      (request, response) =>
        admitHttp(request, response) ? serveEndpoint(this.#endpoints(undefined), request, response) : undefined,
      closed,
    );
    ports.metrics.accept((socket) => onlyEndpoints.emit("connection", socket), reportRefusals(METRICS_FULL, parts));
    ports.clients.accept((socket) => this.#server.accept(socket), reportRefusals(CLIENTS_FULL, parts));
  }

  /** See ApiServer.delayHandshakes. */
  delayHandshakes(): void {
    this.#server.delayHandshakes();
  }

  /** Sets the step of the start that the probes report. If it `isLong`, calls are refused with it instead of waiting. */
  reportStep(step: string, { isLong }: { readonly isLong: boolean }): void {
    this.#starting = { startupReason: `${STARTING}: ${step}` };
    if (isLong) this.#server.refuse(this.#starting.startupReason);
  }

  serve(served: ServedMember): void {
    this.#served = served;
    this.#server.serve(served.member);
  }

  /** See ApiServer.close. */
  close(options: { readonly graceMs: number }): Promise<void> {
    return this.#server.close(options);
  }

  #endpoints(ui: EndpointOptions["ui"]): EndpointOptions {
    const { metrics } = this.#parts;
    return {
      member: this.#served?.member ?? this.#starting,
      metrics: () => metrics.text(),
      countCheck: (check) => metrics.countCheck(check),
      countHealth: (isHealthy) => (isHealthy ? metrics.healthSuccess : metrics.healthFailures).inc(),
      ui,
    };
  }

  async #servePage(url: URL, request: HttpRequest, response: HttpResponse): Promise<void> {
    if (this.#served === undefined) return sendNotYet(response, this.#starting);
    const { member, view } = this.#served;
    const requireSignIn = ({ headers }: HttpRequest) =>
      requireUser(headers, { member, host: processHost, ...this.#tokens });
    await serveUi({ view, requireUser: requireSignIn, accessed: this.#parts.accessed }, url, { request, response });
  }
}

/** Logs the connections that this member closes. */
function reportClosed(log: Logger): Pick<ClientObserver, "failed" | "closedUnread" | "closedUnfinished"> {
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
