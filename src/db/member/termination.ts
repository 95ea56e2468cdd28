// The termination of a member that stops by itself: it was removed from its cluster, must be replaced, has forked, or failed.
//
// kubeadm deletes the data directory as soon as `member remove` has returned. The member may then miss its files before
// or after it learns of its removal. Neither is a failure: the cluster doesn't need the data any more.
import { type Clock, isSystemError, type Timer } from "../../base/index.ts";
import { StorageError } from "../wal/index.ts";
import type { EventLog, LogEvent } from "./ports.ts";

/** Why a member stopped by itself. "unfit": its data has a mark that its next start deals with, see db/join/standing.ts. */
export type ExitReason = "removed" | "unfit" | "failed";

interface TerminationParts {
  readonly clock: Clock;
  readonly log: EventLog;
  readonly explain: (error: unknown) => string;
}

export class MemberTermination {
  private readonly clock: Clock;
  private readonly log: EventLog;
  private readonly explain: TerminationParts["explain"];
  private readonly _exited = Promise.withResolvers<ExitReason>();
  private readonly _failed = Promise.withResolvers<void>();
  private isRemoved = false;
  private removalDeadline: Timer | undefined;

  constructor({ clock, log, explain }: TerminationParts) {
    this.clock = clock;
    this.explain = explain;
    this.log = log;
  }

  /** Resolves at the first of these. */
  get exited(): Promise<ExitReason> {
    return this._exited.promise;
  }

  /** Resolves at a failure, also after a removal. */
  get failed(): Promise<void> {
    return this._failed.promise;
  }

  /** The replica has stopped, and only a peer can still report a removal. */
  get awaitsRemoval(): boolean {
    return this.removalDeadline !== undefined;
  }

  removed(): void {
    if (this.isRemoved) return;
    this.isRemoved = true;
    this.removalDeadline?.cancel();
    const event: LogEvent = "removed";
    this.log.warn({ event }, "the member has been permanently removed from the cluster; shutting down");
    this._exited.resolve("removed");
  }

  /** `mark` records why, durably. */
  unfit(mark: () => void): void {
    try {
      mark();
      this._exited.resolve("unfit");
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    const details = { error: this.explain(error) };
    if (this.isRemoved && (error instanceof StorageError || isSystemError(error)))
      this.log.info(details, "cannot write the data of the removed member; the cluster doesn't need it");
    else this.log.fatal(details, "fatal error, shutting down");
    this._failed.resolve();
    this._exited.resolve("failed");
  }

  /**
   * `fail`, for a replica that has stopped. If a file is missing, its peers first have `removalMs` to report that it
   * was removed.
   */
  failUnlessRemoved(error: unknown, { removalMs }: { readonly removalMs: number }): void {
    if (this.isRemoved || removalMs === 0 || !isMissingFile(error)) return this.fail(error);
    this.log.warn(
      { error: this.explain(error) },
      "data files are missing; the member has stopped, and waits to learn whether it was removed from the cluster",
    );
    this.removalDeadline = this.clock.after(removalMs, () => this.fail(error));
  }
}

function isMissingFile(error: unknown): boolean {
  return error instanceof Error && (("code" in error && error.code === "ENOENT") || isMissingFile(error.cause));
}
