// The configuration of a member: all settings parsed and checked against each other, with etcd's defaults.
import * as z from "zod";
import { parseDurationMs } from "../../base/index.ts";
import type { JwtOptions } from "../../db/api/index.ts";
import type { AutoCompaction, MemberConfig } from "../../db/member/index.ts";
import { jwtOptionsOf } from "./auth-flags.ts";
import { ServerConfigError } from "./config-error.ts";
import { readFeatureGates } from "./feature-gates.ts";
import { FLAG_NAMES, FLAGS, type FlagName, type FlagValues } from "./flags.ts";
import { type GatheredSettings, quoted, type Setting } from "./setting.ts";
import { gatherSettings } from "./sources.ts";
import { suspiciousValues } from "./suspicious-values.ts";
import { type SecuritySettings, securityOf } from "./tls-flags.ts";
import { advertisedUrls, type InitialMember, isSecure, type ParsedUrl } from "./values.ts";

/** Times in ms, sizes in bytes. */
export interface ServerConfig extends Omit<MemberConfig, "memory" | "replicaLimits"> {
  readonly dataDir: string;
  /** If undefined, the WAL is stored in the data directory. */
  readonly walDir: string | undefined;
  /**
   * Whether a single-member cluster can grow when more initial members are configured (start/growth.ts). No flag sets
   * it.
   */
  readonly growsFromOne?: boolean;
  readonly listenPeerUrls: readonly ParsedUrl[];
  readonly listenClientUrls: readonly ParsedUrl[];
  readonly listenMetricsUrls: readonly ParsedUrl[];
  readonly initialAdvertisePeerUrls: readonly string[];
  /** The source address of connections to peers. If it is undefined, the system chooses. */
  readonly peerLocalAddress?: string | undefined;
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterState: "new" | "existing" | "auto";
  /** --initial-cluster-token was given. */
  readonly isTokenExplicit?: boolean;
  /** --auto-compaction-under-pressure=if-new was given, and is not merely the default. */
  readonly asksIfNew?: boolean;
  /** --initial-root-password-file */
  readonly rootPasswordFile?: string | undefined;
  /** Whether lease TTLs keep counting down while the member is stopped. Only for an embedded member without ports. */
  readonly carriesLeases?: boolean;
  /** Suppresses the startup warning about a data volume that is too small for the quota. */
  readonly skipsVolumeWarning?: boolean;
  /** The number of quarantined directories to keep (--max-moved-aside), or undefined to keep all. */
  readonly movedAsideMax?: number | undefined;
  readonly forceNewCluster: boolean;
  readonly forceDespiteLeader?: boolean;
  /** Whether the member starts although a recovery has replaced its cluster (db/join/split.ts). */
  readonly startDespiteSuccessor?: boolean;
  readonly txnOperationsMax: number;
  /** Per connection. */
  readonly concurrentStreamsMax: number;
  /**
   * The limit on concurrent JSON gateway calls across all clients. As in etcd, --max-concurrent-streams sets it. It is
   * unlimited by default, because one client could otherwise exhaust it.
   */
  readonly jsonCallsMax: number;
  readonly watchProgressIntervalMs: number;
  /** Whether the API is served as JSON. */
  readonly jsonGateway: boolean;
  /** The access mode of the web UI. */
  readonly ui: FlagValues["ui"];
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];
  readonly extensiveMetrics: boolean;
  readonly logLevel: FlagValues["log-level"];
  readonly logOutputs: readonly string[];
  readonly logFormat: FlagValues["log-format"];
  /** The destination of the access log, or an empty string to disable it. */
  readonly accessLog: string;
  readonly security: SecuritySettings;
  /** If undefined, simple tokens are used. */
  readonly jwt: JwtOptions | undefined;
  /** The idle time after which a simple token expires. If undefined, tokens never expire. */
  readonly tokenTtlMs: number | undefined;
  readonly bcryptCost: number;
}

export interface LoadedConfig {
  readonly config: ServerConfig;
  /** One line each: an ignored or suspicious setting, and why. */
  readonly warnings: readonly string[];
}

const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;
/** etcd's meaning of --auth-token-ttl=0. */
const ETCD_TOKEN_TTL_MS = 300_000;
/** The largest number that HTTP/2 can announce. */
const STREAMS_MAX = 2 ** 32 - 1;

/**
 * The configuration from a command line (without the program's name), an environment and a file. Flags override
 * variables, and variables override the file. Throws ServerConfigError: one line with the setting, its value, and what
 * is allowed.
 */
