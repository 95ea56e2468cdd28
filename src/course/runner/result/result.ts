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
  /** Whether every check passed, regardless of the performance tiers. */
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
  /** Present if machine load delayed the runner's timers. Reports show this first. */
  readonly busyMachine?: BusyMachine;
  /** The diagnosed failures, one sentence each. Reports show them before the causes. */
  readonly failures?: readonly string[];
  /** The known causes of a failure or a reduced score, most important first. */
  readonly causes?: readonly ReportedCause[];
  /** The command that repeats the run with the same schedule and link faults. */
  readonly replay?: string;
}

/** A result without its client operations, which are stored in the trace instead of the reports. */
export type ReportedRun = Omit<RunResult, "operations">;

/** A human-readable description of a problem and its consequences. */
export interface ReportedCause {
  /** A stable, machine-readable identifier. Absent in results from release 0.1. */
  readonly kind?: CauseKind;
  readonly certainty?: "proven" | "guess" | "unknown";
  readonly text: string;
  /** The command that shows the relevant part of the run's log. */
  readonly command?: string;
}

/** The result of one correctness check. */
export interface Check {
  /** Short and fixed: "incorrect answers", "replicas died", "linearizable", … */
  readonly name: string;
  readonly passed: boolean;
  /** The measured value and its limit, followed by the first violations if the check failed. */
  readonly detail: string;
}

/** A metric's grade: the first tier whose configured threshold is greater than the value. */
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

/** The machine-readable type of a failure or warning. */
export type VerdictCode =
  // Failures, which fail the run.
  | "died" // A replica exited unexpectedly.
  | "never-said-hello"
  | "message-before-hello" // The receiver gets no client requests afterwards. With --lenient, only a warning.
  | "not-utf8" // The runner kills the sender.
  | "incorrect-message" // Malformed JSON, or invalid fields.
  | "incorrect-answer" // A wrong value, an unknown MID, or a MID that has already received "redirect" or "fail".
  | "redirect-storm" // The replicas sent clients too many responses in proportion to `max_packets`.
  | "ignored-sigterm"
  | "no-replica-left"
  // Warnings.
  | "late-hello" // A replica sent hello after the clients had started.
  | "foreign-src" // The `src` field was not the sender's ID.
  | "duplicate-answer"
  | "packet-storm" // The messages between replicas reached `max_packets`, and the run was stopped.
  | "slow-sigterm"
  | "empty-state" // A replica was restarted without having saved anything in KEELSON_STATE_DIR.
  | "datagrams-lost" // A socket buffer overflowed. Detected only on Linux.
  | "send-failed" // The runner could not send a message, which is not the replica's fault.
  | "nothing-to-kill" // A kill event found no matching replica.
  | "log-incomplete"; // The runner could not write a log file or the trace.

/** A failure or a warning. */
export interface RunVerdict {
  /** A failure fails the run. A warning reports something that could cause problems in other runs. */
  readonly severity: "failure" | "warning";
  readonly code: VerdictCode;
  /** The affected replica, if any. */
  readonly replica?: CourseAddress;
  /** When it happened first, in ms since the run began. */
  readonly at: number;
  readonly text: string;
  /** The number of occurrences. `text` describes the first. */
  readonly times: number;
}

/** A client operation, from its first attempt to its final response, including all redirects and retries. */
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
  /** "unanswered" means that the run ended first. Clients retry after `fail`, so there is no failed outcome. */
  readonly outcome: "ok" | "unanswered";
  /** How many times it was sent: 1 + redirects + fails. */
  readonly attempts: number;
  /** The replica that sent the final response. */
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

/** The run's statistics. Fields up to `hopLatency` follow the original simulator; the rest are Keelson's additions. */
export interface Statistics {
  /** Leaders in the order in which messages named them. */
  readonly leaders: readonly CourseAddress[];
  /** Replicas that exited without being killed, or never said hello. */
  readonly died: number;
  readonly killed: number;
  /** Replica-to-replica messages routed, including the lost ones; a broadcast counts once for each receiver. */
  readonly totalMessages: number;
  /** Messages dropped at random or by a partition. */
  readonly droppedMessages: number;
  /** Not delivered because a socket was full. */
  readonly blockedMessages: number;
  /** Requests generated. */
  readonly gets: number;
  readonly puts: number;
  /** Gets that could not be made, because no put of that client had been acknowledged yet. */
  readonly getsNotGenerated: number;
  readonly incorrect: number;
  /** The subset of `incorrect` that are gets whose value differs from the last acknowledged put. */
  readonly incorrectGets: number;
  readonly duplicates: number;
  readonly redirects: number;
  readonly getFailures: number;
  readonly putFailures: number;
  readonly unansweredGets: number;
  readonly unansweredPuts: number;
  /** The latency of individual attempts, including redirects and fails. The original simulator grades this value. */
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
