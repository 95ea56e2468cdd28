// The options of `open`, and their translation to the flags of a member.

import { createHash } from "node:crypto";
import { isIP } from "node:net";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { types } from "node:util";
import { addressOf, type Credentials, type PemSource } from "../client/index.ts";
import { checkOptions, checkValue, is, isOn, type OptionRules, rule, warnOnce } from "../client/internal/index.ts";
import { type Fingerprint, type Launch, SOCKET_URL } from "./protocol.ts";
import { newTemporaryPath } from "./run/index.ts";

/** `open` also takes a `file:` URL for each `Path`. */
export interface OpenOptions<Path = string> {
  /** The data directory. Default: a temporary one, which is removed when the member stops. */
  readonly dir?: Path | undefined;
  /** Attaches to the member that runs in `dir`, or starts one that other programs can attach to. Default: false. */
  readonly shared?: boolean | undefined;
  /** Frees this program's locks and elections when its process has ended, instead of after their TTL. Default: `shared`. */
  readonly releaseOnExit?: boolean | undefined;
  /** A backup with which an empty `dir` begins. If `dir` has data, it is ignored with a warning. */
  readonly restoreFrom?: Path | undefined;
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

type Flags = Record<string, string>;

const WORD = rule("a string that is not empty", (value) => typeof value === "string" && value !== "");
const PATH = rule("a string that is not empty, or a file: URL", (value) => WORD.accepts(value) || isFileUrl(value));
const RECORD = rule("a plain object", (value) => Object.prototype.toString.call(value) === "[object Object]");
const FLAG_VALUE = rule("a string", (value) => ["string", "number", "bigint", "boolean"].includes(typeof value));
const RULES: OptionRules<OpenOptions> = {
  dir: PATH,
  shared: is.plainFlag,
  releaseOnExit: is.plainFlag,
  restoreFrom: PATH,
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

/** A flag or the heap's limit, as a word of a message. */
const SETTING = /(?<![^\s(])(?:--([a-z-]+)(?![\w/])|NODE_OPTIONS=--max-old-space-size)/g;

/** No operator reads a log file. */
const DEFAULT_FLAGS: Flags = { "log-level": "warn", "log-format": "console" };
/** Nor does one compact the history. A program that names a retention gets all of that history. */
const COMPACTION_FLAGS: Flags = { "auto-compaction-retention": "1h", "auto-compaction-under-pressure": "true" };

/** A slow turn of a member without peers causes no election, and is normal on a busy machine. */
const ALONE_FLAGS: Flags = { "warning-apply-duration": "24h" };

/** Warns of doubtful options. Throws TypeError or EndpointError for those that are invalid or contradict each other. */
export function prepareLaunch(unchecked: OpenOptions<string | URL>): Launch {
  const options = checkAndNormalize(unchecked);
  const { dir, heapMb, restoreFrom } = options;
  const { flags: security, secrets } = securityOf(options);
  const flags = flagsOf(options, security);
  return {
    flags: Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    dir: dir === undefined ? newTemporaryPath() : path.resolve(dir),
    isTemporary: dir === undefined,
    readsLogReports: true,
    isAlone: options.cluster === undefined,
    secrets,
    heapMb: heapMb && Number(heapMb),
    restoreFrom: restoreFrom && path.resolve(restoreFrom),
    shared: isOn(options.shared) ? fingerprintOf(options, flags) : undefined,
  };
}

function flagsOf(options: OpenOptions, security: Flags): Flags {
  const given = givenFlags(options);
  const own: Flags = { name: options.name ?? "default", ...security };
  const { "listen-peer-urls": peerUrl = SOCKET_URL, ...cluster } = clusterFlags(options, given);
  for (const flag of Object.keys(given)) {
    const option = OPTION_OF_FLAG.get(flag);
    if (Object.hasOwn(own, flag) || option === "cluster" || option === "dir")
      throw invalid(`the flag ${flag} conflicts with the option ${option}; set only the option`);
  }
  const defaults = {
    ...DEFAULT_FLAGS,
    ...(!("auto-compaction-retention" in given) && COMPACTION_FLAGS),
    ...(options.cluster === undefined && !("experimental-warning-apply-duration" in given) && ALONE_FLAGS),
    "initial-cluster-state": (options.secret ?? options.tls) === undefined ? "new" : "auto",
    "listen-peer-urls": peerUrl,
    "listen-client-urls": SOCKET_URL,
  };
  return { ...defaults, ...given, ...own, ...cluster };
}

/** Defaults are left out, because they may differ between releases. So are certificates, which are renewed. */
function fingerprintOf(options: OpenOptions, flags: Flags): Fingerprint {
  const hashOf = (...parts: readonly unknown[]) => createHash("sha256").update(JSON.stringify(parts)).digest("hex");
  const { cluster, name, secret, heapMb, restoreFrom } = options;
  return {
    cluster: hashOf(flags["initial-cluster"]?.split(",").sort(), cluster && name, secret),
    others: hashOf(Object.entries(givenFlags(options)).sort(), Number(heapMb), restoreFrom),
  };
}

/**
 * Replaces the settings that a member's message names by the options that stand for them. The message may quote the
 * `given` paths and values, or their parent directories. Those stay as they are, even "/srv/my --name".
 */
export function inTermsOfOptions(message: string, given: readonly string[]): string {
  const names = given.flatMap((text) => text.split("/")).filter((name) => name.search(SETTING) > 0);
  const isQuoted = (at: number): boolean =>
    names.some((name) => message.slice(Math.max(0, at - name.length + 1), at + name.length).includes(name));
  return message
    .replaceAll(SETTING, (text, flag: string | undefined, at: number) => {
      const option = flag === undefined ? "heapMb" : OPTION_OF_FLAG.get(flag);
      return option === undefined || isQuoted(at) ? text : `\`${option}\``;
    })
    .replace("`cluster` and `cluster`", "`cluster`") // it stands for two flags
    .replace(/^--listen-peer-urls: /, ""); // the program hasn't set it, as a rule
}

/** The path of a `file:` URL. Any other value stays as it is, for its check. */
export function pathOf(file: string | URL): string {
  return isFileUrl(file) ? fileURLToPath(file.href) : (file as string);
}

/** Not by `instanceof`: a test runner or a bundler may have its own class. */
function isFileUrl(value: unknown): value is URL {
  return typeof value === "object" && value !== null && "href" in value && String(value.href).startsWith("file:");
}

/** Checks the options, drops those that are null, and replaces URLs by paths. */
function checkAndNormalize(given: OpenOptions<string | URL>): OpenOptions {
  checkOptions("open", given, RULES);
  const options: OpenOptions<string | URL> = withoutAbsent(given);
  const { dir, restoreFrom, shared, cluster, secret, tls } = options;
  if (dir === undefined && isOn(shared)) throw invalid("shared needs dir, by which the programs find their member");
  if (dir === undefined && "dir" in given)
    warnOnce(`open: dir is ${given.dir}, so the data is deleted at the end`, () => "; give a path, or leave dir out");
  if (tls !== undefined) checkOptions("open: tls", tls, { ca: is.anything, cert: is.anything, key: is.anything });
  if (cluster === undefined && (secret ?? tls) !== undefined)
    throw invalid(
      `${secret === undefined ? "tls" : "secret"} protects the connections between members, so it needs cluster`,
    );
  return { ...options, dir: dir && pathOf(dir), restoreFrom: restoreFrom && pathOf(restoreFrom) };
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
  const hostname = URL.parse(own)?.hostname ?? "";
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

/** The member reads secrets from files. Those that the options give as text get their option's name. */
function securityOf({ secret, tls }: OpenOptions): { readonly flags: Flags; readonly secrets: Flags } {
  const sources = {
    ...(secret !== undefined && { "peer-secret-file": secret }),
    ...(tls && { "peer-trusted-ca-file": tls.ca, "peer-cert-file": tls.cert, "peer-key-file": tls.key }),
  };
  const flags: Flags = {};
  const secrets: Flags = {};
  for (const [flag, source] of Object.entries(sources)) {
    const option = OPTION_OF_FLAG.get(flag) ?? flag;
    if (typeof source === "string" || types.isUint8Array(source)) {
      secrets[`<${option}>`] = Buffer.from(source).toString();
      flags[flag] = `<${option}>`;
    } else if (source?.file) {
      flags[flag] = path.resolve(String(source.file));
    } else {
      throw invalid(`${option} must be text in PEM format, or { file }`);
    }
  }
  return { flags, secrets };
}

function withoutAbsent<T extends object>(record: T): Partial<T> {
  return Object.fromEntries(
    Object.entries(record).filter(([, value]) => value !== undefined && value !== null),
  ) as Partial<T>;
}

function invalid(problem: string): TypeError {
  return new TypeError(`open: ${problem}`);
}
