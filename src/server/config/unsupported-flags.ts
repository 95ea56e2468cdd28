// etcd's flags that Keelson does not support, and what happens to each: renamed, ignored with a warning, or refused.
import { type FlagName, flagKindOf, isFlagName } from "./flags.ts";
import { parseBool } from "./values.ts";

/**
 * How an unsupported flag is handled:
 * - `renamed`: the flag is an older name of a supported flag.
 * - `ignored`: the flag only causes a warning, because clients see no difference, or Keelson gives a stronger guarantee
 *   (for example, it always syncs).
 * - `refused`: ignoring the flag could change the membership, lose data, or weaken access control. `harmless` lists the
 *   values that disable the feature and are accepted, as is "false" for a boolean flag.
 */
export type UnsupportedFlag =
  | { readonly handling: "renamed"; readonly to: FlagName }
  | { readonly handling: "ignored"; readonly why: string; readonly isSwitch?: boolean }
  | {
      readonly handling: "refused";
      readonly why: string;
      readonly harmless: readonly string[];
      /** If this flag is also given, the old one is ignored instead of refused. */
      readonly replacedBy?: FlagName;
      readonly isSwitch?: boolean;
    };

const NO_V2 = "there is no v2 API";
const NO_TRACING = "there is no tracing";
const ROTATION = "rotate the log with an external tool";
const ALL_COMPARED = "--corrupt-check-time compares all data";
const DISCOVERY = "discovery is not supported; list the members in --initial-cluster";

const refused = (why: string, harmless: readonly string[] = [""]): UnsupportedFlag => ({
  handling: "refused",
  why,
  harmless,
});
const replaced = (by: FlagName): UnsupportedFlag => ({
  handling: "refused",
  why: `use --${by}`,
  harmless: [""],
  replacedBy: by,
});
const ignored = (why: string): UnsupportedFlag => ({ handling: "ignored", why });
const ignoredSwitch = (why: string): UnsupportedFlag => ({ handling: "ignored", why, isSwitch: true });
const renamed = (to: FlagName): UnsupportedFlag => ({ handling: "renamed", to });

