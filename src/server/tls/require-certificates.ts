// Rejects settings that would listen for TLS without a certificate, or that require certificates without TLS.
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { TlsSettings } from "../config/tls-flags.ts";
import { isSecure, type ParsedUrl } from "../config/values.ts";
import { isExposed } from "./security-warnings.ts";

/** etcd's wording. */
const NO_CERTIFICATE = "client TLS key/cert (--cert-file, --key-file) must be provided";

/** Throws ServerConfigError if an https:// or unixs:// listen URL has no certificate, or no URL could check one. */
export function requireCertificates(config: ServerConfig): void {
  const { clients, peers } = config.security;
  const clientUrl = config.listenClientUrls.find(isSecure);
  if (clientUrl !== undefined && !hasCertificate(clients))
    throw new ServerConfigError(
      `cannot listen on ${clientUrl.url} (--listen-client-urls): ${NO_CERTIFICATE} for client url, or --auto-tls`,
    );
  const metricsUrl = config.listenMetricsUrls.find(isSecure);
  if (metricsUrl !== undefined && !hasCertificate(clients))
    throw new ServerConfigError(
      `cannot listen on ${metricsUrl.url} (--listen-metrics-urls): ${NO_CERTIFICATE} for metrics secure url, or --auto-tls`,
    );
  const peerUrl = config.listenPeerUrls.find(isSecure);
  if (peerUrl !== undefined && !hasCertificate(peers))
    throw new ServerConfigError(
      `--listen-peer-urls: cannot listen on ${peerUrl.url} for peers: there is no certificate; set --peer-cert-file and --peer-key-file, or --peer-auto-tls`,
    );
  // Without --client-cert-auth, the CA may be meant only for the metrics port.
  const protectsOnlyMetrics = metricsUrl !== undefined && config.security.clientIdentity === undefined;
  if (!protectsOnlyMetrics) requireTlsListener(clients, config.listenClientUrls);
  if (config.security.peerSecretFile === undefined) requireTlsListener(peers, config.listenPeerUrls);
}

/**
 * Rejects a side that requires certificates, but would admit other machines without ever asking for one. A plain
 * listener beside a TLS listener only causes a warning, because a running cluster needs both while it changes to TLS.
 */
function requireTlsListener({ side, requiresCertificate }: TlsSettings, urls: readonly ParsedUrl[]): void {
  const exposed = urls.find(isExposed);
  if (!requiresCertificate || exposed === undefined || urls.some(isSecure)) return;
  const prefix = side === "peer" ? "peer-" : "";
  const alternative = side === "peer" ? ", set --peer-secret-file," : ",";
  throw new ServerConfigError(
    `--${prefix}client-cert-auth or --${prefix}trusted-ca-file requires certificates, but --listen-${side}-urls has no https:// URL, so ${exposed.url} would admit everyone; listen on https://${alternative} or remove those settings`,
  );
}

function hasCertificate({ certificate, selfSigned }: TlsSettings): boolean {
  return certificate !== undefined || selfSigned !== undefined;
}
