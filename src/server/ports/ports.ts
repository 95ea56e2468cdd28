// The client ports and the metrics ports.
import type { ServerConfig } from "../config/server-config.ts";
import type { Logger } from "../log/log.ts";
import type { Security } from "../tls/index.ts";
import { withIpv6Listeners } from "./dual-stack.ts";
import { Listeners } from "./listeners.ts";

/** The ports for clients, and those of --listen-metrics-urls. */
export interface ClientPorts {
  readonly clients: Listeners;
  readonly metrics: Listeners;
}

/** Metrics connections use the same file descriptor budget as clients (listeners.ts). */
const METRICS_CONNECTIONS_MAX = 32;

/** Throws ServerConfigError if a port cannot be opened. */
export async function openPorts(
  config: ServerConfig,
  { clients: tls }: Security,
  resources: AsyncDisposableStack,
  log: Pick<Logger, "warn">,
): Promise<ClientPorts> {
  const clientUrls = await withIpv6Listeners(config.listenClientUrls, log);
  const clients = await Listeners.open(clientUrls, "listen-client-urls", { tls });
  resources.defer(() => clients.close());
  const metrics = await Listeners.open(await withIpv6Listeners(config.listenMetricsUrls, log), "listen-metrics-urls", {
    tls,
    protocols: ["http/1.1"],
    connectionsMax: METRICS_CONNECTIONS_MAX,
  });
  resources.defer(() => metrics.close());
  return { clients, metrics };
}
