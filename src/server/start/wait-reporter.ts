// The reports of a starting member that waits for its peers: to probes, to clients and to the log.
import type { Clock } from "../../base/index.ts";
import type { EventLog } from "../../db/member/index.ts";

const LOG_INTERVAL_MS = 60_000;

export interface WaitOptions {
  readonly log: EventLog;
  /**
   * Receives the step of the start that is waiting. `isLong`: it has waited longer than members that start together.
   */
  readonly onWaiting: (step: string, wait: { readonly isLong: boolean }) => void;
  /** Called in each round of a wait. See watchDirectories. */
  readonly requireUnchanged?: () => void;
}

export interface Wait {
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
  waits({ step, peers, message }: Wait): void {
    const { log, onWaiting, requireUnchanged } = this.#options;
    requireUnchanged?.();
    const nowMs = this.#clock.now();
    const isLong = nowMs - this.#sinceMs >= this.#quietMs;
    onWaiting(step, { isLong });
    const line = `${peers} ${message}`;
    if (!isLong || (this.#logged?.line === line && nowMs - this.#logged.atMs < LOG_INTERVAL_MS)) return;
    this.#logged = { line, atMs: nowMs };
    log.warn({ waitsFor: peers }, message);
  }
}
