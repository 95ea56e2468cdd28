// The result of a run: statistics, checks, scores and the clients' history. It holds plain JSON values only.
import type { BusyMachine, CauseKind } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";

/** Everything known about one finished run of one config with one seed. */
export interface RunResult {
  /** The config's name: its file name without folder and extension. */
  readonly config: string;
  /** The config's path as the user gave it, for replaying. */
  readonly configPath: string;
  readonly seed: string;
  /** The replica's command as the user gave it. */
  readonly replica: string;
  /** Whether the run counts: every check passed. Tiers do not matter here. */
  readonly passed: boolean;
  readonly checks: readonly Check[];
  readonly scores: readonly Score[];
  /** Failures and warnings about replicas. A failure also fails a check. */
  readonly verdicts: readonly RunVerdict[];
  readonly statistics: Statistics;
  /** All operations of all clients by time of invocation. */
  readonly operations: readonly CourseOperation[];
  /** Length of the run in ms; wall-clock or virtual. */
  readonly durationMs: number;
  /** Where log, trace and results were written, if anywhere. */
  readonly directory?: string;
  /** Present if the runner could not keep time. Reports show it first. */
  readonly busyMachine?: BusyMachine;
  /** The facts that failed the run, one sentence each, from the diagnosis. Reports show them before any cause. */
  readonly failures?: readonly string[];
  /** The known causes of its failure or of a lost tier, the most important first. */
  readonly causes?: readonly ReportedCause[];
  /** The command that repeats the run with the same schedule and link faults. */
  readonly replay?: string;
}

/** A result as reports hold it. Its operations are in the trace. */
export type ReportedRun = Omit<RunResult, "operations">;

/** Something that went wrong and what it led to, in words for people. */
export interface ReportedCause {
  /** Stable names for programs; absent in results of release 0.1. */
  readonly kind?: CauseKind;
  readonly certainty?: "proven" | "guess" | "unknown";
  readonly text: string;
  /** The command that shows it in the run's log. */
  readonly command?: string;
}

/** One rule of correctness, and whether the run kept it. */
export interface Check {
  /** Short and fixed: "incorrect answers", "replicas died", "linearizable", … */
  readonly name: string;
  readonly passed: boolean;
  /** What was counted, against which limit; the first offenders when it failed. */
  readonly detail: string;
}

/** How well a metric did, by the thresholds of the config: the first one that the value is below. */
export type Tier = "bonus" | "full" | "partial" | "none";

/** The four graded metrics, by the names that configs use, in the order of reports. */
export const METRICS = ["total_msgs", "failures", "duplicates", "median_latency"] as const;

/** One of the graded metrics. */
export type Metric = (typeof METRICS)[number];

/** One graded metric. `median_latency` and its thresholds are in seconds, as in the configs. */
export interface Score {
  readonly metric: Metric;
  /** `undefined` only for `median_latency` when nothing was answered; the tier is then "none". */
  readonly value: number | undefined;
  readonly thresholds: { readonly bonus: number; readonly full: number; readonly partial: number };
  readonly tier: Tier;
}

/** What a verdict is about, for machines. */
export type VerdictCode =
  | "died"
  | "never-said-hello"
  | "late-hello"
  | "message-before-hello"
  | "not-utf8"
  | "incorrect-message"
  | "foreign-src"
  | "incorrect-answer"
  | "duplicate-answer"
  | "packet-storm"
  | "redirect-storm"
  | "ignored-sigterm"
  | "slow-sigterm"
  | "no-replica-left"
  | "empty-state"
  | "datagrams-lost"
  | "send-failed"
  | "nothing-to-kill"
  | "log-incomplete";

/** A failure or a warning. */
export interface RunVerdict {
  /** A failure fails the run; a warning says what may go wrong elsewhere. */
  readonly severity: "failure" | "warning";
  readonly code: VerdictCode;
  /** Which replica, where it is about one. */
  readonly replica?: CourseAddress;
  /** When it happened first, in ms since the run began. */
  readonly at: number;
  readonly text: string;
  /** The number of occurrences. `text` describes the first. */
  readonly times: number;
}

/** A client's logical request: from its first sending to its final answer, over all redirects and retries. */
export interface CourseOperation {
  readonly client: CourseAddress;
  readonly type: "get" | "put";
  readonly key: string;
  /** The value put, or the value a get returned; `undefined` for an unanswered get. */
  readonly value?: string;
  /** In ms since the run began. */
  readonly invokedAt: number;
  /** `undefined` when it was never answered: a put may then have taken effect, or may do so later. */
  readonly completedAt?: number;
  /** "unanswered": the run ended first. A request that was failed is retried, so no operation ends as failed. */
  readonly outcome: "ok" | "unanswered";
  /** How many times it was sent: 1 + redirects + fails. */
  readonly attempts: number;
  /** The replica that gave the final answer. */
  readonly replica?: CourseAddress;
}

/** A distribution of times in ms; every field is `undefined` when nothing was measured. */
export interface Latency {
  readonly count: number;
  readonly mean: number | undefined;
  readonly median: number | undefined;
  readonly p99: number | undefined;
  readonly max: number | undefined;
}

/** The run's counts. The first group has the original simulator's meanings; the second is ours. */
export interface Statistics {
  /** Leaders in the order in which messages named them. */
  readonly leaders: readonly CourseAddress[];
  /** Replicas that exited without being killed, or never said hello. */
  readonly died: number;
  readonly killed: number;
  /** Replica-to-replica messages routed, including the lost ones; a broadcast counts once for each receiver. */
  readonly totalMessages: number;
  /** Lost by chance or in a partition. */
  readonly droppedMessages: number;
  /** Not delivered because a socket was full. */
  readonly blockedMessages: number;
  /** Requests generated. */
  readonly gets: number;
  readonly puts: number;
  /** Gets that could not be made, because no put of that client had been acknowledged yet. */
  readonly getsNotGenerated: number;
  readonly incorrect: number;
  /** Of these, gets that returned something else than the last acknowledged put. */
  readonly incorrectGets: number;
  readonly duplicates: number;
  readonly redirects: number;
  readonly getFailures: number;
  readonly putFailures: number;
  readonly unansweredGets: number;
  readonly unansweredPuts: number;
  /** Over every answered attempt, redirects and fails included: what the original measures and grades. */
  readonly hopLatency: Latency;

  /** From an operation's first attempt to its final `ok`. */
  readonly endToEndLatency: Latency;
  /** Lost by chance, cut off by a partition, or addressed to a dead replica; the first two make up droppedMessages. */
  readonly messagesLost: { readonly byChance: number; readonly byPartition: number; readonly toDead: number };
  readonly messagesDuplicated: number;
  readonly messagesReordered: number;
  /** Messages by their `type`, as their senders sent them; a broadcast counts once for each receiver. */
  readonly messagesByType: Readonly<Record<string, number>>;
  readonly bytesBetweenReplicas: number;
  readonly restarted: number;
}
