// The flags for TLS, and for the identity of peers: etcd's names and meanings. docs/operate/security.md shows how they
// work together.
import type { SecureVersion } from "node:tls";
import type * as z from "zod";
import { opensslCiphers } from "../tls/cipher-suites.ts";
import { ServerConfigError } from "./config-error.ts";
import { booleanValue, choiceValue, integerValue, listValue, textValue, valueParser } from "./values.ts";

const option = <Value extends z.ZodType>(value: Value, fallback: string, help: string) =>
  ({ group: "security", value, default: fallback, help }) as const;
const fileFlag = (help: string) => option(textValue(), "", help);
const listFlag = (help: string) => option(listValue(), "", help);
const switchFlag = (help: string) => ({ ...option(booleanValue(), "false", help), kind: "switch" as const });

const VERSIONS: ReadonlyMap<string, SecureVersion> = new Map([
  ["TLS1.2", "TLSv1.2"],
  ["TLS1.3", "TLSv1.3"],
]);
const version = () => valueParser([...VERSIONS.keys()].join(", "), (name) => VERSIONS.get(name || "TLS1.3"));

const cipherSuites = () =>
  valueParser(
    "names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas; none with RC4 or 3DES",
    (value) => opensslCiphers(listValue().parse(value)),
  );

export const TLS_FLAGS = {
  "cert-file": fileFlag("server certificate and chain for client connections, in PEM format"),
  "key-file": fileFlag("private key of --cert-file"),
  "trusted-ca-file": fileFlag("CA certificates for verifying clients; if set, every client must present a certificate"),
  "client-cert-auth": switchFlag("require client certificates signed by a CA in --trusted-ca-file"),
  "client-crl-file": fileFlag("revocation list for client certificates"),
  "client-cert-allowed-cn": listFlag("accept only client certificates with one of these common names"),
  "client-cert-allowed-hostname": listFlag("accept only client certificates for one of these host names"),
  "client-cert-identity": option(
    choiceValue(["cn", "uri", "dns"]),
    "cn",
    "client certificate field that contains the user name: cn for the common name, or uri or dns for the first subject alternative name (SAN) of that type",
  ),
  "auto-tls": switchFlag("create a self-signed certificate for the client ports"),
  "peer-cert-file": fileFlag("certificate for incoming and outgoing peer connections"),
  "peer-key-file": fileFlag("private key of --peer-cert-file"),
  "peer-client-cert-file": fileFlag("separate certificate for outgoing peer connections"),
  "peer-client-key-file": fileFlag("private key of --peer-client-cert-file"),
  "peer-trusted-ca-file": fileFlag(
    "CA certificates for verifying peers; if set, every peer must present a certificate",
  ),
  "peer-client-cert-auth": switchFlag("require peer certificates signed by a CA in --peer-trusted-ca-file"),
  "peer-crl-file": fileFlag("revocation list for peer certificates"),
  "peer-cert-allowed-cn": listFlag("accept only peer certificates with one of these common names"),
  "peer-cert-allowed-hostname": listFlag("accept only peer certificates for one of these host names"),
  "peer-skip-client-san-verification": switchFlag(
    "accept a peer even if its certificate does not list the address that it connects from",
  ),
  "peer-auto-tls": switchFlag("create a self-signed certificate for the peer ports"),
  "peer-secret-file": fileFlag("file with a shared secret that members use to authenticate each other"),
  "peer-allow-insecure": switchFlag(
    "also accept peers without TLS or the shared secret; use this while you enable either on a running cluster",
  ),
  "self-signed-cert-validity": option(
    integerValue({ from: 1, to: 100, unit: "years" }),
    "1",
    "validity of self-signed certificates in years",
  ),
  "cipher-suites": option(
    cipherSuites(),
    "",
    "comma-separated TLS cipher suites, using the same Go names as etcd; default: a built-in list of strong suites",
  ),
  "tls-min-version": option(version(), "TLS1.2", "minimum TLS version"),
  "tls-max-version": option(version(), "", "maximum TLS version; default: TLS1.3"),
} as const;

type TlsFlagValues = { readonly [Name in keyof typeof TLS_FLAGS]: z.output<(typeof TLS_FLAGS)[Name]["value"]> };

/** A certificate and its private key, as files. */
export interface KeyPairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** TLS on one side of a member: on its client ports, or between peers. */
export interface TlsSettings {
  /** "client" or "peer"; for messages. */
  readonly side: "client" | "peer";
  /** If undefined, this side can listen with TLS only by using a self-signed certificate. */
  readonly certificate: KeyPairFiles | undefined;
  /** If set, the member generates its own certificate, and does not verify the servers that it connects to. */
  readonly selfSigned: { readonly years: number } | undefined;
  /** The certificate for outgoing connections, if it differs from `certificate`. */
  readonly callingCertificate: KeyPairFiles | undefined;
  /** If undefined, Node's default CAs are trusted. */
  readonly caFile: string | undefined;
  readonly crlFile: string | undefined;
  /** Whether incoming connections must present a certificate signed by the CA. */
  readonly requiresCertificate: boolean;
  /** An empty list allows every common name. */
  readonly allowedCommonNames: readonly string[];
  /** An empty list allows every host name. */
  readonly allowedHostnames: readonly string[];
  /** Whether the certificate of an incoming connection must list the connection's source address. */
  readonly checksCallerAddress: boolean;
  readonly ciphers: string;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
}

