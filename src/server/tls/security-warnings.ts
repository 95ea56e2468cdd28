// Warnings about settings that leave a port unprotected. They are logged at every start.
import type { ServerConfig } from "../config/server-config.ts";
import { isSecure, type ParsedUrl } from "../config/values.ts";

type Settings = Pick<ServerConfig, "listenClientUrls" | "listenPeerUrls" | "security">;

/** Returns a one-line warning with advice for each weakness. */
export function securityWarnings({ listenClientUrls, listenPeerUrls, security }: Settings): readonly string[] {
  const { clients, peers, peerSecretFile, allowsInsecurePeers } = security;
  const isAuthenticated = (endpoint: ParsedUrl): boolean =>
    peerSecretFile !== undefined || (isSecure(endpoint) && peers.requiresCertificate);
  const unauthenticated = listenPeerUrls
    .filter((endpoint) => isExposed(endpoint) && !isAuthenticated(endpoint))
    .map(({ url }) => url);
  const plain = listenClientUrls.filter((endpoint) => isExposed(endpoint) && !isSecure(endpoint)).map(({ url }) => url);
  return [
    ...(unauthenticated.length > 0
      ? [
          `anyone who can reach ${unauthenticated.join(", ")} can read and change all data as a member of the cluster: set --peer-secret-file, or use https:// with --peer-trusted-ca-file`,
        ]
      : []),
    ...(allowsInsecurePeers
      ? ["--peer-allow-insecure accepts peers without TLS or the secret: remove it when all members have them"]
      : []),
    ...(plain.length > 0 && clients.certificate !== undefined
      ? [
          `client connections to ${plain.join(", ")} are neither encrypted nor verified, although a certificate is configured: use https://`,
        ]
      : []),
  ];
}

/** Whether other machines can reach the URL. */
export function isExposed({ host, socketFile }: ParsedUrl): boolean {
  return socketFile === undefined && host !== "localhost" && host !== "::1" && !host.startsWith("127.");
}
