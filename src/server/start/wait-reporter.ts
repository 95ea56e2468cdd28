// Reports why a starting member is waiting, to health probes, to clients and to the log.
import type { Clock } from "../../base/index.ts";
import type { EventLog } from "../../db/member/index.ts";

const LOG_INTERVAL_MS = 60_000;

/**
 * The label values of the metric keelson_member_waiting. The first three need manual intervention.
 * - "forked": the member's committed log has diverged from its cluster's.
 * - "budget": the member has reached its daily limit of automatic repairs.
 * - "no-room": the disk has too little free space for a repair.
 * - "surplus": the cluster has --cluster-size voters without this member.
 * - "peers": any other wait.
 */
export const WAIT_CAUSES = ["forked", "budget", "no-room", "surplus", "peers"] as const;

/** The state of the current startup step. */
export interface StepState {
  /** Whether the wait goes beyond what is normal for members that start together. */
  readonly isLong: boolean;
  /** Why the member is waiting. Undefined if the step doesn't wait for anything. */
  readonly cause?: (typeof WAIT_CAUSES)[number];
}

export interface WaitOptions {
  readonly log: EventLog;
  /** Receives a description of the startup step that is waiting. */
  readonly onWaiting: (step: string, state: StepState) => void;
  /**
   * Throws DirectoryChangedError if the data directories have changed (see watchDirectories). Called after every poll.
   */
  readonly requireUnchanged?: () => void;
}

export interface Wait {
  /** Defaults to "peers". Any other cause is logged immediately. */
  readonly cause?: StepState["cause"];
  /** The description for probes and clients. They aren't authenticated, so it may contain names but no addresses. */
  readonly step: string;
  /** The awaited peers. This field and `message` appear only in the log. */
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

  /**
   * A wait for peers isn't logged during the first `quietMs`, which members that start together need to find each
   * other.
   */
  constructor(options: WaitOptions, { quietMs, clock }: { readonly quietMs: number; readonly clock: Clock }) {
    this.#clock = clock;
    this.#sinceMs = clock.now();
    this.#quietMs = quietMs;
    this.#options = options;
  }

  /** Reports that the member is still waiting. Throws DirectoryChangedError if its data directories have changed. */
  waits({ cause = "peers", step, peers, message }: Wait): void {
    const { log, onWaiting, requireUnchanged } = this.#options;
    requireUnchanged?.();
    const nowMs = this.#clock.now();
    const isLong = cause !== "peers" || nowMs - this.#sinceMs >= this.#quietMs;
    onWaiting(step, { isLong, cause });
    if (!isLong) return;
    const line = `${peers} ${message}`;
    const wasLoggedRecently = this.#logged?.line === line && nowMs - this.#logged.atMs < LOG_INTERVAL_MS;
    if (wasLoggedRecently) return;
    this.#logged = { line, atMs: nowMs };
    const mayEndWithoutOperator = cause === "peers" || cause === "surplus";
    if (mayEndWithoutOperator) log.warn({ waitsFor: peers }, message);
    else log.error(message);
  }
}
