// The end of a member that stops by itself: it was removed from its cluster, or it failed.
//
// kubeadm deletes the data directory as soon as `member remove` has returned. The member may then miss its files before or after it learns
// of its removal. Neither is a failure: the cluster doesn't need the data any more.
import { isSystemError, messageOf } from "../../base/index.ts";
import { StoreTooLargeError } from "../../db/replica/index.ts";
import { StorageError } from "../../db/wal/index.ts";
import type { Logger } from "../log/log.ts";
import { explainTooLarge } from "../process/memory-limit.ts";

/** Why a member stopped by itself. */
export type End = "removed" | "failed";

export class Ending {
  private readonly log: Logger;
  private readonly _ended = Promise.withResolvers<End>();
  private readonly _failed = Promise.withResolvers<void>();
  private isRemoved = false;
  private removalDeadline: NodeJS.Timeout | undefined;

  constructor(log: Logger) {
    this.log = log;
  }

  /** Resolves with the first of the two. */
  get ended(): Promise<End> {
    return this._ended.promise;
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
    clearTimeout(this.removalDeadline);
    this.log.warn("the member has been permanently removed from the cluster; shutting down");
    this._ended.resolve("removed");
  }

  fail(error: unknown): void {
    const details = { error: textOf(error) };
    if (this.isRemoved && (error instanceof StorageError || isSystemError(error)))
      this.log.info(details, "cannot write the data of the removed member; the cluster doesn't need it");
    else this.log.fatal(details, "fatal error, shutting down");
    this._failed.resolve();
    this._ended.resolve("failed");
  }

  /** `fail`, for a replica that has stopped. If a file is missing, its peers first have `removalMs` to report that it was removed. */
  failUnlessRemoved(error: unknown, { removalMs }: { readonly removalMs: number }): void {
    if (this.isRemoved || removalMs === 0 || !isMissingFile(error)) return this.fail(error);
    this.log.warn(
      { error: textOf(error) },
      "data files are missing; the member has stopped, and waits to learn whether it was removed from the cluster",
    );
    this.removalDeadline = setTimeout(() => this.fail(error), removalMs);
  }
}

function isMissingFile(error: unknown): boolean {
  return error instanceof Error && (("code" in error && error.code === "ENOENT") || isMissingFile(error.cause));
}

function textOf(error: unknown): string {
  if (error instanceof StoreTooLargeError) return explainTooLarge(error);
  return messageOf(error);
}
