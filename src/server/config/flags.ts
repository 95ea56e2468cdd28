// The flags of a member: etcd's names, defaults and meanings. etcd's unsupported flags are in unsupported-flags.ts.
import type * as z from "zod";
import { AUTH_FLAGS } from "./auth-flags.ts";
import { TLS_FLAGS } from "./tls-flags.ts";
import {
  advertisedUrls,
  booleanValue,
  choiceValue,
  durationValue,
  initialCluster,
  integerValue,
  listenUrls,
  listValue,
  onOffOrIfNew,
  quotaValue,
  textValue,
  wordValue,
} from "./values.ts";

interface Flag<Value extends z.ZodType> {
  readonly group: "member" | "cluster" | "limits" | "http" | "security" | "log";
  readonly value: Value;
  /** The value, as text, when the flag is not given. */
  readonly default: string;
  readonly help: string;
  /** A switch alone means true. A duration is a number of nanoseconds where a file has no unit. */
  readonly kind?: "switch" | "duration";
}

const flag = <Value extends z.ZodType>(
  group: Flag<Value>["group"],
  value: Value,
  fallback: string,
  help: string,
): Flag<Value> => ({ group, value, default: fallback, help });

const booleanFlag = (
  group: Flag<ReturnType<typeof booleanValue>>["group"],
  fallback: "true" | "false",
  help: string,
) => ({
  ...flag(group, booleanValue(), fallback, help),
  kind: "switch" as const,
});

const durationFlag = (
  group: Flag<ReturnType<typeof durationValue>>["group"],
  fallback: string,
  { help, fromMs = 0 }: { readonly help: string; readonly fromMs?: number },
) => ({ ...flag(group, durationValue({ from: fromMs }), fallback, help), kind: "duration" as const });

