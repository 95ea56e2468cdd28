// The client's options, and their validation.
import { checkOptions, checkValue, is, isObject, type OptionRules, rule } from "../arguments.ts";
import { EndpointError } from "../endpoint.ts";
import type { TlsOptions } from "../tls/tls-options.ts";
import type { Dialer } from "./network.ts";

/** The name and password of a user, as created with `keelson user` or `client.auth.addUser`. */
export interface Credentials {
  readonly user: string;
  readonly password: string;
}

export interface ConnectionOptions {
  /**
   * The addresses of some or all members of one cluster, as `host:port`, `http://host:port` or `https://host:port`. The
   * client uses the first member that responds. An endpoint without a scheme uses TLS if `tls` is set.
   */
  readonly endpoints: readonly string[];
  /** The certificates and verification settings for TLS connections. At least one endpoint must use TLS. */
  readonly tls?: TlsOptions | undefined;
  /**
   * The user name and password for a cluster with authentication. The client authenticates on the first call, and again
   * whenever its token is rejected.
   */
  readonly credentials?: Credentials | undefined;
  /** How long to try to reach a member, in milliseconds. Default: 2000. */
  readonly dialTimeoutMs?: number | undefined;
  /**
   * The timeout of a call in milliseconds, including retries. Default: 10,000, which is long enough for a member's own
   * "request timed out" error to arrive first.
   */
  readonly requestTimeoutMs?: number | undefined;
  /** How long to wait for a response before pinging the member, in milliseconds. Default: 300. */
  readonly dialKeepAliveTimeMs?: number | undefined;
  /** How long to wait for any data after a ping before switching members, in milliseconds. Default: 500. */
  readonly dialKeepAliveTimeoutMs?: number | undefined;
  /** @internal A custom transport that replaces DNS, TCP and TLS. It cannot be combined with `tls`. */
  readonly dialer?: Dialer | undefined;
  /**
   * @internal The name that `lockHolder` reports for this client's locks. Default: host name and process id, which
   * differ between runs.
   */
  readonly holderName?: string | undefined;
}

/** The options of `new Client`. They are the same as ConnectionOptions, except that `endpoints` may be a string. */
export interface ClientOptions extends Omit<ConnectionOptions, "endpoints"> {
  /**
   * The addresses of some or all members, as an array or a comma-separated string. Each has the form `host:port`,
   * `http://host:port` or `https://host:port`.
   */
  readonly endpoints: string | readonly string[];
}

/** The name of the caller in error messages. */
const METHOD = "new Client";

const ENDPOINT = rule('"host:port" or a list of such strings', is.text.accepts);

const CLIENT_OPTIONS: OptionRules<ClientOptions> = {
  endpoints: is.anything, // each one is checked with ENDPOINT
  tls: rule("an object { ca, cert, key }", (value) => isObject(value) || typeof value === "boolean"),
  credentials: rule("an object { user, password }", isObject),
  dialTimeoutMs: is.milliseconds,
  requestTimeoutMs: is.milliseconds,
  dialKeepAliveTimeMs: is.milliseconds,
  dialKeepAliveTimeoutMs: is.milliseconds,
  dialer: { ...is.callback, isInternal: true },
  holderName: { ...is.text, isInternal: true },
};

const PEM = rule("PEM text or { file }", (value) => is.bytes.accepts(value) || (isObject(value) && "file" in value));

const TLS_OPTIONS: OptionRules<TlsOptions> = {
  ca: PEM,
  cert: PEM,
  key: PEM,
  serverName: is.text,
  insecureSkipVerify: is.plainFlag,
};

/**
 * Validates the options, and normalizes shorthands such as a bare endpoint string or `tls: true`. Throws TypeError for
 * an invalid option, and EndpointError if there is no endpoint.
 */
export function connectionOptionsOf(given: ClientOptions | ClientOptions["endpoints"] = []): ConnectionOptions {
  const options: ClientOptions =
    typeof given === "string" || Array.isArray(given) ? { endpoints: given } : (given as ClientOptions);
  checkOptions<ClientOptions>(METHOD, options, CLIENT_OPTIONS);
  const { endpoints, tls, credentials, dialer, holderName } = options;
  for (const one of [endpoints ?? []].flat()) checkValue(METHOD, "endpoints", one, ENDPOINT);
  if (!endpoints?.length)
    throw new EndpointError(`no endpoint is given; for example: ${METHOD}({ endpoints: ["127.0.0.1:2379"] })`);
  if (credentials) checkOptions(`${METHOD}: credentials`, credentials, { user: is.printable, password: is.printable });
  return {
    endpoints: typeof endpoints === "string" ? endpoints.split(",") : endpoints,
    tls: tls ? tlsOptionsOf(tls) : undefined,
    credentials,
    dialer,
    holderName,
    dialTimeoutMs: msOf(options.dialTimeoutMs),
    requestTimeoutMs: msOf(options.requestTimeoutMs),
    dialKeepAliveTimeMs: msOf(options.dialKeepAliveTimeMs),
    dialKeepAliveTimeoutMs: msOf(options.dialKeepAliveTimeoutMs),
  };
}

/** Converts a duration to a number. JavaScript callers may pass a numeric string, which `+` would concatenate. */
export function msOf(value: number | undefined): number | undefined {
  return value === undefined || value === null ? undefined : Number(value);
}

function tlsOptionsOf(tls: TlsOptions | true): TlsOptions {
  if (tls === true) return {};
  checkOptions(`${METHOD}: tls`, tls, TLS_OPTIONS);
  for (const name of ["ca", "cert", "key"] as const) {
    const source = tls[name];
    if (isObject(source) && "file" in source) checkOptions(`${METHOD}: tls.${name}`, source, { file: is.anything });
  }
  return tls;
}
