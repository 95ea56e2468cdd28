// Parsing of endpoints.

/** An invalid endpoint. The message lists the allowed forms. */
export class EndpointError extends Error {
  override readonly name = "EndpointError";
}

/** An address of one or more members. */
export interface Endpoint {
  /** The endpoint string exactly as the application passed it. */
  readonly text: string;
  /** Whether to speak TLS. */
  readonly isSecure: boolean;
  /**
   * A host name, or an IP address without brackets. A host name may resolve to several members, for example the name of
   * a headless service in Kubernetes.
   */
  readonly host: string;
  readonly port: number;
  /** host:port, with brackets around an IPv6 address. */
  readonly authority: string;
}

/** Captures the optional scheme before "://", and the remaining text. */
const SCHEME_AND_REST = /^(?:([a-z][a-z0-9+.-]*):\/\/)?(.*)$/i;
/** Captures the host, which may be an IPv6 address in brackets, and the port. A trailing slash is allowed. */
const HOST_AND_PORT = /^(\[[0-9a-f:.]+\]|[^:/\s[\]]+):(\d{1,5})\/?$/i;

/**
 * Parses `host:port`, `http://host:port` or `https://host:port`. As in etcd's clients, an endpoint without a scheme is
 * secure if the client has TLS options (`hasTls`). Throws EndpointError.
 */
export function endpointOf(text: string, { hasTls = false }: { readonly hasTls?: boolean } = {}): Endpoint {
  const [, scheme, rest = ""] = SCHEME_AND_REST.exec(text.trim()) ?? [];
  const isSecure = scheme === undefined ? hasTls : scheme.toLowerCase() === "https";
  if (scheme !== undefined && !/^https?$/i.test(scheme)) {
    throw new EndpointError(`endpoint "${text}": allowed: http:// and https://, not ${scheme}://`);
  }
  // If the text does not match, `host` is undefined.
  const [, host, digits] = HOST_AND_PORT.exec(rest) ?? [];
  const port = Number(digits);
  if (host === undefined || port < 1 || port > 65_535) {
    throw new EndpointError(`endpoint "${text}": allowed: host:port, http://host:port or https://host:port`);
  }
  const hostWithoutBrackets = host.replaceAll(/[[\]]/g, "");
  return { text, isSecure, host: hostWithoutBrackets, port, authority: `${host}:${port}` };
}

/** Returns the "host:port" part of an endpoint. Throws EndpointError if the endpoint is invalid. */
export function addressOf(text: string): string {
  return endpointOf(text).authority;
}