export interface SecuritySettings {
  readonly clients: TlsSettings;
  readonly peers: TlsSettings;
  /** The client certificate field that contains the user name. Undefined without --client-cert-auth. */
  readonly clientIdentity: "cn" | "uri" | "dns" | undefined;
  readonly peerSecretFile: string | undefined;
  /** Contents that stand in for the files of these names, so that a secret needn't be written to disk. */
  readonly inMemory?: ReadonlyMap<string, Buffer>;
  /** Peers without TLS or the secret are accepted, too. */
  readonly allowsInsecurePeers: boolean;
}

/** Throws ServerConfigError for flags that contradict each other. */
export function securityOf(values: TlsFlagValues): SecuritySettings {
  const { "tls-min-version": minVersion, "tls-max-version": maxVersion } = values;
  if (minVersion > maxVersion) throw new ServerConfigError("--tls-min-version is higher than --tls-max-version");
  const common = { ciphers: values["cipher-suites"], minVersion, maxVersion };
  const selfSigned = { years: values["self-signed-cert-validity"] };
  const [clientPair, peerPair] = [
    keyPairOf(values, "cert-file", "key-file"),
    keyPairOf(values, "peer-cert-file", "peer-key-file"),
  ];
  const clients: TlsSettings = {
    ...common,
    side: "client",
    certificate: clientPair,
    selfSigned: values["auto-tls"] && clientPair === undefined ? selfSigned : undefined,
    callingCertificate: undefined,
    caFile: values["trusted-ca-file"] || undefined,
    crlFile: values["client-crl-file"] || undefined,
    requiresCertificate: values["client-cert-auth"] || values["trusted-ca-file"] !== "",
    allowedCommonNames: values["client-cert-allowed-cn"],
    allowedHostnames: values["client-cert-allowed-hostname"],
    checksCallerAddress: false,
  };
  const peers: TlsSettings = {
    ...common,
    side: "peer",
    certificate: peerPair,
    selfSigned: values["peer-auto-tls"] && peerPair === undefined ? selfSigned : undefined,
    callingCertificate: keyPairOf(values, "peer-client-cert-file", "peer-client-key-file"),
    caFile: values["peer-trusted-ca-file"] || undefined,
    crlFile: values["peer-crl-file"] || undefined,
    requiresCertificate: values["peer-client-cert-auth"] || values["peer-trusted-ca-file"] !== "",
    allowedCommonNames: values["peer-cert-allowed-cn"],
    allowedHostnames: values["peer-cert-allowed-hostname"],
    checksCallerAddress: !values["peer-skip-client-san-verification"],
  };
  for (const side of [clients, peers]) requireConsistentTls(side);
  return {
    clients,
    peers,
    clientIdentity: values["client-cert-auth"] ? values["client-cert-identity"] : undefined,
    peerSecretFile: values["peer-secret-file"] || undefined,
    allowsInsecurePeers: values["peer-allow-insecure"],
  };
}

function keyPairOf(
  values: TlsFlagValues,
  certificate: "cert-file" | "peer-cert-file" | "peer-client-cert-file",
  key: "key-file" | "peer-key-file" | "peer-client-key-file",
): KeyPairFiles | undefined {
  const [certFile, keyFile] = [values[certificate], values[key]];
  if ((certFile === "") !== (keyFile === ""))
    throw new ServerConfigError(`--${certificate} and --${key} must be set together`);
  return certFile === "" ? undefined : { certFile, keyFile };
}

function requireConsistentTls(settings: TlsSettings): void {
  const { side, caFile, requiresCertificate, crlFile, allowedCommonNames, allowedHostnames } = settings;
  const prefix = side === "peer" ? "peer-" : "";
  // Without a CA of its own, Node would accept the certificates that public CAs have issued to anyone.
  if (requiresCertificate && caFile === undefined)
    throw new ServerConfigError(`--${prefix}client-cert-auth needs --${prefix}trusted-ca-file`);
  if (allowedCommonNames.length > 0 && allowedHostnames.length > 0)
    throw new ServerConfigError(`--${side}-cert-allowed-cn and --${side}-cert-allowed-hostname are mutually exclusive`);
  const isRestricted = crlFile !== undefined || allowedCommonNames.length + allowedHostnames.length > 0;
  if (isRestricted && !requiresCertificate)
    throw new ServerConfigError(
      `--${side}-crl-file and --${side}-cert-allowed-... need --${prefix}trusted-ca-file: without it, no certificate is checked`,
    );
}