export function loadConfig(
  words: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): LoadedConfig {
  const gathered = gatherSettings(words, environment);
  const values = parseValues(gathered);
  requireConsistentFlags(values);
  const warnings = values["pre-vote"] ? [] : ["--pre-vote=false is ignored: elections always begin with a pre-vote"];
  const gates = readFeatureGates(values["feature-gates"], values["initial-advertise-peer-urls"]);
  return {
    config: { ...configOf(values, gathered), peerLocalAddress: gates.peerLocalAddress },
    warnings: [...gathered.warnings, ...suspiciousValues(gathered.settings, values), ...warnings, ...gates.warnings],
  };
}

function parseValues({ settings }: GatheredSettings): FlagValues {
  const schema = z.object(Object.fromEntries(FLAG_NAMES.map((name) => [name, FLAGS[name].value])));
  const texts = Object.fromEntries(FLAG_NAMES.map((name) => [name, settings.get(name)?.text ?? FLAGS[name].default]));
  const parsed = schema.safeParse(texts, { jitless: true }); // compiling the schema takes longer than using it once
  // The schema is built from the same table as FlagValues.
  if (parsed.success) return parsed.data as unknown as FlagValues;
  const [issue] = parsed.error.issues;
  const name = String(issue?.path[0]);
  throw invalidValueError(name, settings.get(name), issue?.message ?? "");
}

function invalidValueError(name: string, setting: Setting | undefined, allowed: string) {
  const from = setting === undefined || setting.source === `--${name}` ? "" : ` (${setting.source})`;
  return new ServerConfigError(`--${name} is ${quoted(setting?.text ?? "")}${from}; allowed: ${allowed}`);
}

function requireConsistentFlags(values: FlagValues): void {
  const { "heartbeat-interval": heartbeat, "election-timeout": election } = values;
  if (election < 5 * heartbeat)
    throw new ServerConfigError(
      `--election-timeout is ${election} ms; allowed: at least 5 times --heartbeat-interval (${heartbeat} ms)`,
    );
  if (values["initial-cluster-state"] === "auto" && !canAuthenticatePeers(values))
    throw new ServerConfigError(
      "--initial-cluster-state=auto requires peer authentication, because peers join automatically: set --peer-secret-file, or use https:// peer URLs with --peer-cert-file and --peer-trusted-ca-file",
    );
}

/** Self-signed certificates do not count, because they authenticate no one. */
function canAuthenticatePeers(values: FlagValues): boolean {
  const hasCertificate = values["peer-cert-file"] !== "" && values["peer-trusted-ca-file"] !== "";
  return values["peer-secret-file"] !== "" || (hasCertificate && values["initial-advertise-peer-urls"].every(isSecure));
}

function configOf(values: FlagValues, gathered: GatheredSettings): ServerConfig {
  const peerUrls = values["initial-advertise-peer-urls"].map(({ url }) => url);
  const initialCluster = initialClusterOf(values, gathered, peerUrls);
  const quota = values["quota-backend-bytes"];
  const autoCompaction = autoCompactionOf(values, gathered);
  const retainsAllHistory = autoCompaction.mode === "off" && gathered.settings.has("auto-compaction-retention");
  const isPressureFlagExplicit = gathered.settings.has("auto-compaction-under-pressure");
  return {
    name: values.name,
    dataDir: values["data-dir"] || `${values.name}.etcd`,
    walDir: values["wal-dir"] || undefined,
    snapshotCount: values["snapshot-count"] || Number(FLAGS["snapshot-count"].default),
    ...(values["max-log-bytes"] > 0 && { logBytesMax: values["max-log-bytes"] }),
    heartbeatIntervalMs: values["heartbeat-interval"],
    electionTimeoutMs: values["election-timeout"],
    firstElectionWaitMs: values["first-election-wait"] < 0 ? undefined : values["first-election-wait"],
    listenPeerUrls: values["listen-peer-urls"],
    listenClientUrls: listenClientUrlsOf(values),
    listenMetricsUrls: values["listen-metrics-urls"],
    initialAdvertisePeerUrls: peerUrls,
    advertiseClientUrls: clientUrlsOf(values, gathered),
    initialCluster,
    initialClusterState: values["initial-cluster-state"],
    isAlone: initialCluster.length === 1 && values["initial-cluster-state"] === "new",
    initialClusterToken: values["initial-cluster-token"],
    isTokenExplicit: gathered.settings.has("initial-cluster-token"),
    clusterSize: values["cluster-size"] || undefined,
    movedAsideMax: values["max-moved-aside"] < 0 ? undefined : values["max-moved-aside"],
    forceNewCluster: values["force-new-cluster"],
    forceDespiteLeader: values["force-new-cluster-despite-leader"],
    startDespiteSuccessor: values["start-despite-successor"],
    strictReconfigCheck: values["strict-reconfig-check"],
    learnersMax: values["max-learners"],
    corruptCheckMs: values["corrupt-check-time"],
    quotaBytes: quota < 0 ? Number.POSITIVE_INFINITY : quota || DEFAULT_QUOTA_BYTES,
    autoCompaction,
    compactionUnderPressure:
      retainsAllHistory && !isPressureFlagExplicit ? "off" : values["auto-compaction-under-pressure"],
    asksIfNew: isPressureFlagExplicit && values["auto-compaction-under-pressure"] === "if-new",
    retainsAllHistory,
    endsSpaceAlarm: values["initial-cluster-state"] === "auto",
    startDefragmentBytesMin: values["bootstrap-defrag-threshold-megabytes"] * 1024 ** 2,
    txnOperationsMax: values["max-txn-ops"],
    requestBytesMax: values["max-request-bytes"],
    concurrentStreamsMax: values["max-concurrent-streams"] || STREAMS_MAX,
    jsonCallsMax:
      (gathered.settings.has("max-concurrent-streams") && values["max-concurrent-streams"]) || Number.POSITIVE_INFINITY,
    watchProgressIntervalMs: values["watch-progress-notify-interval"],
    warningApplyMs: values["warning-apply-duration"],
    jsonGateway: values["enable-grpc-gateway"],
    ui: values.ui,
    cors: values.cors,
    hostWhitelist: values["host-whitelist"],
    extensiveMetrics: values.metrics === "extensive",
    logLevel: values["log-level"],
    logOutputs: values["log-outputs"],
    logFormat: values["log-format"],
    accessLog: values["access-log"],
    security: securityOf(values),
    jwt: jwtOptionsOf(values["auth-token"]),
    tokenTtlMs: gathered.settings.has("auth-token-ttl")
      ? values["auth-token-ttl"] * 1000 || ETCD_TOKEN_TTL_MS
      : undefined,
    bcryptCost: values["bcrypt-cost"],
    rootPasswordFile: values["initial-root-password-file"] || undefined,
  };
}

