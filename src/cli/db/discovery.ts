// Discovery of a cluster's members by the SRV records of a domain, as in etcdctl.
import { resolveSrv } from "node:dns/promises";
import { Option } from "commander";
import { messageOf } from "../../base/index.ts";
import { ConfigError } from "../flags.ts";
import { parseBoolean } from "./tls-flags.ts";

export interface DiscoveryFlags {
  /** The domain. */
  readonly discoverySrv?: string;
  /** Distinguishes several clusters of one domain. */
  readonly discoverySrvName?: string;
  /** If true, members without TLS are included, and certificates are verified against host names, not the domain. */
  readonly insecureDiscovery: boolean;
}

export interface DiscoveryResult {
  readonly endpoints: readonly string[];
  /**
   * The name that members' certificates must be valid for. If undefined, each member's host name is used, which a
   * forged DNS response could control.
   */
  readonly serverName: string | undefined;
}

type Resolve = (name: string) => Promise<readonly { readonly name: string; readonly port: number }[]>;

/** Creates the discovery options. `getEnv` looks up their defaults, such as ETCDCTL_DISCOVERY_SRV. */
export function discoveryOptions(getEnv: (name: string) => string | undefined): readonly Option[] {
  return [
    new Option("--discovery-srv <domain>", "discover members from the DNS SRV records of this domain").default(
      getEnv("ETCDCTL_DISCOVERY_SRV"),
    ),
    new Option("--discovery-srv-name <name>", "cluster name used as a suffix in the SRV service name").default(
      getEnv("ETCDCTL_DISCOVERY_SRV_NAME"),
    ),
    new Option(
      "--insecure-discovery [boolean]",
      "if false, use only discovered members that have a TLS certificate for the domain",
    )
      .argParser(parseBoolean)
      .default(getEnv("ETCDCTL_INSECURE_DISCOVERY") !== "false"),
  ].map((option) => option.hideHelp());
}

/** Looks up the endpoints. Returns undefined if no domain is set, and throws ConfigError if no member is found. */
export async function discover(
  { discoverySrv: domain = "", discoverySrvName: name = "", insecureDiscovery }: DiscoveryFlags,
  resolve: Resolve = resolveSrv,
): Promise<DiscoveryResult | undefined> {
  if (domain === "") return undefined;
  const suffix = name === "" ? "" : `-${name}`;
  const services = [
    { scheme: "https", service: `_etcd-client-ssl${suffix}._tcp.${domain}` },
    ...(insecureDiscovery ? [{ scheme: "http", service: `_etcd-client${suffix}._tcp.${domain}` }] : []),
  ];
  const answers = await Promise.allSettled(services.map(({ service }) => resolve(service)));
  const endpoints = answers.flatMap((answer, index) =>
    answer.status === "rejected"
      ? []
      : answer.value.map(({ name: host, port }) => `${services[index]?.scheme}://${host}:${port}`),
  );
  if (endpoints.length > 0) return { endpoints, serverName: insecureDiscovery ? undefined : domain };
  const reasons = answers.map((answer, index) =>
    answer.status === "rejected" ? messageOf(answer.reason) : `no records for ${services[index]?.service}`,
  );
  throw new ConfigError(`--discovery-srv ${domain}: no member found: ${reasons.join("; ")}`);
}
