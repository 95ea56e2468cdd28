// Rejects settings that would listen for TLS without a certificate.
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { TlsSettings } from "../config/tls-flags.ts";
import { isSecure } from "../config/values.ts";

/** etcd's wording. */
const NO_CERTIFICATE = "client TLS key/cert (--cert-file, --key-file) must be provided";

/** Throws ServerConfigError if an https:// or unixs:// listen URL has no certificate. */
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
}

function hasCertificate({ certificate, selfSigned }: TlsSettings): boolean {
  return certificate !== undefined || selfSigned !== undefined;
}
