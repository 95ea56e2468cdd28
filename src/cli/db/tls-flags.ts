// etcdctl's TLS flags, and their conversion to the client's options.
import { InvalidArgumentError, Option } from "commander";
import type { ConnectionOptions, TlsOptions, TlsOptionsError } from "../../client/index.ts";
import { ConfigError } from "../flags.ts";

export interface TlsFlags {
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly insecureSkipTlsVerify: boolean;
  /** If false, endpoints without a scheme also use TLS. */
  readonly insecureTransport: boolean;
  /** The name that members' certificates must be valid for. Default: their endpoints' hosts. */
  readonly serverName?: string | undefined;
}

/** Creates the TLS options. `getEnv` looks up their defaults, such as ETCDCTL_CACERT. */
export function tlsOptions(getEnv: (name: string) => string | undefined): readonly Option[] {
  const fileOption = (flag: string, description: string): Option => {
    const name = flag.slice(2);
    return new Option(`${flag} <file>`, description).default(getEnv(`ETCDCTL_${name.toUpperCase()}`));
  };
  return [
    fileOption("--cacert", "CA certificate for verifying members"),
    fileOption("--cert", "client certificate for mutual TLS"),
    fileOption("--key", "private key of --cert"),
    new Option("--insecure-skip-tls-verify [boolean]", "do not verify server certificates")
      .argParser(parseBoolean)
      .default(getEnv("ETCDCTL_INSECURE_SKIP_TLS_VERIFY") === "true"),
    new Option("--insecure-transport [boolean]", "if false, use TLS unless an endpoint starts with http://")
      .argParser(parseBoolean)
      .default(getEnv("ETCDCTL_INSECURE_TRANSPORT") !== "false")
      .hideHelp(),
  ];
}

/** The TLS options for a client of `endpoints`. */
export function tlsFor(endpoints: readonly string[], flags: TlsFlags): Pick<ConnectionOptions, "tls"> {
  const { cacert, cert, key, insecureSkipTlsVerify, insecureTransport, serverName } = flags;
  // An empty value counts as unset, so it can override a variable.
  const file = (path = ""): TlsOptions["ca"] => (path === "" ? undefined : { file: path });
  const files = { ca: file(cacert), cert: file(cert), key: file(key) };
  const wantsTls = Object.values(files).some((one) => one !== undefined) || !insecureTransport;
  // As in etcdctl, --insecure-skip-tls-verify alone doesn't turn TLS on.
  if (!wantsTls && !endpoints.some((endpoint) => /^https:/i.test(endpoint.trim()))) return {};
  // As in etcdctl, http:// overrides certificates, which often come from the environment.
  if (endpoints.every((endpoint) => /^http:\/\//i.test(endpoint.trim()))) return {};
  return { tls: { ...files, serverName, insecureSkipVerify: insecureSkipTlsVerify } };
}

/** The client's error, with the name of the flag instead of the option. */
export function flagError(error: TlsOptionsError): ConfigError {
  return new ConfigError(`--${error.option === "ca" ? "cacert" : error.option}: ${error.problem}`);
}

export function parseBoolean(text: string): boolean {
  if (text === "true" || text === "false") return text === "true";
  throw new InvalidArgumentError("Allowed: true, false.");
}