/** All supported flags, by their names without dashes. */
export const FLAGS = {
  name: flag("member", wordValue(), "default", 'name of this member; default: "default"'),
  "data-dir": flag("member", textValue(), "", "data directory; default: NAME.etcd"),
  "wal-dir": flag("member", textValue(), "", "directory for the write-ahead log, to put it on another disk"),
  "snapshot-count": flag(
    "member",
    integerValue({ from: 0, to: 1e9 }),
    "10000",
    "entries to apply before the log is snapshotted",
  ),
  "heartbeat-interval": flag(
    "member",
    integerValue({ from: 1, to: 50_000, unit: "ms" }),
    "100",
    "heartbeat interval in ms",
  ),
  "election-timeout": flag(
    "member",
    integerValue({ from: 5, to: 50_000, unit: "ms" }),
    "1000",
    "election timeout in ms",
  ),
  "first-election-wait": flag(
    "member",
    integerValue({ from: -1, to: 500_000, unit: "ms" }),
    "-1",
    "with auto: time in ms that a restarted member waits for all voters before the first election; a shorter wait risks losing writes if a disk was rolled back; -1: ten election timeouts",
  ),
  "pre-vote": booleanFlag("member", "true", "check that an election can be won before starting it; false is ignored"),
  "listen-peer-urls": flag("member", listenUrls("peers"), "http://localhost:2380", "URLs to listen on for peers"),
  "listen-client-urls": flag("member", listenUrls("clients"), "http://localhost:2379", "URLs to listen on for clients"),
  "listen-client-http-urls": flag(
    "member",
    listenUrls("clients", { optional: true }),
    "",
    "additional URLs to listen on for clients; like all of them, they serve gRPC and HTTP",
  ),
  "listen-metrics-urls": flag(
    "http",
    listenUrls("clients", { optional: true }),
    "",
    "additional URLs for /metrics and /health",
  ),
  "initial-advertise-peer-urls": flag(
    "cluster",
    advertisedUrls("peers"),
    "http://localhost:2380",
    "this member's peer URLs, as the other members reach them",
  ),
  "advertise-client-urls": flag("cluster", textValue(), "", "this member's client URLs; default: those it listens on"),
  "initial-cluster": flag(
    "cluster",
    initialCluster(),
    "",
    "initial members, as NAME=PEER_URL,...; default: this member only",
  ),
  "initial-cluster-state": flag(
    "cluster",
    choiceValue(["new", "existing", "auto"]),
    "new",
    "new; existing, to join after member add; or auto, to begin, join or replace a lost member by itself",
  ),
  "initial-cluster-token": flag("cluster", textValue(), "etcd-cluster", "distinguishes clusters with the same URLs"),
  "force-new-cluster": booleanFlag(
    "cluster",
    "false",
    "make this member the only one of its cluster, with all its data; for a cluster that lost its majority for good",
  ),
  "force-new-cluster-despite-leader": booleanFlag(
    "cluster",
    "false",
    "apply --force-new-cluster even if the old cluster still answers with a leader",
  ),
  "cluster-size": flag(
    "cluster",
    integerValue({ from: 0, to: 1000 }),
    "0",
    "intended number of voters: remove a dead one, and keep a removed member out, while this many answer; default: no limit",
  ),
  "max-moved-aside": flag(
    "cluster",
    integerValue({ from: -1, to: 1000 }),
    "-1",
    "directories to keep of those that repairs and moves put aside; a forked one and the newest damaged one always stay; -1: all",
  ),
  "strict-reconfig-check": booleanFlag("cluster", "true", "reject member changes that could lose the quorum"),
  "feature-gates": flag(
    "cluster",
    textValue(),
    "",
    "SetMemberLocalAddr=true: connect to peers from the advertised IP address",
  ),
  "max-learners": flag("cluster", integerValue({ from: 0, to: 1000 }), "1", "maximum number of learners"),
  "corrupt-check-time": durationFlag("cluster", "1m", {
    help: "interval at which the leader compares the members' data; 0: only when a member starts",
  }),
  "quota-backend-bytes": flag(
    "limits",
    quotaValue(),
    "0",
    "maximum size of the store in bytes, above which writes are rejected; up to 64 GiB, -1: no quota; default: 2 GiB",
  ),
  "max-log-bytes": flag(
    "limits",
    integerValue({ from: 0, to: 64 * 1024 ** 3 }),
    "0",
    "maximum size of the Raft log in memory, which must hold the writes made while a follower catches up; default: 128 MiB, or less under a memory limit",
  ),
  "auto-compaction-mode": flag(
    "limits",
    choiceValue(["periodic", "revision"]),
    "periodic",
    "unit of the retention: time or revisions",
  ),
  "auto-compaction-retention": flag(
    "limits",
    textValue(),
    "0",
    "history to keep: hours, a duration, or revisions; default: all",
  ),
  "auto-compaction-under-pressure": {
    ...flag(
      "limits",
      onOffOrIfNew(),
      "false",
      "compact the oldest history before it fills the quota, the memory or the disk; if-new: only in a cluster created with this flag",
    ),
    kind: "switch",
  },
  "bootstrap-defrag-threshold-megabytes": flag(
    "limits",
    integerValue({ from: 0, to: 1e9 }),
    "0",
    "defragment the store after a start if that frees at least this many megabytes; default: never",
  ),
  "max-txn-ops": flag("limits", integerValue({ from: 1, to: 1_000_000 }), "128", "maximum operations in a transaction"),
  "max-request-bytes": flag(
    "limits",
    integerValue({ from: 1, to: 1 << 28 }),
    "1572864",
    "maximum size of a request in bytes",
  ),
  "max-concurrent-streams": flag(
    "limits",
    integerValue({ from: 0, to: 2 ** 32 - 1 }),
    "10000",
    "maximum open calls and watches per client connection; 0: no limit",
  ),
  "watch-progress-notify-interval": durationFlag("limits", "10m", {
    help: "interval between progress notifications",
    fromMs: 100,
  }),
  "warning-apply-duration": durationFlag("log", "100ms", {
    help: "warn of event-loop turns that take longer than this",
  }),
  "enable-grpc-gateway": booleanFlag("http", "true", "serve the API as JSON under /v3/"),
  ui: flag(
    "http",
    choiceValue(["read", "write", "off"]),
    "read",
    "the cluster page at /ui: read, write (it can change keys and members), or off",
  ),
  cors: flag("http", listValue(), "", "allowed origins of web pages; *: all; default: none"),
  "host-whitelist": flag(
    "http",
    listValue(),
    "",
    "host names accepted in HTTP requests; *: all; default: all, and for web pages those of this member",
  ),
  metrics: flag("http", choiceValue(["basic", "extensive"]), "basic", "extensive adds histograms of every RPC"),
  "log-level": flag(
    "log",
    choiceValue(["debug", "info", "warn", "error", "panic", "fatal"], { ignoreCase: true }),
    "info",
    "minimum log level",
  ),
  "log-outputs": flag("log", listValue(), "default", "stderr, stdout, or file names; default: stderr"),
  "access-log": flag(
    "log",
    textValue(),
    "",
    "one JSON line for each call: stdout, stderr or a file name; default: none",
  ),
  "log-format": flag("log", choiceValue(["json", "console"]), "json", "json: JSON lines; console: readable lines"),
  "config-file": flag("member", textValue(), "", "YAML file; its keys are the names of these flags"),
  ...TLS_FLAGS,
  ...AUTH_FLAGS,
} as const satisfies Readonly<Record<string, Flag<z.ZodType>>>;

export type FlagName = keyof typeof FLAGS;
export type FlagValues = { readonly [Name in FlagName]: z.output<(typeof FLAGS)[Name]["value"]> };

export const FLAG_NAMES = Object.keys(FLAGS).filter(isFlagName);

export function isFlagName(name: string): name is FlagName {
  return Object.hasOwn(FLAGS, name);
}

/** Whether the flag's value is a number or a duration, not a text. */
export function isNumeric(name: FlagName): boolean {
  const { value, default: fallback } = FLAGS[name];
  return typeof value.safeParse(fallback).data === "number";
}

export function flagKindOf(name: FlagName): "switch" | "duration" | undefined {
  const described: Flag<z.ZodType> = FLAGS[name];
  return described.kind;
}
