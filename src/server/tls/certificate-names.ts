// Extracts names from the verified certificate of a TLS peer.
import type { X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import { altNamesOfType, parseCertificate } from "../../platform/pki/index.ts";

/** The subject's common name. Of several, Go and etcd use the last one. */
export function commonNameOf(certificate: X509Certificate): string | undefined {
  const name: string | string[] | undefined = certificate.toLegacyObject().subject?.CN;
  return Array.isArray(name) ? name.at(-1) : name;
}

/** The client certificate field that holds the user name: the common name, or the first URI or DNS SAN. */
export type UserName = "cn" | "uri" | "dns";

/** Cached per connection: parsing a certificate costs more than most calls. */
const namesBySocket = new WeakMap<TLSSocket, Readonly<Record<UserName, string | undefined>>>();

/**
 * Returns the user name in a client's certificate. Returns undefined if the client presented no trusted certificate, or
 * if the field is missing. `socket` is the socket passed to ApiServer.accept, or `request.socket`.
 */
export function certificateUser(socket: Duplex, name: UserName): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  const x509 = namesBySocket.has(socket) ? undefined : socket.getPeerX509Certificate();
  if (x509 !== undefined) {
    const certificate = parseCertificate(x509);
    const [uri, dns] = [altNamesOfType(certificate, "uri")[0], altNamesOfType(certificate, "dns")[0]];
    namesBySocket.set(socket, { cn: commonNameOf(x509), uri, dns });
  }
  return namesBySocket.get(socket)?.[name] || undefined;
}
