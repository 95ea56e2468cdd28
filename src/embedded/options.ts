// The options of `open`, and their translation to the flags of a member.
import { randomBytes } from "node:crypto";
import { isIP } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { addressOf, type Credentials, type PemSource } from "../client/index.ts";
import { checkOptions, checkValue, is, type OptionRules, rule } from "../client/internal/index.ts";
import type { PrivateDirectory } from "./protocol.ts";

export interface OpenOptions {
  /** The data directory. Default: a temporary one, which is removed when the member stops. */
  readonly dir?: string | undefined;
  /** This member's name in `cluster`. */
  readonly name?: string | undefined;
  /** The peer addresses of all members, as `host:port` by name. Default: the member is alone, and opens no port. */
  readonly cluster?: Readonly<Record<string, string>> | undefined;
  /** A secret of at least 32 characters, by which the members recognize each other. It doesn't encrypt. */
  readonly secret?: string | undefined;
  /** TLS between the members. Each needs a certificate from `ca` for its address. */
  readonly tls?: { readonly ca: PemSource; readonly cert: PemSource; readonly key: PemSource } | undefined;
  /** Flags of `keelson serve`, without their dashes. */
  readonly flags?: Readonly<Record<string, string>> | undefined;
  /** The limit of the member's heap in MiB. Default: Node's. */
  readonly heapMb?: number | undefined;
  /** For a cluster with authentication. */
  readonly credentials?: Credentials | undefined;
}

/** Everything that the start of a member's process needs. */
export interface Launch {
  /** Every user of the machine can read them, so they hold no secret. */
  readonly flags: readonly string[];
  readonly directory: PrivateDirectory;
  /** The socket for the owner's client. */
  readonly socket: string;
  readonly heapMb: number | undefined;
}

type Flags = Record<string, string>;

const WORD = rule("a string that is not empty", (value) => typeof value === "string" && value !== "");
const RECORD = rule("a plain object", (value) => Object.prototype.toString.call(value) === "[object Object]");
const FLAG_VALUE = rule("a string", (value) => ["string", "number", "bigint", "boolean"].includes(typeof value));
const RULES: OptionRules<OpenOptions> = {
  dir: WORD,
  name: WORD,
  cluster: RECORD,
  secret: WORD,
  tls: RECORD,
  flags: RECORD,
  heapMb: rule("a whole number of at least 64", (value) => is.integer.accepts(value) && Number(value) >= 64),
  credentials: RECORD,
};

/** The flags that options stand for. */
const OPTION_OF_FLAG: ReadonlyMap<string, string> = new Map([
  ["data-dir", "dir"],
  ["name", "name"],
  ["initial-cluster", "cluster"],
  ["initial-advertise-peer-urls", "cluster"],
  ["peer-secret-file", "secret"],
  ["peer-trusted-ca-file", "tls.ca"],
  ["peer-cert-file", "tls.cert"],
  ["peer-key-file", "tls.key"],
]);

/** No operator reads a log file. */
const DEFAULT_FLAGS: Flags = { "log-level": "warn", "log-format": "console" };
/** Nor does one compact the history. A program that names a retention gets all of that history. */
const COMPACTION_FLAGS: Flags = { "auto-compaction-retention": "1h", "auto-compaction-under-pressure": "true" };

/** The path of a socket has at most 103 bytes on macOS, and stands in a list of URLs. */
const USABLE_TMPDIR = /^\/[\w./+@-]{0,64}$/;

/** Throws TypeError or EndpointError for options that are invalid or contradict each other. */
export function launchOf(unchecked: OpenOptions): Launch {
  const options = checked(unchecked);
  const parent = USABLE_TMPDIR.test(tmpdir()) ? tmpdir() : "/tmp";
  const home = path.join(parent, `keelson-${randomBytes(8).toString("hex")}`);
  const socket = path.join(home, "client.sock");
  const given = givenFlags(options);
  const { flags: security, files } = securityOf(options, home);
  const own: Flags = {
    "data-dir": options.dir ?? path.join(home, "data"),
    name: options.name ?? "default",
    ...security,
  };
  const { "listen-peer-urls": peerUrl = `unix://${home}/peer.sock`, ...cluster } = clusterFlags(options, given);
  for (const flag of Object.keys(given)) {
    if (Object.hasOwn(own, flag) || OPTION_OF_FLAG.get(flag) === "cluster")
      throw invalid(`the flag ${flag} conflicts with the option ${OPTION_OF_FLAG.get(flag)}; set only the option`);
  }
  // If the program opens client ports, the member advertises only those.
  const socketFlag = "listen-client-urls" in given ? "listen-client-http-urls" : "listen-client-urls";
  const sockets = { [socketFlag]: `unix://${socket},${given[socketFlag] ?? ""}` };
  const start = { "initial-cluster-state": (options.secret ?? options.tls) === undefined ? "new" : "auto" };
  const defaults = { ...DEFAULT_FLAGS, ...(!("auto-compaction-retention" in given) && COMPACTION_FLAGS), ...start };
  const flags = { ...defaults, "listen-peer-urls": peerUrl, ...given, ...own, ...cluster, ...sockets };
  return {
    flags: Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    directory: { path: home, files },
    socket,
    heapMb: options.heapMb && Number(options.heapMb),
  };
}

