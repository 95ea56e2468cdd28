// The reports of a starting member that waits for its peers: to probes, to clients and to the log.
import type { Clock } from "../../base/index.ts";
import type { EventLog } from "../../db/member/index.ts";

const LOG_INTERVAL_MS = 60_000;

/**
 * The labels of the metric keelson_member_waiting. "forked", "budget" and "no-room" need a person. "surplus": the cluster
 * has its size without this member. "peers": any other wait.
 */
export const WAIT_CAUSES = ["forked", "budget", "no-room", "surplus", "peers"] as const;

/** `isLong`: it has waited longer than members that start together. `cause` is undefined for a step that is no wait. */
export interface StepState {
  readonly isLong: boolean;
  readonly cause?: (typeof WAIT_CAUSES)[number];
}

export interface WaitOptions {
  readonly log: EventLog;
  /** Receives the step of the start that is waiting. */
  readonly onWaiting: (step: string, state: StepState) => void;
  /** Called in each round of a wait. See watchDirectories. */
  readonly requireUnchanged?: () => void;
}

export interface Wait {
  /** Default: "peers". Any other is reported at once. */
  readonly cause?: StepState["cause"];
  /** For probes and clients, which have not signed in: names, but no addresses. */
  readonly step: string;
  /** For the log. */
  readonly peers: string;
  readonly message: string;
}

/** Logs a wait whenever it changes, and every minute. */
export class WaitReporter {
  readonly #options: WaitOptions;
  readonly #quietMs: number;
  readonly #clock: Clock;
  readonly #sinceMs: number;
  #logged: { readonly line: string; readonly atMs: number } | undefined;

  /** Members that start together find each other within `quietMs`, so no log line is needed before. */
  constructor(options: WaitOptions, { quietMs, clock }: { readonly quietMs: number; readonly clock: Clock }) {
    this.#clock = clock;
    this.#sinceMs = clock.now();
    this.#quietMs = quietMs;
    this.#options = options;
  }

  /** Throws DirectoryChangedError, which ends the wait. */
  waits({ cause = "peers", step, peers, message }: Wait): void {
    const { log, onWaiting, requireUnchanged } = this.#options;
    requireUnchanged?.();
    const nowMs = this.#clock.now();
    const isLong = cause !== "peers" || nowMs - this.#sinceMs >= this.#quietMs;
    onWaiting(step, { isLong, cause });
    const line = `${peers} ${message}`;
    if (!isLong || (this.#logged?.line === line && nowMs - this.#logged.atMs < LOG_INTERVAL_MS)) return;
    this.#logged = { line, atMs: nowMs };
    if (cause === "peers" || cause === "surplus") log.warn({ waitsFor: peers }, message);
    else log.error(message);
  }
}
