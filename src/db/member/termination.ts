// Tells the host when a member must shut down: it was removed from the cluster, its data can no longer be trusted, or a
// fatal error has occurred.
//
// Missing files get special treatment, because kubeadm deletes the data directory as soon as `member remove` returns.
// The member may notice the deletion before or after it learns of its removal. In both cases it exits as "removed",
// because the cluster no longer needs the data.
import { type Clock, isSystemError, type Timer } from "../../base/index.ts";
import { StorageError } from "../wal/index.ts";
import type { EventLog, LogEvent } from "./ports.ts";

/**
 * Why a member must shut down. "unfit" means that its data is corrupt, rolled back, or diverged from the leader's log.
 * This is recorded on disk, and handled at the next startup (see db/join/start-mode.ts). It also stands for
 * data whose cluster has a successor, which is not recorded, because the next startup finds that out again.
 */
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

  /** Resolves with the first reason to shut down. */
  get exited(): Promise<ExitReason> {
    return this._exited.promise;
  }

  /** Resolves on a fatal error, even if `exited` has already resolved for another reason. */
  get failed(): Promise<void> {
    return this._failed.promise;
  }

  /**
   * Whether the replica has stopped because of missing files, and the member waits for a peer to report its removal.
   */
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

  /** Calls `mark`, which must durably record what is wrong with the data, and then exits as "unfit". */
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
   * Handles an error that has stopped the replica. If the cause is a missing file, waits up to `removalMs` for a peer
   * to report that this member was removed, and fails only if none does. Other errors fail immediately.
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
  if (!(error instanceof Error)) return false;
  if ("code" in error && error.code === "ENOENT") return true;
  return isMissingFile(error.cause);
}