/** Replaces the flags in a member's message by the options that stand for them. */
export function inTermsOfOptions(message: string): string {
  return message
    .replace("NODE_OPTIONS=--max-old-space-size", "`heapMb`")
    .replace("--listen-peer-urls: cannot listen", "cannot listen")
    .replaceAll(/--([a-z-]+)/g, (text, flag) => (OPTION_OF_FLAG.has(flag) ? `\`${OPTION_OF_FLAG.get(flag)}\`` : text));
}

/** Checks the options, and drops those that are null. */
function checked(given: OpenOptions): OpenOptions {
  checkOptions("open", given, RULES);
  const options: OpenOptions = withoutAbsent(given);
  const { cluster, secret, tls } = options;
  if (tls !== undefined) checkOptions("open: tls", tls, { ca: is.anything, cert: is.anything, key: is.anything });
  if (cluster === undefined && (secret ?? tls) !== undefined)
    throw invalid(
      `${secret === undefined ? "tls" : "secret"} protects the connections between members, so it needs cluster`,
    );
  return options;
}

function givenFlags({ flags = {} }: OpenOptions): Flags {
  const given: Flags = {};
  for (const [flag, value] of Object.entries(withoutAbsent(flags))) {
    checkValue("open", `the flag ${flag}`, value, FLAG_VALUE);
    given[flag.replace(/^--?/, "")] = String(value);
  }
  if ("config-file" in given) throw invalid("the options would override config-file; put its settings into flags");
  return given;
}

function clusterFlags({ name, cluster, tls }: OpenOptions, given: Flags): Flags {
  if (cluster === undefined) return {};
  const isSecure = tls !== undefined || "peer-cert-file" in given || given["peer-auto-tls"] === "true";
  const urls = new Map(Object.entries(cluster).map(([member, address]) => [member, urlOf(member, address, isSecure)]));
  const own = name === undefined ? undefined : urls.get(name);
  if (own === undefined)
    throw invalid(`name is ${JSON.stringify(name)}; allowed: a member of cluster (${[...urls.keys()].join(", ")})`);
  // A host name may not resolve yet, or to another address than the one that peers reach.
  const { hostname } = new URL(own);
  const isAddress = hostname === "localhost" || hostname.startsWith("[") || isIP(hostname) !== 0;
  return {
    "listen-peer-urls": isAddress ? own : own.replace(/\/\/[^:]+/, "//0.0.0.0"),
    "initial-advertise-peer-urls": own,
    "initial-cluster": [...urls].map(([member, url]) => `${member}=${url}`).join(),
  };
}

function urlOf(member: string, address: string, isSecure: boolean): string {
  if (!/^[^\s,=]+$/.test(member))
    throw invalid(`the name ${JSON.stringify(member)} in cluster must be one word, without "," and "="`);
  checkValue("open", `cluster.${member}`, address, WORD);
  if (isSecure && /^http:/i.test(address)) throw invalid(`cluster.${member} begins with http://, but tls is set`);
  return `${isSecure || /^https:/i.test(address) ? "https" : "http"}://${addressOf(address)}`;
}

/** The member reads secrets from files. Those that the options give as text go into the private directory. */
function securityOf({ secret, tls }: OpenOptions, home: string): { readonly flags: Flags; readonly files: Flags } {
  const sources = {
    ...(secret !== undefined && { "peer-secret-file": secret }),
    ...(tls && { "peer-trusted-ca-file": tls.ca, "peer-cert-file": tls.cert, "peer-key-file": tls.key }),
  };
  const flags: Flags = {};
  const files: Flags = {};
  for (const [flag, source] of Object.entries(sources)) {
    const option = OPTION_OF_FLAG.get(flag) ?? flag;
    if (typeof source === "string" || source instanceof Uint8Array) {
      files[option] = Buffer.from(source).toString();
      flags[flag] = path.join(home, option);
    } else if (source?.file) {
      flags[flag] = source.file;
    } else {
      throw invalid(`${option} must be text in PEM format, or { file }`);
    }
  }
  return { flags, files };
}

function withoutAbsent<T extends object>(record: T): Partial<T> {
  return Object.fromEntries(
    Object.entries(record).filter(([, value]) => value !== undefined && value !== null),
  ) as Partial<T>;
}

function invalid(problem: string): TypeError {
  return new TypeError(`open: ${problem}`);
}