/** etcd can separate gRPC from HTTP; here each address serves both, and the same address may be given to both flags. */
function listenClientUrlsOf(values: FlagValues): readonly ParsedUrl[] {
  const { "listen-client-urls": all, "listen-client-http-urls": forHttp } = values;
  return [...all, ...forHttp.filter(({ url }) => all.every((known) => known.url !== url))];
}

/** A member that listens on all addresses can't know which of them its clients can reach. */
function clientUrlsOf(values: FlagValues, { settings }: GatheredSettings): readonly string[] {
  const name: FlagName = "advertise-client-urls";
  const setting = settings.get(name);
  if (setting !== undefined) {
    const parsed = advertisedUrls("clients").safeParse(setting.text);
    if (parsed.success) return parsed.data.map(({ url }) => url);
    throw invalidValueError(name, setting, parsed.error.issues[0]?.message ?? "");
  }
  const wildcard = values["listen-client-urls"].find(({ host }) => host === "0.0.0.0" || host === "::");
  if (wildcard !== undefined)
    throw new ServerConfigError(`--advertise-client-urls is required when --listen-client-urls has ${wildcard.url}`);
  return values["listen-client-urls"].map(({ url }) => url).sort();
}

/** Defaults to this member only. The list is validated further at the member's first startup. */
function initialClusterOf(
  values: FlagValues,
  { settings }: GatheredSettings,
  peerUrls: readonly string[],
): readonly InitialMember[] {
  const members = values["initial-cluster"];
  // Only members that were added to a running cluster may lack a name.
  if (values["initial-cluster-state"] !== "existing" && members.some(({ name }) => name === ""))
    throw invalidValueError("initial-cluster", settings.get("initial-cluster"), "a name for each URL of a new cluster");
  return members.length === 0 ? [{ name: values.name, peerUrls }] : members;
}

/** In periodic mode, a plain number is in hours. */
function autoCompactionOf(values: FlagValues, { settings }: GatheredSettings): AutoCompaction {
  const { "auto-compaction-mode": mode, "auto-compaction-retention": retention } = values;
  const count = /^\d+$/.test(retention) ? Number(retention) : undefined;
  if (count === 0) return { mode: "off" };
  const periodMs = count === undefined ? parseDurationMs(retention) : count * 3_600_000;
  if (mode === "revision" && count !== undefined) return { mode, revisions: count };
  if (mode === "periodic" && periodMs === 0) return { mode: "off" };
  if (mode === "periodic" && periodMs !== undefined) return { mode, periodMs };
  const allowed = mode === "revision" ? "a number of revisions" : "a number of hours, or a duration such as 5m";
  throw invalidValueError(
    "auto-compaction-retention",
    settings.get("auto-compaction-retention"),
    `${allowed} (${mode})`,
  );
}