export const UNSUPPORTED_FLAGS: ReadonlyMap<string, UnsupportedFlag> = new Map<string, UnsupportedFlag>([
  ["ca-file", replaced("trusted-ca-file")],
  ["peer-ca-file", replaced("peer-trusted-ca-file")],
  ["client-cert-file", ignored("the JSON gateway runs in-process and needs no client certificate")],
  ["client-key-file", ignored("the JSON gateway runs in-process and needs no client certificate")],
  ["experimental-peer-skip-client-san-verification", renamed("peer-skip-client-san-verification")],
  ["discovery", refused(DISCOVERY)],
  ["discovery-fallback", refused(DISCOVERY, ["", "proxy", "exit"])],
  ["discovery-proxy", refused(DISCOVERY)],
  ["discovery-srv", refused(DISCOVERY)],
  ["discovery-srv-name", refused(DISCOVERY)],
  ["discovery-token", refused(DISCOVERY)],
  ["discovery-endpoints", refused(DISCOVERY)],
  ["proxy", refused("a member can't be a proxy", ["", "off"])],
  ["log-output", renamed("log-outputs")],
  ["experimental-corrupt-check-time", renamed("corrupt-check-time")],
  ["experimental-watch-progress-notify-interval", renamed("watch-progress-notify-interval")],
  ["experimental-warning-apply-duration", renamed("warning-apply-duration")],
  ["experimental-max-learners", renamed("max-learners")],
  ["experimental-bootstrap-defrag-threshold-megabytes", renamed("bootstrap-defrag-threshold-megabytes")],
  ...allIgnored(ignored, {
    [DISCOVERY]: [
      ...["dial-timeout", "request-timeout", "keepalive-time", "keepalive-timeout"].map((name) => `discovery-${name}`),
      ...["cert", "key", "cacert", "user", "password"].map((name) => `discovery-${name}`),
    ],
    "there is no proxy mode": ["failure-wait", "refresh-interval", "dial-timeout", "write-timeout", "read-timeout"].map(
      (name) => `proxy-${name}`,
    ),
    [NO_V2]: ["v2-deprecation", "experimental-enable-v2v3"],
    [NO_TRACING]: ["address", "service-name", "instance-id", "sampling-rate"].flatMap((name) => [
      `distributed-tracing-${name}`,
      `experimental-distributed-tracing-${name}`,
    ]),
    [ROTATION]: ["log-rotation-config-json"],
    [ALL_COMPARED]: ["compact-hash-check-time", "experimental-compact-hash-check-time"],
    "compaction batches are sized automatically": [
      "compaction-batch-limit",
      "experimental-compaction-batch-limit",
      "compaction-sleep-interval",
      "experimental-compaction-sleep-interval",
    ],
    "slow event loop iterations are logged instead of slow requests (--warning-apply-duration)": [
      "warning-unary-request-duration",
      "experimental-warning-unary-request-duration",
    ],
    "client pings are not limited": ["grpc-keepalive-min-time"],
    "TCP keepalive detects lost connections": ["grpc-keepalive-interval", "grpc-keepalive-timeout"],
    "heartbeats detect lost peer connections": ["raft-read-timeout", "raft-write-timeout"],
    "use --log-format": ["logger"],
    "--log-level applies to all packages": ["log-package-levels"],
    "two snapshots are always kept": ["max-snapshots"],
    "log files are removed when they are no longer needed": ["max-wals"],
    "commit batches are sized automatically": ["backend-batch-interval", "backend-batch-limit"],
    "the store is not bbolt": ["backend-bbolt-freelist-type", "experimental-backend-bbolt-freelist-type"],
    "the log keeps entries for lagging followers": [
      "snapshot-catchup-entries",
      "experimental-snapshot-catchup-entries",
      "experimental-snapshot-catch-up-entries", // in etcd's files
    ],
    "the cluster has one version, and no downgrades": ["downgrade-check-time", "experimental-downgrade-check-time"],
  }),
  ...allIgnored(ignoredSwitch, {
    [DISCOVERY]: ["discovery-insecure-transport", "discovery-insecure-skip-tls-verify"],
    [NO_V2]: ["enable-v2"],
    [NO_TRACING]: ["enable-distributed-tracing", "experimental-enable-distributed-tracing"],
    [ROTATION]: ["enable-log-rotation"],
    [ALL_COMPARED]: ["experimental-compact-hash-check-enabled"],
    "writes are always synced to disk": ["unsafe-no-fsync", "experimental-unsafe-no-fsync"],
    "there are no Go profiles; start Node with --cpu-prof": ["enable-pprof"],
    "members always compare their data when they start": [
      "initial-corrupt-check",
      "experimental-initial-corrupt-check",
    ],
    "leases are always checkpointed": [
      "experimental-enable-lease-checkpoint",
      "experimental-enable-lease-checkpoint-persist",
    ],
    "a single member elects itself immediately; others wait for the election timeout": [
      "initial-election-tick-advance",
    ],
    "use --log-level=debug": ["debug"],
    "members serve clients while they defragment": ["experimental-stop-grpc-service-on-defrag"],
    "the keys are always in memory; to prevent swapping, set MemorySwapMax=0 in the service file": [
      "memory-mlock",
      "experimental-memory-mlock",
    ],
    "transactions don't copy what they read": ["experimental-txn-mode-write-with-shared-buffer"],
    "two processes can't share a port": ["socket-reuse-port"],
    "Node always sets SO_REUSEADDR": ["socket-reuse-address"],
    "the flag is obsolete": [
      "next-cluster-version-compatible",
      "cluster-active-size",
      "cluster-remove-delay",
      "cluster-sync-interval",
      "config",
      "force",
      "max-result-buffer",
      "max-retry-attempts",
      "peer-heartbeat-interval",
      "peer-election-timeout",
      "retry-interval",
      "snapshot",
      "v",
      "vv",
    ],
  }),
]);

/**
 * Values that etcd treats as "use the default". They come from templates with an unset variable, and from tools that
 * write every field.
 */
const DEFAULT_SPELLINGS: ReadonlyMap<string, RegExp> = new Map<FlagName, RegExp>([
  ["advertise-client-urls", /^$/],
  ["auth-token", /^$/],
  ["auto-compaction-mode", /^$/],
  ["auto-compaction-retention", /^$/],
  ["log-level", /^$/],
  ["metrics", /^$/],
  ["bcrypt-cost", /^0$/],
  ["self-signed-cert-validity", /^0$/],
  ["watch-progress-notify-interval", /^0(ns|ms|s|m|h)?$/],
]);

/** Whether this value stands for the flag's default. */
export function asksForDefault(name: string, text: string): boolean {
  return DEFAULT_SPELLINGS.get(name)?.test(text) === true;
}

/** The name of a flag after etcd renamed it; other names are unchanged. */
export function currentNameOf(name: string): string {
  const unsupported = UNSUPPORTED_FLAGS.get(name);
  return unsupported?.handling === "renamed" ? unsupported.to : name;
}

/** Whether `--name` alone means true. */
export function isSwitch(name: string): boolean {
  if (isFlagName(name)) return flagKindOf(name) === "switch";
  const unsupported = UNSUPPORTED_FLAGS.get(name);
  return unsupported?.handling === "renamed" ? isSwitch(unsupported.to) : unsupported?.isSwitch === true;
}

/** Whether this value leaves the feature off. */
export function disablesFeature(flag: Extract<UnsupportedFlag, { handling: "refused" }>, text: string): boolean {
  return flag.harmless.includes(text) || (flag.isSwitch === true && parseBool(text) === false);
}

/** Expands flags that are grouped by reason to one row per flag. */
function allIgnored(
  row: (why: string) => UnsupportedFlag,
  names: Readonly<Record<string, readonly string[]>>,
): readonly (readonly [string, UnsupportedFlag])[] {
  return Object.entries(names).flatMap(([why, flags]) => flags.map((name) => [name, row(why)] as const));
}
